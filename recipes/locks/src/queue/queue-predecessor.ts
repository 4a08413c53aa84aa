/**
 * Finds the entry directly ahead of a waiter in a lock's queue, and waits until it no longer
 * blocks.
 */
import { CompactedError, LockstepError, pause, type Session } from '@lockstep/client';
import { backoffMs, type Turn, Turns, whenAborted } from '@lockstep/client/internal';
import { entryGone } from '../errors.ts';
import { noDeadline } from './no-deadline.ts';
import type { QueueRules } from './queue-rules.ts';

interface Entry {
  readonly session: Session;
  readonly rules: QueueRules;
  readonly key: string;
  readonly token: number;
}

export interface QueueView {
  /** The key of the entry directly ahead; undefined if no entry blocks. */
  readonly ahead: string | undefined;
  /**
   * Resolves with true once nothing blocks the entry, or false if its predecessor must be looked up
   * again.
   * @throws the signal's reason.
   */
  untilChange(signal: AbortSignal): Promise<boolean>;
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
  for (let failures = 0; ; failures++) {
    try {
      const call = { signal, timeoutMs: noDeadline };
      const view = viewFromTurn(
        await turns.ask(key, token, rules.turn.rule, call, rules.handsOffEarly),
      );
      if (view === undefined) throw entryGone(key);
      return view;
    } catch (error) {
      if (signal.aborted || !(error instanceof LockstepError)) throw error;
      if (!error.retryable && !(error instanceof CompactedError)) throw error;
      if (client.isConnected) await pause(client.clock, backoffMs(failures, 20, 1_000), signal);
    }
  }
}

/**
 * Builds a view from the member's response. Returns undefined if the entry is gone or the member
 * didn't report its state.
 */
export function viewFromTurn(turn: Turn): QueueView | undefined {
  if (turn.state === 'now') return atTheHead;
  if (turn.state !== 'later') return undefined;
  const untilChange: QueueView['untilChange'] = (signal) =>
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
