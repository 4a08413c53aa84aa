import { type ByteString, RequestError } from '@lockstep/client/internal/protocol';
import { Auth } from '../../etcd/gen/rpc_pb.ts';
import type { UpstreamUser } from '../../service/caller.ts';
import type { UpstreamCalls } from '../upstream-types.ts';

/** The user who makes exactly-once writes and owns the client's sequence numbers [W-101]. */
export interface WriterIdentity {
  readonly token: string;
  /** Returns the user's name as UTF-8. */
  name(): Promise<ByteString>;
}

/**
 * Returns the identity for a user's exactly-once writes. A name in another gateway's token is
 * verified by reading that user from the cluster, which only the user and root may do.
 */
export function writerOf(
  calls: UpstreamCalls,
  user: UpstreamUser | undefined,
): WriterIdentity | undefined {
  if (user === undefined) return undefined;
  const { name, token, claimedName } = user;
  const confirmedName = async (): Promise<string> => {
    if (claimedName === undefined) return name;
    try {
      await calls.call(Auth.method.userGet, { name: claimedName }, user);
      return claimedName;
    } catch (error) {
      const code = error instanceof RequestError ? error.code : undefined;
      if (code === 'permission_denied' || code === 'user_not_found') return name;
      throw error;
    }
  };
  return {
    token,
    name: async () => Buffer.from(await confirmedName()).toString('latin1') as ByteString,
  };
}
