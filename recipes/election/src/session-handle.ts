import { type CallOptions, type Client, type LeaseOptions, Session } from '@lockstep/client';
import { leaseOptionRules, SharedSession } from '@lockstep/client/internal';
import { abandon, type QueueEntry, WaitDeadline } from '@lockstep/locks/internal';

/** A reference to a session, held by one campaign and the term that follows it. */
export interface SessionHandle {
  readonly session: Session;
  /** Releases the session and deletes the entry if it still exists. Never rejects. */
  end(entry?: QueueEntry): Promise<void>;
}

export type AcquireSession = (
  client: Client,
  lease: LeaseOptions,
  call: CallOptions,
) => Promise<SessionHandle>;

/** Opens a dedicated session, so the candidate's keys are deleted with its lease. */
export const openOwnSession: AcquireSession = async (client, lease, call) => {
  const session = await Session.open(client, { ...lease, ...call });
  return { session, end: () => session.close() };
};

/**
 * Joins the session shared by a client's jobs that have the same lease options. The last one to
 * leave closes it.
 */
export const joinSharedSession: AcquireSession = async (client, lease, { signal }) => {
  const shared = SharedSession.of(client, 'jobs', lease);
  shared.users++;
  let hasLeft = false;
  const end = async (entry?: QueueEntry): Promise<void> => {
    if (hasLeft) return;
    hasLeft = true;
    if (--shared.users > 0) return entry && abandon([entry]);
    await shared.close();
  };
  const deadline = new WaitDeadline({ client }, { signal, timeoutMs: undefined, what: 'a lease' });
  try {
    return { session: await Promise.race([shared.current(), deadline.untilEnded()]), end };
  } catch (error) {
    end().catch(() => {});
    throw error;
  } finally {
    deadline.stop();
  }
};

/** Picks the lease options out of a candidate's options. */
export function leaseOptionsIn(options: LeaseOptions): LeaseOptions {
  const names = Object.keys(leaseOptionRules) as (keyof LeaseOptions)[];
  return Object.fromEntries(names.map((name) => [name, options[name]]));
}
