import type { CallOptions, Client } from '@lockstep/client';
import { pause } from '@lockstep/client/internal';
import { ReentryError } from '../errors.ts';
import type { LockSpec } from '../lock-spec.ts';
import type { QueueEntry } from '../queue/queue-entry.ts';
import { awaitingRuns, keysOf, type Run } from '../tasks/task-context.ts';
import { warnOfLongWait } from './long-wait-warning.ts';
import type { WaitDeadline } from './wait-deadline.ts';
import { findCycle, isMutexKey } from './wait-for-graph.ts';

/**
 * How long a wait lasts before the deadlock search begins. Shorter waits cost no requests, and a
 * task has a few seconds to time out on its own.
 */
const searchAfterMs = 8_000;
/**
 * A wait counts as long after this time, and is rechecked at this interval because its task may
 * only await it later.
 */
const longWaitMs = 10_000;
/** The request budget per wait. Finding a cycle of n locks takes n + 1 calls. */
const callsMax = 8;

export interface LockWait {
  readonly client: Client;
  readonly specs: readonly LockSpec[];
  readonly entries: readonly QueueEntry[];
  readonly deadline: WaitDeadline;
}

/**
 * Waits for `turns`, but fails the wait if it can never succeed because the caller is waiting for
 * itself or tasks are waiting for each other's mutexes. This is only detectable for tasks started
 * by `run`. Other long waits made while holding a lock get a warning.
 */
export async function waitWithDeadlockCheck(
  turns: Promise<unknown>,
  wait: LockWait,
): Promise<void> {
  const { client } = wait;
  const over = new AbortController();
  // Pass a reason, because the default one captures a stack trace.
  const end = (): void => over.abort('over');
  turns.then(end, end);
  let detector: DeadlockDetector | undefined;
  // The checks must run here, because this is the only function that the calling tasks await.
  for (let check = 0; ; check++) {
    const delayMs = [searchAfterMs, longWaitMs - searchAfterMs][check] ?? longWaitMs;
    await pause(client.clock, delayMs, over.signal);
    if (over.signal.aborted) break;
    detector ??= new DeadlockDetector(wait, over.signal);
    detector.check(awaitingRuns(client), check > 0);
  }
  detector?.end();
  await turns;
}

/** Resolves when all checks that a client has started have finished. They run one at a time. */
const lastCheck = new WeakMap<Client, Promise<void>>();

/** The checks of one long wait. */
class DeadlockDetector {
  readonly #wait: LockWait;
  readonly #over: AbortSignal;
  #callsLeft = callsMax;
  /**
   * The held keys that the cycle and reentry checks last ran with, so that neither is repeated for
   * the same keys.
   */
  readonly #checkedKeys = { cycle: '', reentry: '' };
  #endWarning: (() => void) | undefined;

  constructor(wait: LockWait, over: AbortSignal) {
    this.#wait = wait;
    this.#over = over;
  }

  /** @param awaiting the tasks that cannot end before this wait does. */
  check(awaiting: readonly Run[], isLong: boolean): void {
    const { client, specs, entries, deadline } = this.#wait;
    const mutexes = keysOf(awaiting).filter(isMutexKey);
    const search = { client, entries, held: mutexes, nextCall: () => this.#nextCall() };
    this.#enqueueCheck('cycle', mutexes, () => findCycle(search));
    if (!isLong) return;
    const own = specs.filter((spec) => awaiting.some((run) => run.isUnder(spec)));
    const certain = own.find(({ needs }) => needs === undefined);
    if (certain !== undefined) {
      deadline.end(new ReentryError(certain.name));
      return;
    }
    const held = own.length === 0 ? [] : keysOf(awaiting);
    this.#enqueueCheck('reentry', held, () => this.#findReentry(own, held));
    const wanted = specs.map(({ name }) => name).join(', ');
    this.#endWarning ??= warnOfLongWait(client, wanted, longWaitMs);
  }

  end(): void {
    this.#endWarning?.();
  }

  /** Runs a check after the other checks of the client, unless it has run with these keys. */
  #enqueueCheck(
    what: 'cycle' | 'reentry',
    keys: readonly string[],
    find: () => Promise<Error | undefined>,
  ): void {
    const text = keys.join();
    if (this.#checkedKeys[what] === text || this.#callsLeft === 0) return;
    this.#checkedKeys[what] = text;
    const { client, deadline } = this.#wait;
    const checking = (lastCheck.get(client) ?? Promise.resolve()).then(find).then(
      (found) => {
        if (found !== undefined && !this.#over.aborted) deadline.end(found);
      },
      // An outage or a missing permission only prevents the detection. The next check tries again.
      () => {
        this.#checkedKeys[what] = 'failed';
      },
    );
    lastCheck.set(client, checking);
  }

  /**
   * Returns the options of the next call.
   * @throws if the wait has ended, or has used up its budget.
   */
  #nextCall(): CallOptions {
    const signal = this.#over;
    signal.throwIfAborted();
    if (this.#callsLeft === 0) throw new Error('the budget is used up');
    this.#callsLeft--;
    return { signal };
  }

  async #findReentry(
    own: readonly LockSpec[],
    held: readonly string[],
  ): Promise<Error | undefined> {
    const { specs, entries } = this.#wait;
    for (const spec of own) {
      const entry = entries[specs.indexOf(spec)];
      if (entry && (await spec.needs?.(entry, held, this.#nextCall())))
        return new ReentryError(spec.name);
    }
    return undefined;
  }
}
