/** The runs of `lockstep lock --once-within`, in a record like that of any job. */
import { type CallOptions, type Client, compare, type KeyValue, op } from '@lockstep/client';
import type { LockHolder } from '@lockstep/locks';
import { holderOf, isQueueEntry, readQueues } from '@lockstep/locks/internal';
import {
  type End,
  interrupted,
  type JobRecord,
  lastAttemptOf,
  nextRunOf,
  stoppedCleanly,
  withEnd,
} from './job-record.ts';
import { encodeJobRecord, jobRecordIn } from './job-record-format.ts';
import { unstarted, withResult } from './job-results.ts';

/** The record lies below `<name>.once/`, which the role of such a command permits. */
export const commandSuffix = '.once/runs';

/** How long the record of a single run is kept. The second run of a monthly job comes sooner. */
const singleRunMs = 40 * 86_400_000;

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

/** Records what becomes of a command. Each method throws any error of a write. */
export class CommandRuns {
  readonly #client: Client;
  readonly #name: string;
  readonly #key: string;
  readonly #withinMs: number;

  /** @param withinMs calls of the command within this time belong to one scheduled time. */
  constructor(client: Client, name: string, withinMs: number) {
    this.#client = client;
    this.#name = name;
    this.#key = name + commandSuffix;
    this.#withinMs = withinMs;
  }

  /**
   * Records a start. An earlier holder that has recorded no end was interrupted. The start will
   * turn all waiters away, so those of later times are missed.
   * @param token that of the lock.
   */
  async start(token: number, host: string, call: CallOptions): Promise<void> {
    const { holder, waiters } = await readCommand(this.#client, this.#name, call);
    const times = waiters.flatMap(({ since }) => since?.getTime() ?? []);
    await this.#change(call, (found, now) => {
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
    // Not the time of the write, which an outage delays.
    const endedAt = this.#client.clock.wall();
    return this.#change(call, (record) => {
      const { phase } = record;
      if (phase.kind !== 'running' || phase.token !== token) return undefined;
      if (wasStopped && error !== undefined) return withEnd(record, phase.run, stoppedCleanly);
      const end: End =
        error === undefined
          ? { state: 'succeeded', endedAt, wasStopped }
          : { state: 'failed', endedAt, error, cause: undefined };
      return withEnd(record, phase.run, end);
    });
  }

  /**
   * Records a failed run for a command that this host cannot start, unless another host has a
   * result for this time. Takes no lock, so that a host which can start the command does so.
   */
  refuse(host: string, error: string, call: CallOptions): Promise<void> {
    return this.#change(call, (record, now) => {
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
    // A run from `refuse` has taken no time.
    return !(
      'end' in phase &&
      phase.end.state === 'failed' &&
      phase.end.endedAt === phase.run.startedAt
    );
  }

  /** Records that the run of an earlier time still holds the lock, or has only just started. */
  async miss(call: CallOptions): Promise<void> {
    const { holder } = await readCommand(this.#client, this.#name, call);
    await this.#change(call, (record, now) => {
      const { phase } = record;
      if (phase.kind === 'new') return undefined;
      // Another holder may be the host that is about to start the command.
      const isRunning = phase.kind === 'running' && phase.token === holder?.token;
      const isRecent = now - phase.run.startedAt < this.#withinMs;
      return isRunning || isRecent ? this.#withMiss(record, now) : undefined;
    });
  }

  /** Returns undefined if another host has recorded a run or a miss for this time. */
  #withMiss(record: JobRecord, time: number): JobRecord | undefined {
    const last = Math.max(lastAttemptOf(record)?.scheduledAt ?? 0, record.lastMissedAt ?? 0);
    if (time - last < this.#withinMs) return undefined;
    const results = withResult(record.results, unstarted('busy', time, time, 1));
    return { ...record, lastMissedAt: time, results };
  }

  async #change(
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

  /** A name that is used once, such as one with a date or a version, is no job for ever. */
  async #leaseFor(
    record: JobRecord,
    stored: KeyValue | undefined,
    call: CallOptions,
  ): Promise<string | undefined> {
    if (lastAttemptOf(record)?.number !== 1) return undefined;
    if (stored !== undefined) return stored.lease;
    const ttl = Math.ceil((singleRunMs + 2 * this.#withinMs) / 1_000);
    return (await this.#client.leases.grant({ ttl }, call)).id;
  }
}
