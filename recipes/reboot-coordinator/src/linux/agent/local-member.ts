import { lookup } from 'node:dns/promises';
import { hostname, networkInterfaces } from 'node:os';
import { type Client, DeniedError, Members } from '@lockstep/client';
import { voterFault } from '../../policy/rules/host-rules.ts';

/** A member of the store, with its addresses as `host:port` or URLs. */
interface Voter {
  readonly name: string;
  readonly clientAddress: string;
  readonly peerAddress: string;
}

export interface LocalMember {
  /** The name of the voting member on this host, if the store stays available without it. */
  readonly name?: string | undefined;
  /** Set if the store will be unavailable while this host reboots. */
  readonly warning?: string | undefined;
}

/**
 * Looks for a voting member on this host. @throws any client error, except for a missing
 * permission.
 */
export async function findLocalMember(client: Client, signal: AbortSignal): Promise<LocalMember> {
  try {
    const members = await new Members(client).list({ signal, serializable: true });
    return await localMemberOf(members.filter(({ isLearner }) => !isLearner));
  } catch (error) {
    if (!(error instanceof DeniedError)) throw error;
    return {
      warning:
        'this user is not allowed to list the cluster members; use --member NAME or --no-member',
    };
  }
}

export async function localMemberOf(voters: readonly Voter[]): Promise<LocalMember> {
  const found = await Promise.all(
    voters.map(async ({ name, clientAddress, peerAddress }) =>
      (await isLocalAddress(peerAddress || clientAddress)) ? [name] : [],
    ),
  );
  const [name, ...others] = found.flat();
  if (name === undefined) return {};
  const fault = voterFault(voters.length);
  if (fault === undefined && others.length === 0) return { name };
  const what =
    others.length === 0
      ? `cluster member ${name}, and ${fault}`
      : `${others.length + 1} of the cluster's ${voters.length} voters`;
  return {
    warning: `this host runs ${what}; it will reboot anyway (use --no-member to silence this warning)`,
  };
}

/** Returns whether `host`, `host:port` or the origin of a URL names this host. */
export async function isLocalAddress(address: string): Promise<boolean> {
  const host = address
    .replace(/^\w+:\/\//, '')
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1');
  if (host === '') return false;
  if (host === hostname()) return true;
  const own = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.map((one) => one.address),
  );
  // A name that doesn't resolve here can't be this host's.
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.some((one) => one.address.startsWith('127.') || own.includes(one.address));
}
