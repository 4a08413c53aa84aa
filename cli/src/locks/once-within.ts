import {
  type CallOptions,
  type Client,
  compare,
  DeniedError,
  type KeyValue,
  op,
} from '@lockstep/client';
import { LinkedController, messageOf, processName } from '@lockstep/client/internal';
import { kindInQueueKey } from '@lockstep/client/internal/protocol';
import type { CommandRuns } from '@lockstep/election/internal';
import type { Lock } from '@lockstep/locks';
import { isQueueEntry, readQueues } from '@lockstep/locks/internal';
import { printable } from '../framework/index.ts';
import type { AcquireRequest } from './acquire-options.ts';
import type { CommandExit } from './locked-command.ts';

/** A host has started the command within --once-within. */
export class AlreadyStarted extends Error {}

export interface StartLimit {
  /** The option as typed, for messages. */
  readonly onceWithin: string;
  /** The --once-within period in seconds, which is the start key's TTL. */
  readonly ttl: number;
}

/**
 * Matches the timestamp at the end of the start key's value, taken from the starting host's clock.
 * Version 1.0 writes only the identity.
 */
const startTimePattern = / at (\d{4}-\d\d-\d\dT[\d:.]+Z)$/;

/** Timeout for writing to the job's history, which must not delay the command for long. */
const historyMsMax = 5_000;
/**
 * Timeout for recording a run's result. It is longer, because a run without a result raises an
 * alert. Unless the command was stopped, it extends to the lock's remaining time.
 */
const resultMsMax = 20_000;

/**
 * Limits a command to one start per period across all hosts. Each start is recorded in a key whose
 * lease has the period as its TTL, so the store measures the time. The lease is neither renewed nor
 * revoked when the command exits.
 */
export class OnceWithinGuard {
  readonly #client: Client;
  readonly #name: string;
  readonly #key: string;
  readonly #identity: string;
  readonly #limit: StartLimit;
  readonly #warn: (line: string) => void;
  readonly #beganAt = Date.now();
  #isFirstCheck = true;

  constructor(
    client: Client,
    { name, identity }: Pick<AcquireRequest, 'name' | 'identity'>,
    limit: StartLimit,
    warn: (line: string) => void,
  ) {
    this.#name = name;
    this.#warn = warn;
    this.#client = client;
    // The extra "/start" level is for early 0.1 builds, which treat any leased key
    // directly under a lock's name as a queue entry: `jobs/nightly.once` would block the lock
    // `jobs`.
    this.#key = `${name}.once/start`;
    this.#identity = identity;
    this.#limit = limit;
  }

  /**
   * Aborts `waiting` when another host starts the command, because the command may run for longer
   * than the key exists.
   * @returns a function that ends the watch.
   * @throws AlreadyStarted; any error of a read.
   */
  async watch(waiting: AbortController, call: CallOptions): Promise<() => void> {
    const isRetry = !this.#isFirstCheck;
    this.#isFirstCheck = false;
    const { kvs, header } = await this.#client.range(this.#key, call);
    if (!this.#isExpired(kvs[0])) {
      await this.missed();
      throw this.#alreadyStarted(kvs[0]);
    }
    if (isRetry || this.#isLate) await this.#refuseIfStartedMeanwhile(call);
    const end = new AbortController();
    const watch = this.#client.watch({
      key: this.#key,
      startRevision: header.revision + 1,
      noDelete: true,
      progressNotify: true,
      signal: end.signal,
    });
    const follow = async (): Promise<void> => {
      for await (const { kv } of watch) waiting.abort(this.#alreadyStarted(kv));
    };
    follow().catch((error: unknown) => {
      // Ignore a denied watch, because `record` will still detect another host's start.
      if (!end.signal.aborted && !(error instanceof DeniedError)) waiting.abort(error);
    });
    return () => end.abort();
  }

