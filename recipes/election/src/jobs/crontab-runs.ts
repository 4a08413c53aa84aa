/** Tracks `lockstep lock --once-within` runs in an ordinary job record. */
import { type CallOptions, type Client, compare, type KeyValue, op } from '@lockstep/client';
import type { LockHolder } from '@lockstep/locks';
import { holderOf, isQueueEntry, readQueues } from '@lockstep/locks/internal';
import {
  type AttemptEnd,
  interrupted,
  type JobRecord,
  lastAttemptOf,
  nextRunOf,
  stoppedCleanly,
  withEnd,
} from './job-record.ts';
import { encodeJobRecord, jobRecordIn } from './job-record-format.ts';
import { unstartedRuns, withResult } from './job-results.ts';

/**
 * Appended to a lock's name to form its record key. The command's role can already access
 * `<name>.once/`.
 */
export const commandSuffix = '.once/runs';

/** How long a record with only one run is kept: long enough for a monthly job to run again. */
const singleRunRetentionMs = 40 * 86_400_000;

export interface CommandState {
  readonly record: JobRecord;
  readonly holder: LockHolder | undefined;
  readonly waiters: readonly LockHolder[];
}

export async function readCommand(
  client: Client,
  name: string,
  call: CallOptions,
): Promise<CommandState> {
  const prefix = `${name}/`;
  const { kvs, also } = await readQueues(client, [prefix], {
    ...call,
    also: [name + commandSuffix],
  });
  const [holder, ...waiters] = kvs.filter((kv) => isQueueEntry(kv, prefix, 'mutex')).map(holderOf);
  return { record: jobRecordIn(also[0]), holder, waiters };
}

interface CommandResult {
  /** Undefined if the command has succeeded. */
  readonly error: string | undefined;
  readonly wasStopped: boolean;
}

/** Records a command's runs and their outcomes. All methods throw on write errors. */
export class CommandRuns {
  readonly #client: Client;
  readonly #name: string;
  readonly #key: string;
  readonly #withinMs: number;

  /** @param withinMs invocations within this window count as the same scheduled run. */
  constructor(client: Client, name: string, withinMs: number) {
    this.#client = client;
    this.#name = name;
    this.#key = name + commandSuffix;
    this.#withinMs = withinMs;
  }

  /**
   * Records a start, marking any previous run without a recorded end as interrupted. All current
   * waiters will be turned away, so those scheduled for later times count as missed.
   * @param token the lock's fencing token.
   */
  async start(token: number, host: string, call: CallOptions): Promise<void> {
    const { holder, waiters } = await readCommand(this.#client, this.#name, call);
    const times = waiters.flatMap(({ since }) => since?.getTime() ?? []);
    await this.#updateRecord(call, (found, now) => {
      const { phase } = found;
      const record = phase.kind === 'running' ? withEnd(found, phase.run, interrupted) : found;
      const scheduledAt = holder?.since?.getTime() ?? now;
      const run = nextRunOf(record, { scheduledAt, startedAt: now, isRequested: false, host });
      const started: JobRecord = {
        ...record,
        phase: { kind: 'running', run, token, hasRetry: false },
      };
      return times.reduce((before, time) => this.#withMiss(before, time) ?? before, started);
    });
  }

  end(token: number, { error, wasStopped }: CommandResult, call: CallOptions): Promise<void> {
    // Take the time now, because an outage could delay the write.
    const endedAt = this.#client.clock.wall();
    return this.#updateRecord(call, (record) => {
      const { phase } = record;
      if (phase.kind !== 'running' || phase.token !== token) return undefined;
      if (wasStopped && error !== undefined) return withEnd(record, phase.run, stoppedCleanly);
      const end: AttemptEnd =
        error === undefined
          ? { state: 'succeeded', endedAt, wasStopped }
          : { state: 'failed', endedAt, error, cause: undefined };
      return withEnd(record, phase.run, end);
    });
  }

  /**
   * Records a failed run when this host cannot start the command, unless another host has a result
   * for this scheduled time. Doesn't take the lock, so another host can still run the command.
   */
  refuse(host: string, error: string, call: CallOptions): Promise<void> {
    return this.#updateRecord(call, (record, now) => {
      const last = lastAttemptOf(record);
      const isTaken = last !== undefined && Math.abs(now - last.startedAt) < this.#withinMs;
      if (isTaken || record.phase.kind === 'running') return undefined;
      const run = nextRunOf(record, { scheduledAt: now, startedAt: now, isRequested: false, host });
      return withEnd(record, run, { state: 'failed', endedAt: now, error, cause: undefined });
    });
  }

  async hasStartedSince(wallMs: number, call: CallOptions): Promise<boolean> {
    const { phase } = jobRecordIn(await this.#client.get(this.#key, call));
    if (phase.kind === 'new' || phase.run.startedAt < wallMs) return false;
    // Don't count a failure recorded by `refuse`, which has zero duration because the command never
    // started.
    return !(
      'end' in phase &&
      phase.end.state === 'failed' &&
      phase.end.endedAt === phase.run.startedAt
    );
  }

  /** Records a missed run if an earlier run still holds the lock or has only just started. */
  async miss(call: CallOptions): Promise<void> {
    const { holder } = await readCommand(this.#client, this.#name, call);
    await this.#updateRecord(call, (record, now) => {
      const { phase } = record;
      if (phase.kind === 'new') return undefined;
      // Check that the recorded run still holds the lock. A different holder may be about to start
      // the command.
      const isRunning = phase.kind === 'running' && phase.token === holder?.token;
      const isRecent = now - phase.run.startedAt < this.#withinMs;
      return isRunning || isRecent ? this.#withMiss(record, now) : undefined;
    });
  }

  /**
   * Adds a missed run to the record. Returns undefined if another host has recorded a run or a miss
   * for this time.
   */
  #withMiss(record: JobRecord, time: number): JobRecord | undefined {
    const last = Math.max(lastAttemptOf(record)?.scheduledAt ?? 0, record.lastMissedAt ?? 0);
    if (time - last < this.#withinMs) return undefined;
    const results = withResult(record.results, unstartedRuns('busy', time, time, 1));
    return { ...record, lastMissedAt: time, results };
  }

  async #updateRecord(
    call: CallOptions,
    change: (record: JobRecord, nowMs: number) => JobRecord | undefined,
  ): Promise<void> {
    for (;;) {
      const kv = await this.#client.get(this.#key, call);
      const record = change(jobRecordIn(kv), this.#client.clock.wall());
      if (record === undefined) return;
      const lease = await this.#leaseFor(record, kv, call);
      const { succeeded } = await this.#client
        .txn()
        .if(compare.modRevision(this.#key, '=', kv?.modRevision ?? 0))
        .do(op.put(this.#key, encodeJobRecord(record), { lease }))
        .commit(call);
      if (succeeded) return;
    }
  }

  /**
   * Returns a lease for a record that has only one run, so that one-off names, such as those
   * containing a date or version, expire.
   */
  async #leaseFor(
    record: JobRecord,
    stored: KeyValue | undefined,
    call: CallOptions,
  ): Promise<string | undefined> {
    if (lastAttemptOf(record)?.number !== 1) return undefined;
    if (stored !== undefined) return stored.lease;
    const ttl = Math.ceil((singleRunRetentionMs + 2 * this.#withinMs) / 1_000);
    return (await this.#client.leases.grant({ ttl }, call)).id;
  }
}
