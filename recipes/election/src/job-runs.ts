import {
  type Client,
  type Compare,
  compare,
  DeniedError,
  type KeyValue,
  op,
  pause,
} from '@lockstep/client';
import { messageOf } from '@lockstep/client/internal';
import { Refusals } from '@lockstep/locks/internal';
import { MissedRunError, OverdueRunError } from './errors.ts';
import { type CallEnd, callTask } from './job-call.ts';
import { pauseSuffix } from './job-pause.ts';
import { type JobPlan, missedMax, type Start } from './job-plan.ts';
import {
  type JobRecord,
  jobRecordIn,
  type LastRun,
  lastRunOf,
  recordSuffix,
} from './job-record.ts';
import type { ScheduledTask } from './job-run.ts';
import { answerTo, RunRequests } from './run-requests.ts';
import { isStopReason } from './running.ts';
import type { Term } from './term.ts';

export interface Job {
  readonly client: Client;
  readonly name: string;
  readonly task: ScheduledTask;
  readonly maxMs: number | undefined;
  readonly retries: number;
  readonly retryDelayMs: number;
  /** The last call of the task in this process, and how it has ended. A later term records that if an outage has ended its own. */
  called?:
    | { readonly token: number; end?: Pick<LastRun, 'endedAt' | 'error' | 'retryAt'> }
    | undefined;
  /** With a cron expression. It applies to retries, too. */
  readonly startWithinMs?: number;
  /** When this process has noticed that the store was restored. The record then lacks the runs since the backup. */
  restoredAt?: number;
  /** The last scheduled time of the last report, which this process does not repeat if the record could not be written. */
  reportedAt?: number;
}

/** The delay before a failed request is retried. */
const retryMs = 1_000;
/** The maximum length of the message of an error in the record. */
const errorLengthMax = 1_000;
/** While a run is overdue or the job is paused, the time between two reports doubles from the first to the second. */
const reportMsMin = 10_000;
const reportMsMax = 3_600_000;

interface Stored {
  readonly record: JobRecord;
  readonly revision: number;
}

interface Extras {
  readonly conditions?: readonly Compare[] | undefined;
  readonly writes?: ReturnType<typeof answerTo>['writes'] | undefined;
}

/**
 * Runs the task of a job while this member leads. Each step reads the record in the store and makes one change to it: it starts
 * a run, finishes it, or reports missed runs. The next leader therefore continues at any step.
 */
export class JobRuns {
  readonly #job: Job;
  readonly #plan: JobPlan;
  readonly #term: Term;
  readonly #stop: AbortSignal;
  readonly #onError: (error: unknown) => void;
  /** When the times that a pause has cost are reported next, by the monotonic clock. */
  #pauseReport = { atMs: 0, afterMs: reportMsMin };
  /** Why the times in the record were missed, if this leader knows it. */
  #whyMissed: string | undefined;
  #mayReadPause = true;

  constructor(
    job: Job,
    plan: JobPlan,
    term: Term,
    stop: AbortSignal,
    onError: (error: unknown) => void,
  ) {
    this.#job = job;
    this.#plan = plan;
    this.#term = term;
    this.#stop = stop;
    this.#onError = onError;
  }