  get #withinMs(): number {
    return this.#limit.ttl * 1_000;
  }

  get #isLate(): boolean {
    return Date.now() - this.#beganAt >= this.#withinMs / 2;
  }

  /**
   * Throws if the job's history shows a recent start. That host's start key may have expired while
   * this host couldn't reach the store.
   */
  async #refuseIfStartedMeanwhile(call: CallOptions): Promise<void> {
    const runs = await this.#runs();
    const since = this.#beganAt - this.#withinMs;
    const wasStarted = await runs.hasStartedSince(since, call).catch((error: unknown) => {
      // A role may grant access to the start key only.
      if (error instanceof DeniedError) return false;
      throw error;
    });
    if (wasStarted) throw this.#alreadyStarted(undefined);
  }

  /**
   * Records the start of the command under the lock.
   * @throws AlreadyStarted; LockLostError; any error of a write.
   */
  async record(lock: Lock): Promise<void> {
    // Ride out an outage for as long as the lock is held.
    const whileHeld = (): CallOptions => ({ timeoutMs: Math.max(1, lock.remainingMs()) });
    const [earlier] = await Promise.all([
      this.#client.get(this.#key, whileHeld()),
      this.#refuseNodeJob(whileHeld()),
    ]);
    if (!this.#isExpired(earlier)) throw this.#alreadyStarted(earlier);
    if (this.#isLate) await this.#refuseIfStartedMeanwhile(whileHeld());
    const host = this.#identity || processName();
    // Time out the history write before an outage could cause the lock to be lost.
    const ms = Math.ceil(Math.min(historyMsMax, 0.8 * lock.remainingMs()));
    // Write the history before the start key. It records missed runs from the lock's waiters, which
    // leave the queue once that key appears.
    await this.#writeHistory('start', ms, (runs, call) => runs.start(lock.token, host, call));
    const { id: lease } = await this.#client.leases.grant({ ttl: this.#limit.ttl }, whileHeld());
    let isRecorded = false;
    try {
      const reply = await lock
        .txn()
        .if(compare.modRevision(this.#key, '<', (earlier?.modRevision ?? 0) + 1))
        .do(op.put(this.#key, `${this.#identity} at ${new Date().toISOString()}`, { lease }))
        .else(op.get(this.#key))
        .commit(whileHeld());
      isRecorded = reply.succeeded;
      if (!reply.succeeded) throw this.#alreadyStarted(reply.results[0].kv);
    } finally {
      if (!isRecorded) await this.#client.leases.revoke(lease).catch(() => {});
    }
  }

  /** Throws if a Node job has the same name, because its runs don't wait for this lock. */
  async #refuseNodeJob(call: CallOptions): Promise<void> {
    const prefix = `${this.#name}/`;
    const { kvs } = await readQueues(this.#client, [prefix], call);
    const isJobEntry = ({ key }: KeyValue): boolean =>
      kindInQueueKey(key.slice(prefix.length)) === 'job';
    if (!kvs.some((kv) => isQueueEntry(kv, prefix) && isJobEntry(kv))) return;
    throw new Error(
      `a Node job named ${JSON.stringify(this.#name)} is deployed and could run at the same time; remove one of them, or use another name`,
    );
  }

  /**
   * Records the result, while the lock is still held. Without a result, the run was interrupted.
   */
  ended(lock: Lock, { exitCode, failure, wasStopped }: CommandExit): Promise<void> {
    const error = failure ?? (exitCode === 0 ? undefined : `exit code ${exitCode}`);
    const ms = wasStopped ? resultMsMax : Math.max(resultMsMax, lock.remainingMs());
    return this.#writeHistory('result', ms, (runs, call) =>
      runs.end(lock.token, { error, wasStopped }, call),
    );
  }

  failedToStart(error: string): Promise<void> {
    const host = this.#identity || processName();
    return this.#writeHistory('failure', historyMsMax, (runs, call) =>
      runs.refuse(host, error, call),
    );
  }

  async #runs(): Promise<CommandRuns> {
    const { CommandRuns } = await import('@lockstep/election/internal');
    return new CommandRuns(this.#client, this.#name, this.#withinMs);
  }

  /** Records a missed run, if an earlier period's run is what prevented it. */
  missed(): Promise<void> {
    return this.#writeHistory('missed run', historyMsMax, (runs, call) => runs.miss(call));
  }

  /**
   * Writes to the job's history within `ms`. Only warns on failure, because the command matters
   * more than its history.
   */
  async #writeHistory(
    what: string,
    ms: number,
    write: (runs: CommandRuns, call: CallOptions) => Promise<void>,
  ): Promise<void> {
    const runs = await this.#runs();
    await new LinkedController()
      .abortAfter(this.#client.clock, ms)
      .during((signal) => write(runs, { signal, timeoutMs: ms }))
      .catch((error: unknown) =>
        this.#warn(`the ${what} may be missing from the job's history: ${messageOf(error)}`),
      );
  }

  /**
   * Returns whether the start key is missing or stale. An outage or an etcd election can extend its
   * lease, so its timestamp is checked too. Host clocks may differ by up to one TTL, so the key
   * counts as stale after two.
   */
  #isExpired(start: KeyValue | undefined): boolean {
    if (start === undefined) return true;
    const [, time = ''] = startTimePattern.exec(printable(start.valueBytes)) ?? [];
    return Date.now() - Date.parse(time) >= 2 * this.#withinMs;
  }

  #alreadyStarted(kv: KeyValue | undefined): AlreadyStarted {
    const host =
      kv === undefined ? 'another host' : printable(kv.valueBytes).replace(startTimePattern, '');
    const { onceWithin } = this.#limit;
    return new AlreadyStarted(
      `skipped the command: ${host} already started it within the last ${onceWithin}`,
    );
  }
}
