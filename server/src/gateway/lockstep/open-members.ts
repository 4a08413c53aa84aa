import { pause } from '../pause.ts';
import { LockstepMembers, type LockstepMembersOptions } from './lockstep-members.ts';
import { isLockstepMember } from './recognition.ts';

const retryMs = 500;

export interface OpenMembersOptions extends Omit<LockstepMembersOptions, 'clusterId'> {
  /** Returns whether a server is a Lockstep member; by default, a request for its version tells it. */
  readonly isLockstep?: typeof isLockstepMember | undefined;
  /** The cluster, and the endpoint of its member that answers at present. */
  readonly cluster: { readonly clusterId: string | undefined; readonly endpoint: string };
}

/**
 * Resolves with the members of a Lockstep cluster, or with undefined for an etcd cluster. The result holds for all
 * endpoints, also later, because only members with the same cluster id are used.
 */
export async function openMembers({
  cluster,
  isLockstep = isLockstepMember,
  ...options
}: OpenMembersOptions): Promise<LockstepMembers | undefined> {
  const { tls, clock } = options;
  for (;;) {
    const { endpoint, clusterId } = cluster;
    const url = endpoint.startsWith('https:') ? endpoint : `http://${endpoint}`;
    const isMember = clusterId === undefined ? undefined : await isLockstep(url, tls);
    if (isMember === false) return undefined;
    if (isMember && clusterId !== undefined) return new LockstepMembers({ ...options, clusterId });
    await pause(clock, retryMs);
  }
}