  /** Resolves when the term is lost or the job is stopped, and a running task has finished or was abandoned. */
  async lead(): Promise<void> {
    const { client, name } = this.#job;
    const requests = new RunRequests(client, name, this.#onError);
    const refusals = new Refusals(this.#term.session);
    try {
      while (!this.#stop.aborted) {
        try {
          await this.#step(requests);
          refusals.note();
        } catch (error) {
          if (isStopReason(error, this.#stop)) return;
          this.#onError(error);
          refusals.note(error);
          await pause(client.clock, retryMs, this.#stop);
        }
      }
    } finally {
      await requests.close();
    }
  }

  async #step(requests: RunRequests): Promise<void> {
    const [stored, paused] = await Promise.all([this.#read(this.#stop), this.#isPaused()]);
    if (paused instanceof DeniedError && this.#mayReadPause) {
      this.#onError(
        new Error(`the job ${JSON.stringify(this.#job.name)} cannot be paused: ${paused.message}`, {
          cause: paused,
        }),
      );
    }
    this.#mayReadPause = !(paused instanceof DeniedError);
    const isPaused = paused === true;
    const { record } = stored;
    if (record.runningUnder !== undefined) return this.#finish(stored);
    if (record.missed !== undefined) return this.#report(stored);
    if (await this.#passOverRestore(stored)) return;
    const { first: request } = requests;
    const waitMs =
      isPaused || record.isPaused
        ? await this.#pausedStep(stored, isPaused, request !== undefined)
        : await this.#scheduledStep(stored);
    if (waitMs === undefined) return;
    if (request === undefined) return requests.wait(waitMs, this.#stop);
    const requested =
      record.lastRun?.retryAt === undefined ? this.#plan.requested(record) : 'retry';
    if (requested !== 'retry' && requested.kind === 'wait')
      return requests.wait(requested.ms, this.#stop);
    await this.#start(requested, stored, request);
    await requests.check(request);
  }

  /** Records the times until a restore as missed. Returns whether there were any. */
  async #passOverRestore(stored: Stored): Promise<boolean> {
    const { restoredAt } = this.#job;
    if (restoredAt === undefined) return false;
    const step = this.#plan.behind('pause', { ...stored.record, resumedAt: restoredAt });
    if (step.kind === 'wait') return false;
    this.#whyMissed = 'the store was restored from a backup; they may have run before';
    await this.#write({ ...step.record, resumedAt: stored.record.resumedAt }, stored);
    return true;
  }

  /** Returns the time until the next step if there is nothing to do now. */
  async #scheduledStep(stored: Stored): Promise<number | undefined> {
    const { client, name, retryDelayMs, startWithinMs = Infinity } = this.#job;
    const { number, lastRun } = stored.record;
    const { retryAt } = lastRun ?? {};
    const retryInMs = (retryAt ?? 0) - client.clock.wall();
    // The clock of the last leader may have been ahead.
    if (retryInMs > 0 && retryInMs <= retryDelayMs) return retryInMs;
    if (lastRun !== undefined && retryAt !== undefined && -retryInMs > startWithinMs) {
      const written = await this.#write(
        { ...stored.record, lastRun: { ...lastRun, retryAt: undefined } },
        stored,
      );
      if (written !== undefined)
        this.#onError(
          new Error(
            `run ${number} of ${JSON.stringify(name)} is not tried again: the retry is more than startWithinMs late`,
          ),
        );
      return undefined;
    }
    const step = retryAt === undefined ? this.#plan.next(stored.record) : 'retry';
    if (step === 'retry' || step.kind === 'start') await this.#start(step, stored);
    else if (step.kind === 'write') await this.#write(step.record, stored);
    else return step.ms;
    return undefined;
  }

  /** Records the times that pass during a pause as missed, and then its end. Returns as `#scheduledStep`. */
  async #pausedStep(
    stored: Stored,
    isPaused: boolean,
    isRequested: boolean,
  ): Promise<number | undefined> {
    const record = isPaused ? { ...stored.record, resumedAt: undefined } : stored.record;
    const step = this.#plan.behind('pause', record);
    const { atMs, afterMs } = this.#pauseReport;
    const nowMs = this.#job.client.clock.now();
    if (step.kind === 'write') {
      if (isPaused && record.isPaused && !isRequested && nowMs < atMs) return atMs - nowMs;
      this.#pauseReport = { atMs: nowMs + afterMs, afterMs: Math.min(2 * afterMs, reportMsMax) };
      this.#whyMissed = 'the job was paused';
      await this.#write({ ...step.record, isPaused: true }, stored);
    } else if (isPaused && record.isPaused) {
      return Math.min(step.ms, reportMsMax);
    } else {
      this.#pauseReport = { atMs: 0, afterMs: reportMsMin };
      await this.#write(
        { ...record, isPaused: isPaused || undefined, resumedAt: undefined },
        stored,
      );
    }
    return undefined;
  }

  /** Records the start of a run or of its retry, which answers the request, and calls the task. */
  async #start(step: Start | 'retry', stored: Stored, request?: KeyValue): Promise<void> {
    const { client, name } = this.#job;
    const before = stored.record;
    this.#job.called = undefined;
    const started =
      step === 'retry'
        ? retried(before, client.clock.wall())
        : begun(step, before, request !== undefined);
    const {
      number,
      lastRun: { startedAt },
    } = started;
    const conditions = this.#mayReadPause ? [compare.missing(name + pauseSuffix)] : [];
    const extras =
      request === undefined ? { conditions } : answerTo(request, { number, startedAt });
    const written = await this.#write(
      { ...started, runningUnder: this.#term.token },
      stored,
      extras,
    );
    if (written === undefined) return;
    // The job was stopped during the write, so the next leader starts the run. A request has its answer already.
    if (this.#stop.aborted && request === undefined) await this.#write(before, written);
    else await this.#finish(written);
  }

  /** Calls the task if this leader has recorded the start. Otherwise reports that the run was interrupted. */
  async #finish(stored: Stored): Promise<void> {
    const { record } = stored;
    const {
      scheduledAt = record.startedAt,
      startedAt = record.startedAt,
      attempt = 1,
    } = lastRunOf(record) ?? {};
    let { called } = this.#job;
    if (called?.token !== record.runningUnder) called = undefined;
    if (record.runningUnder !== this.#term.token && called?.end === undefined) {
      this.#reportOnce([scheduledAt], true, false);
      await this.#write({ ...record, runningUnder: undefined, lastMissedAt: scheduledAt }, stored);
      return;
    }
    let now = stored;
    if (called === undefined) {
      this.#term.assertHeld();
      called = { token: this.#term.token };
      this.#job.called = called;
      const { number, lastStartedAt } = record;
      const run = {
        number,
        attempt,
        startedAt: new Date(startedAt),
        lastStartedAt: lastStartedAt === undefined ? undefined : new Date(lastStartedAt),
        scheduledAt: new Date(scheduledAt),
      };
      const [end, hasWritten] = await this.#supervise(
        callTask(this.#job, this.#term, run, this.#stop),
        record,
      );
      if (end.how === 'interrupted') throw end.error; // The next leader finds no end of this run.
      called.end = this.#ended(end, attempt);
      if (hasWritten) now = await this.#read();
    }
    const lastRun = { scheduledAt, startedAt, ...record.lastRun, ...called.end };
    await this.#write({ ...now.record, runningUnder: undefined, lastRun }, now);
  }

  #ended({ how, error }: CallEnd, attempt: number): Pick<LastRun, 'endedAt' | 'error' | 'retryAt'> {
    const { client, retries, retryDelayMs } = this.#job;
    const endedAt = client.clock.wall();
    if (how === 'succeeded') return { endedAt };
    this.#onError(error);
    const message = messageOf(error);
    const retryAt = attempt <= retries ? endedAt + retryDelayMs : undefined;
    return { endedAt, error: message.slice(0, errorLengthMax), retryAt };
  }

  /**
   * Waits for the end of a call. While the next run is due, reports that now and then, with the times that are missed.
   * @returns also whether the record may have changed.
   */
  async #supervise(call: Promise<CallEnd>, record: JobRecord): Promise<[CallEnd, boolean]> {
    const { clock } = this.#job.client;
    const over = new AbortController();
    const ended = call.finally(() => over.abort());
    const beganMs = clock.now();
    let hasWritten = false;
    for (let afterMs = reportMsMin; ; ) {
      await pause(clock, afterMs, over.signal);
      if (over.signal.aborted) return [await ended, hasWritten];
      const step = this.#plan.behind('run', record);
      const isLeader = this.#term.remainingMs() > 0;
      if (isLeader && !this.#stop.aborted && step.kind === 'wait' && step.ms > 0) continue;
      const runningMs = clock.now() - beganMs;
      afterMs = Math.min(Math.max(runningMs, reportMsMin), reportMsMax);
      const consequence = isLeader
        ? `no other run starts until it ends${this.#job.maxMs === undefined ? '; the option maxMs limits a run' : ''}`
        : 'it has lost the leadership, so it may overlap with other runs';
      this.#onError(new OverdueRunError(this.#job.name, record.number, runningMs, consequence));
      hasWritten ||= isLeader;
      if (isLeader) await this.#reportWhileRunning().catch(this.#onError);
    }
  }

  async #reportWhileRunning(): Promise<void> {
    const stored = await this.#read();
    if (stored.record.missed !== undefined) return this.#report(stored);
    const step = this.#plan.behind('run', stored.record);
    if (step.kind === 'wait') return;
    this.#whyMissed = `run ${stored.record.number} is still in progress`;
    const written = await this.#write(step.record, stored);
    if (written !== undefined) await this.#report(written);
  }

