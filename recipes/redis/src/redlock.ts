import { type Client, DeadlineError, InvalidError, LockstepError, Session } from '@lockstep/client';
import {
  checkedOptions,
  invalid,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { AllOf, type Lock, Mutex } from '@lockstep/locks';
import { Run, releasedAfter } from '@lockstep/locks/internal';
import { ExecutionError } from './errors.ts';
import { checkedDuration, RedlockLock } from './redlock-lock.ts';

/** Redlock's settings. Those that do not apply to Lockstep are accepted and ignored. */
export interface RedlockSettings {
  /**
   * The timeout for acquiring a lock is `retryCount * retryDelay` milliseconds. Use -1 to wait
   * indefinitely, or 0 not to wait at all. Default: 10.
   */
  readonly retryCount?: number | undefined;
  /**
   * In milliseconds. Used only to calculate the timeout, since there is no polling. Default: 200.
   */
  readonly retryDelay?: number | undefined;
  /** Ignored, because waiters acquire the lock in FIFO order. */
  readonly retryJitter?: number | undefined;
  /**
   * Ignored, because validity is measured on two clocks from when the last keep-alive was sent,
   * minus a safety margin.
   */
  readonly driftFactor?: number | undefined;
  /** Ignored, because a lock held by {@link Redlock.using} is renewed continuously. */
  readonly automaticExtensionThreshold?: number | undefined;
  /** A name for this process, which other clients see when they inspect the lock. */
  readonly identity?: string | undefined;
}

const settingRules: OptionRules<RedlockSettings> = {
  retryCount: rule.number(
    'a non-negative integer, or -1 for no limit',
    (count) => Number.isSafeInteger(count) && count >= -1,
  ),
  retryDelay: rule.delayMs,
  retryJitter: true,
  driftFactor: true,
  automaticExtensionThreshold: true,
  identity: rule.text,
};

/** Aborts when the locks may have expired. As in Redlock, `error` is the reason. */
export type RedlockAbortSignal = AbortSignal & { readonly error?: Error };

type Routine<Result> = (
  signal: RedlockAbortSignal,
  context: { lock: RedlockLock },
) => Promise<Result>;

/**
 * A replacement for node-redlock 5 that uses Lockstep locks. They are the same locks as
 * `new Mutex(session, resource)`, so migrated code and new code exclude each other.
 *
 * No lock can stop a holder that ignores its signal or was suspended. Unlike Redlock's, these locks
 * provide a fencing token for that case; see {@link Fence}.
 *
 * @deprecated Use `Mutex` from `lockstep/locks`: `redlock.using([name], duration, task)` becomes
 * `new Mutex(client, name).run(task)`. `Redlock` will continue to work.
 */
export class Redlock {
  readonly #client: Client;
  readonly #settings: RedlockSettings;
  readonly #held = new Set<RedlockLock>();

  constructor(client: Client, settings: RedlockSettings = {}) {
    if (typeof client?.txn !== 'function') {
      throw invalid('the first argument must be a Lockstep client, not a Redis client');
    }
    this.#client = client;
    this.#settings = checkedOptions('Redlock', settings, settingRules);
  }

  /**
   * Acquires all of the resources or none of them. They are released after `duration` milliseconds
   * unless you extend or release them first. If this process crashes, they are released after
   * `duration`, or after the cluster's minimum TTL of 2 seconds if that is longer.
   * @throws ExecutionError if a resource is still locked at the timeout, or if the cluster is
   * unreachable.
   * @throws InvalidError if an argument is invalid.
   */
  acquire(
    resources: readonly string[],
    duration: number,
    settings: RedlockSettings = {},
  ): Promise<RedlockLock> {
    return this.#acquire(resources, { duration, expires: true }, settings);
  }

  /** Releases a lock. @throws ExecutionError if it was already lost. */
  release(lock: RedlockLock): Promise<void> {
    return lock.release();
  }

  /** Extends a lock to `duration` milliseconds from now. @throws ExecutionError if it is lost. */
  extend(lock: RedlockLock, duration: number): Promise<RedlockLock> {
    return lock.extend(duration);
  }

  /**
   * Runs a routine while holding the locks, then releases them. The routine can take longer than
   * `duration`, which only determines when the locks expire if this process crashes. If the locks
   * are lost, the signal aborts before another client can acquire them, and `using` rejects with a
   * LockLostError once the routine has finished. `client.close()` waits up to `drainMs` for the
   * routine, which can watch `client.closing` to know when to finish.
   * @throws any error from {@link acquire} or from the routine.
   * @throws LockLostError with the routine's error as `cause`, or its return value as `result`.
   */
  using<Result>(
    resources: readonly string[],
    duration: number,
    routine: Routine<Result>,
  ): Promise<Result>;
  using<Result>(
    resources: readonly string[],
    duration: number,
    settings: RedlockSettings,
    routine: Routine<Result>,
  ): Promise<Result>;
  async using<Result>(
    resources: readonly string[],
    duration: number,
    settingsOrRoutine: RedlockSettings | Routine<Result>,
    given?: Routine<Result>,
  ): Promise<Result> {
    const [settings, routine] =
      typeof settingsOrRoutine === 'function'
        ? [{}, settingsOrRoutine]
        : [settingsOrRoutine, given];
    if (typeof routine !== 'function') {
      throw invalid(
        'the routine is missing; call using(resources, duration, async (signal) => { ... })',
      );
    }
    const lock = await this.#acquire(resources, { duration, expires: false }, settings);
    const run = new Run(this.#client, [], [lock.value]);
    const finished = releasedAfter(
      run.perform(async () => routine(withError(lock.lost), { lock })),
      { current: () => lock, release: () => lock.giveUp(), during: 'the routine was running' },
    );
    lock.session.waitUntil(finished, () => run.awaitsCaller());
    return finished;
  }

  /**
   * Releases the locks from {@link acquire} and aborts the signals from {@link using}. A routine
   * keeps its locks until it finishes. Does not close the client.
   */
  async quit(): Promise<void> {
    await Promise.all([...this.#held].map((lock) => lock.quit()));
  }

  async #acquire(
    resources: readonly string[],
    { duration, expires }: { readonly duration: number; readonly expires: boolean },
    settings: RedlockSettings,
  ): Promise<RedlockLock> {
    const names = checkedResources(resources);
    const durationMs = checkedDuration(duration);
    const { timeoutMs, identity } = waitOptions(settings, this.#settings);
    let session: Session | undefined;
    try {
      const ttl = Math.ceil(durationMs / 1_000);
      const opened = await Session.open(this.#client, { ttl }, false);
      session = opened;
      const all = new AllOf(names.map((name) => new Mutex(opened, name, { identity })));
      const held = await take(all, timeoutMs);
      const lock = new RedlockLock({
        resources: names,
        session,
        lock: held,
        durationMs: expires ? durationMs : undefined,
        ended: (one) => this.#held.delete(one),
      });
      this.#held.add(lock);
      return lock;
    } catch (error) {
      await session?.close();
      if (error instanceof InvalidError || !(error instanceof LockstepError)) throw error;
      throw new ExecutionError(`the lock could not be acquired: ${error.message}`, error);
    }
  }
}

/** @param timeoutMs 0 does not wait; undefined waits indefinitely. */
async function take(all: AllOf, timeoutMs: number | undefined): Promise<Lock> {
  if (timeoutMs === undefined) return all.acquire();
  if (timeoutMs > 0) return all.acquire({ timeoutMs });
  const lock = await all.tryAcquire();
  if (lock !== undefined) return lock;
  throw new DeadlineError(`another client holds ${all.name}`, undefined, 'lock');
}

function withError(signal: AbortSignal): RedlockAbortSignal {
  return Object.defineProperty(signal, 'error', {
    configurable: true,
    get: () => (signal.aborted ? signal.reason : undefined),
  });
}

function checkedResources(resources: readonly string[]): readonly string[] {
  if (!Array.isArray(resources) || resources.length === 0) {
    throw invalid(
      "resources must be a non-empty array of names, as in acquire(['name'], duration)",
    );
  }
  return [...new Set(resources)];
}

/** @param defaults are used for omitted settings. */
function waitOptions(
  settings: RedlockSettings,
  defaults: RedlockSettings = {},
): {
  readonly timeoutMs: number | undefined;
  readonly identity: string;
} {
  const {
    retryCount = defaults.retryCount ?? 10,
    retryDelay = defaults.retryDelay ?? 200,
    identity = defaults.identity ?? '',
  } = checkedOptions('Redlock', settings, settingRules);
  return { timeoutMs: retryCount === -1 ? undefined : retryCount * retryDelay, identity };
}
