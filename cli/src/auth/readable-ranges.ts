import { X509Certificate } from 'node:crypto';
import { Auth, type Client, type WatchSelector } from '@lockstep/client';
import {
  arrayFromBytes,
  bytesFromWire,
  emptyBytes,
  type WireBytes,
} from '@lockstep/client/internal/protocol';
import type { Context } from '../framework/index.ts';

/**
 * Keys that start with this byte hold a gateway's receipts for exactly-once writes, which clients
 * may not read.
 */
const receiptsByte = 0xff;

/**
 * Returns the ranges that the user's roles allow reading, which may overlap. Empty if the username
 * is unknown.
 */
export async function readableRanges(context: Context, client: Client): Promise<WatchSelector[]> {
  const name = usernameOf(context);
  if (name === undefined) return [];
  const auth = new Auth(client);
  const roles = await auth.rolesOf(name);
  const permissions = await Promise.all(roles.map((role) => auth.permissionsOf(role)));
  return permissions
    .flat()
    .filter(({ permission, key }) => permission !== 'write' && arrayOf(key)[0] !== receiptsByte)
    .map(({ key, rangeEnd }) => ({
      key: arrayOf(key),
      ...(rangeEnd === undefined ? {} : { rangeEnd: arrayOf(rangeEnd) }),
    }));
}

function usernameOf({ auth, tls }: Context): string | undefined {
  if (auth !== undefined) return 'name' in auth ? auth.name : undefined;
  const cert = tls()?.cert;
  return cert === undefined ? cert : /^CN=(.+)$/m.exec(new X509Certificate(cert).subject)?.[1];
}

function arrayOf(wire: WireBytes): Uint8Array {
  return arrayFromBytes(bytesFromWire(wire) ?? emptyBytes);
}
