import { type CallOptions, type Client, type LeaseOptions, Session } from '@lockstep/client';
import { abandon, type QueueEntry, WaitDeadline } from '@lockstep/locks/internal';

/** The use of a session by one campaign, and by the term that follows it. */
export interface SessionUse {
  readonly session: Session;
  /** Ends the use, and deletes the entry unless that is done. Never rejects. */
  end(entry?: QueueEntry): Promise<void>;
}

export type BeginSessionUse = (
  client: Client,
  lease: LeaseOptions,
  call: CallOptions,
) => Promise<SessionUse>;

/** The keys of the candidate end with its lease. */
export const ownSession: BeginSessionUse = async (client, lease, call) => {
  const session = await Session.open(client, { ...lease, ...call });
  return { session, end: () => session.close() };
};

interface Shared {
  readonly opened: Promise<Session>;
  session?: Session;
  users: number;
}

const ofClients = new WeakMap<Client, Map<string, Shared>>();

/** All candidates of a client with the same options have one session. The last of them closes it. */
export const sharedSession: BeginSessionUse = async (client, lease, { signal }) => {
  const all = ofClients.get(client) ?? new Map<string, Shared>();
  ofClients.set(client, all);
  const id = JSON.stringify(lease);
  const known = all.get(id);
  const isUsable = known !== undefined && known.session?.remainingMs() !== 0;
  const shared: Shared = isUsable ? known : { opened: Session.open(client, lease), users: 0 };
  all.set(id, shared);
  shared.users++;
  let hasLeft = false;
  const end = async (entry?: QueueEntry): Promise<void> => {
    if (hasLeft) return;
    hasLeft = true;
    if (--shared.users > 0) return entry && abandon([entry]);
    if (all.get(id) === shared) all.delete(id);
    await shared.opened.then(
      (session) => session.close(),
      () => {},
    );
  };
  const deadline = new WaitDeadline({ client }, { signal, timeoutMs: undefined, what: 'a lease' });
  try {
    shared.session = await Promise.race([shared.opened, deadline.untilEnded()]);
    return { session: shared.session, end };
  } catch (error) {
    end().catch(() => {});
    throw error;
  } finally {
    deadline.stop();
  }
};
