/**
 * Finds the entry directly ahead of a waiter in a lock's queue, and waits until it no longer
 * blocks.
 */
import {
  CompactedError,
  type KeyValue,
  LockstepError,
  pause,
  type Session,
} from '@lockstep/client';
import { backoffMs, type Turn, Turns, whenAborted } from '@lockstep/client/internal';
import { entryGone } from '../errors.ts';
import { noDeadline } from './no-deadline.ts';
import type { QueueRules, Relation } from './queue-rules.ts';
import { type Queues, watchUntil } from './read-queues.ts';

interface Entry {
  readonly session: Session;
  readonly rules: QueueRules;
  readonly key: string;
  readonly token: number;
  older(options: {
    readonly signal: AbortSignal;
    readonly limit?: number;
  }): Promise<Pick<Queues, 'kvs' | 'revision'>>;
}

export interface QueueView {
  /** The key of the entry directly ahead; undefined if no entry blocks. */
  readonly ahead: string | undefined;
  /**
   * Resolves with true once nothing blocks the entry, or false if its predecessor must be looked up
   * again.
   * @throws the signal's reason.
   */
  untilChange(entry: Entry, signal: AbortSignal): Promise<boolean>;
}

export const atTheHead: QueueView = { ahead: undefined, untilChange: async () => true };

/**
 * Finds the entry directly ahead.
 * @throws LockLostError if the entry does not exist; the signal's reason.
 */
export async function findPredecessor(entry: Entry, signal: AbortSignal): Promise<QueueView> {
  const { session, rules, key, token } = entry;
  const { client } = session;
  const turns = Turns.of(client);
  for (let failures = 0; rules.turn !== undefined && turns.isOffered; failures++) {
    try {
      const call = { signal, timeoutMs: noDeadline };
      const view = viewFromTurn(
        await turns.ask(key, token, rules.turn.rule, call, rules.handsOffEarly),
      );
      if (view === undefined) throw entryGone(key);
      return view;
    } catch (error) {
      if (signal.aborted || !(error instanceof LockstepError)) throw error;
      // Fall back to reading the queue, because after a reconnect the call may reach a 1.0 member.
      if (error.code === 'unknown_method') break;
      if (!error.retryable && !(error instanceof CompactedError)) throw error;
      if (client.isConnected) await pause(client.clock, backoffMs(failures, 20, 1_000), signal);
    }
  }
  return readView(entry, signal);
}

/**
 * Builds a view from the member's response. Returns undefined if the entry is gone or the member
 * didn't report its state.
 */
export function viewFromTurn(turn: Turn): QueueView | undefined {
  if (turn.state === 'now') return atTheHead;
  if (turn.state !== 'later') return undefined;
  const untilChange: QueueView['untilChange'] = (_entry, signal) =>
    new Promise((resolve, reject) => {
      const forget = whenAborted(signal, reject);
      turn.wake = () => {
        forget();
        resolve(turn.hasCome === true);
      };
      if (turn.hasCome !== undefined) turn.wake();
    });
  return { ahead: String(turn.ahead), untilChange };
}

/**
 * Finds the entry directly ahead from the newest keys. Returns undefined if that takes another
 * call.
 */
export function firstView(
  { session: { client }, rules, token }: Pick<Entry, 'session' | 'rules' | 'token'>,
  [newest, ...more]: readonly KeyValue[],
): QueueView | undefined {
  const relation = newest === undefined ? 'clears' : rules.judge(newest);
  if (newest === undefined || relation === 'clears') return atTheHead;
  if (isUnrelated(relation) || (rules.turn !== undefined && Turns.of(client).isOffered))
    return undefined;
  return watchedView(newest, more.length === 0, token);
}

/**
 * Finds the predecessor by reading the queue. This is the fallback for 1.0 members, which don't
 * send `watch.turn` notifications.
 */
async function readView(entry: Entry, signal: AbortSignal): Promise<QueueView> {
  const { rules } = entry;
  const first = await entry.older({ signal, limit: 2 });
  const [newest] = first.kvs;
  const isUnclear = newest !== undefined && isUnrelated(rules.judge(newest));
  const { kvs, revision } = isUnclear ? await entry.older({ signal }) : first;
  const deciding = kvs.find((kv) => !isUnrelated(rules.judge(kv)));
  if (deciding === undefined || rules.judge(deciding) !== 'blocks') return atTheHead;
  return watchedView(deciding, kvs.length === 1, revision);
}

/**
 * Returns a view that waits by watching the predecessor's key.
 * @param isOnly true if `ahead` is the only older key, so that nothing blocks once it is deleted.
 */
function watchedView(ahead: KeyValue, isOnly: boolean, revision: number): QueueView {
  const untilChange: QueueView['untilChange'] = async ({ session, rules, key: own }, signal) => {
    const watching = { ranges: [ahead.key, own], startRevision: revision + 1, signal };
    const isCleared = await watchUntil(session.client, watching, (events) => {
      if (events.some(({ type, key }) => type === 'delete' && key === own)) return false;
      const clears = events.some(
        ({ type, key, kv }) =>
          key === ahead.key && (type === 'delete' || rules.judge(kv) === 'clears'),
      );
      return clears || undefined;
    });
    return isCleared === true && isOnly;
  };
  return { ahead: ahead.key, untilChange };
}

function isUnrelated(relation: Relation): boolean {
  return relation === 'unrelated' || relation === 'stranger';
}