  async #report(stored: Stored): Promise<void> {
    const { record } = stored;
    const { missed = [], scheduledAt, lastMissedAt } = record;
    this.#reportOnce(missed, false, missed.length >= missedMax && scheduledAt !== missed.at(-1));
    await this.#write(
      { ...record, missed: undefined, lastMissedAt: missed.at(-1) ?? lastMissedAt },
      stored,
    );
  }

  #reportOnce(runs: readonly number[], wereStarted: boolean, isCut: boolean): void {
    // The next leader may have reported them while this process was suspended.
    this.#term.assertHeld();
    const why = this.#whyMissed;
    this.#whyMissed = undefined;
    const last = runs.at(-1);
    if (last === undefined || this.#job.reportedAt === last) return;
    this.#job.reportedAt = last;
    const times = runs.map((ms) => new Date(ms));
    this.#onError(new MissedRunError(this.#job.name, times, wereStarted, isCut, why));
  }

  async #read(signal?: AbortSignal): Promise<Stored> {
    const { client, name } = this.#job;
    const kv = await client.get(name + recordSuffix, { signal });
    return { record: jobRecordIn(kv), revision: kv?.modRevision ?? 0 };
  }

  /** A role that was made for version 1.0 may permit only the other keys. */
  async #isPaused(): Promise<boolean | DeniedError> {
    const { client, name } = this.#job;
    try {
      return (await client.get(name + pauseSuffix, { signal: this.#stop })) !== undefined;
    } catch (error) {
      if (!(error instanceof DeniedError)) throw error;
      return error;
    }
  }

  /**
   * Replaces the record. Returns undefined if it has changed since it was read: the next step reads it again. Has no stop signal,
   * because the end of a run is recorded after the job was stopped.
   */
  async #write(
    record: JobRecord,
    { revision }: Stored,
    extras: Extras = {},
  ): Promise<Stored | undefined> {
    const key = this.#job.name + recordSuffix;
    const { conditions = [], writes = [] } = extras;
    const { succeeded, header } = await this.#term
      .txn()
      .if(compare.modRevision(key, '=', revision), ...conditions)
      .do(op.put(key, JSON.stringify(record)), ...writes)
      .commit();
    return succeeded ? { record, revision: header.revision } : undefined;
  }
}

type Started = JobRecord & { readonly lastRun: LastRun };

function begun(
  { record, scheduledAt, startedAt }: Start,
  before: JobRecord,
  isRequested: boolean,
): Started {
  return {
    ...record,
    number: before.number + 1,
    lastStartedAt: lastRunOf(before)?.startedAt,
    lastRun: { scheduledAt, startedAt, isRequested: isRequested || undefined },
  };
}

function retried(record: JobRecord, startedAt: number): Started {
  const { scheduledAt = startedAt, isRequested, attempt = 1 } = record.lastRun ?? {};
  return { ...record, lastRun: { scheduledAt, startedAt, isRequested, attempt: attempt + 1 } };
}
