import type { TestContext } from 'node:test';
import { commonNameOf } from '../../../server/src/io/tls/certificate-names.ts';
import { type Kept, openIdentity, TestAuthority } from '../certificates.ts';
import { type OpenApis, openApis } from './apis.ts';
import type { TestStore } from './test-store.ts';

/** Returns the file that a backup of the store creates. */
export async function backupOf(
  store: TestStore,
  generateSecret?: () => string,
): Promise<Uint8Array> {
  const stream = await store.snapshot({ serializable: true, minRevision: 0, generateSecret });
  const parts: Uint8Array[] = [];
  for (let part = await stream.next(); part !== undefined; part = await stream.next()) {
    parts.push(part);
  }
  return new Uint8Array(Buffer.concat(parts));
}

/** Enables auth with the user root, whose password is root. */
export function enforcePermissions(store: TestStore): void {
  const passwordHash = 'hash of root';
  store.changePermissions({ action: 'userAdd', name: 'root', passwordHash, noPassword: false });
  store.changePermissions({ action: 'userGrantRole', name: 'root', role: 'root' });
  store.changePermissions({ action: 'authEnable', secret: 's' });
}

export interface SecuredApis extends OpenApis {
  readonly authority: TestAuthority;
  /** A client certificate. */
  readonly certificate: Kept;
}

/** Opens APIs with TLS, client certificates and auth, as recommended for production. */
export async function openSecuredApis(t: TestContext): Promise<SecuredApis> {
  const authority = new TestAuthority(t);
  const { identity } = await openIdentity(authority.issue('server'), { caFile: authority.caFile });
  const open = await openApis(t, { tls: { source: identity }, commonNameOf });
  enforcePermissions(open.store);
  return { ...open, authority, certificate: authority.issue('client') };
}
