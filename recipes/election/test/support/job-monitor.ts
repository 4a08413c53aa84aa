import assert from 'node:assert/strict';
import type { JobContext, JobStatus, MissedRunError, Term } from '@lockstep/election';
import type { NodeProcess } from '../../../../test/support/contests/node-process.ts';
import {
  clockDifferenceMs,
  type Replicas,
  recoveryMs,
} from '../../../../test/support/contests/replicas.ts';
import { outsideMs, touches } from '../../../../test/support/time/periods.ts';

/**
 * The rules of a job, whose runs are due every `everyMs`: with `isCron` at multiples of it,
 * otherwise after the last start.
 */
export interface JobRules {
  readonly name: string;
  readonly isCron: boolean;
  readonly everyMs: number;
  readonly missed: 'latest' | 'each' | 'skip';
  /** The time after which a run with a cron expression is reported instead of started. */
  readonly startWithinMs: number;
  /** Whether a new replica deposes the one that it replaces. */
  readonly replaceOwn: boolean;
  /** The time after which a run that hangs has lost its leadership. */
  readonly givenUpMs: number;
}

/** `interrupted`: the task has thrown the reason for which it had to stop. */
type RunResult = 'succeeded' | 'failed' | 'interrupted';

/** A call of the task. Times are those of the cluster, unless a comment says otherwise. */
export interface ObservedRun {
  readonly process: NodeProcess;
  readonly term: Term;
  readonly number: number;
  /** With a cron expression, the time for which the run was scheduled. */
  readonly scheduledAt: number;
  /** The start by the clock of the process. */
  readonly startedAt: number;
  readonly beganAt: number;
  endedAt?: number;
  result?: RunResult;
  /** Whether the process led when the run ended, so that it could record the end. */
  wasLeading?: boolean;
  /** Whether the task never returns. It counts as ended when its term has. */
  hangs?: true;
  /** When a hung run had used up `givenUpMs`, which excludes the time that its host was asleep. */
  givenUpAt?: number;
}

interface Report {
  readonly process: NodeProcess;
  readonly scheduledAt: number;
  readonly wasStarted: boolean;
  readonly message: string;
  readonly at: number;
}

/** A job's next run time, as read from the store. */
interface NextRunReading {
  readonly at: number;
  readonly nextAt: number | undefined;
  /** The time on which the schedule was based, unless later runs had been missed. */
  readonly ranAt: number;
}

/** The time in which a leader without faults starts a run or records its end. */
export const promptMs = 1_500;

/** Compares the runs, reports and states of a job with what the guide promises. */
export class JobMonitor {
  readonly rules: JobRules;
  readonly runs: ObservedRun[] = [];
  readonly reports: Report[] = [];
  /** The numbers of the runs with which `runNow` has resolved. */
  readonly requested = new Set<number>();
  /**
   * What the monitor noticed during the simulation. The product would catch an error in the task.
   */
  readonly violations: string[] = [];
  readonly #readings: NextRunReading[] = [];
  readonly #replicas: Pick<Replicas, 'obstacles' | 'faults' | 'now'>;

  constructor(rules: JobRules, replicas: Pick<Replicas, 'obstacles' | 'faults' | 'now'>) {
    this.rules = rules;
    this.#replicas = replicas;
  }

  began(process: NodeProcess, run: JobContext): ObservedRun {
    const observed: ObservedRun = {
      process,
      term: run,
      number: run.number,
      scheduledAt: run.scheduledAt.getTime(),
      startedAt: run.startedAt.getTime(),
      beganAt: this.#replicas.now,
    };
    for (const other of this.runs) {
      if (other.endedAt !== undefined || !other.process.isRunning) continue;
      // A process that has lost its term can only learn of it when a task has started elsewhere.
      const isLeading = !this.rules.replaceOwn && other.term.remainingMs() > 0;
      if (other.process === process || isLeading) {
        this.violations.push(`run ${run.number} begins before run ${other.number} has ended`);
      }
    }
    this.runs.push(observed);
    return observed;
  }

  ended(run: ObservedRun, result: RunResult): void {
    run.wasLeading = run.term.remainingMs() > 0;
    run.endedAt = this.#replicas.now;
    run.result = result;
  }

  hangs(run: ObservedRun): void {
    run.hangs = true;
    run.process.after(this.rules.givenUpMs, () => {
      run.givenUpAt = this.#replicas.now;
    });
    run.term.lost.addEventListener('abort', () => {
      this.ended(run, 'failed');
      const { now, faults } = this.#replicas;
      const ms = now - run.beganAt;
      if (ms <= this.rules.givenUpMs + promptMs || touches(faults, run.beganAt, now)) return;
      this.violations.push(`run ${run.number} hung for ${ms} ms`);
    });
  }

  /**
   * Checks that the client has let runs finish before it was closed. No run takes as long as it may
   * wait.
   */
  closed(process: NodeProcess): void {
    if (this.rules.replaceOwn) return;
    for (const run of this.runs) {
      if (run.process !== process || run.endedAt !== undefined || run.hangs) continue;
      if (touches(this.#replicas.faults, run.beganAt, this.#replicas.now)) continue;
      this.violations.push(`run ${run.number} was cut off by the end of its process`);
    }
  }

  reported(process: NodeProcess, { scheduledAt, wasStarted, message }: MissedRunError): void {
    const at = this.#replicas.now;
    for (const one of scheduledAt) {
      this.reports.push({ process, scheduledAt: one.getTime(), wasStarted, message, at });
    }
  }

  /** Returns whether the end of a run was certainly recorded. */
  isRecorded({ endedAt, wasLeading, result }: ObservedRun): boolean {
    if (endedAt === undefined || wasLeading !== true || result === 'interrupted') return false;
    return !touches(this.#replicas.faults, endedAt, endedAt + promptMs);
  }

  /** Returns the last run if nothing has happened lately that may not be in the record yet. */
  settled(): ObservedRun | undefined {
    const now = this.#replicas.now;
    const run = this.runs.at(-1);
    if (run === undefined || touches(this.#replicas.faults, now - recoveryMs, now))
      return undefined;
    return now - (run.endedAt ?? run.beganAt) < promptMs ? undefined : run;
  }

  /** Compares the state in the store with the last run. */
  checkState(run: ObservedRun, { lastRun, nextAt }: JobStatus): void {
    const { everyMs, isCron, name } = this.rules;
    const what = `the state of run ${run.number} of ${name}`;
    assert.equal(lastRun?.number, run.number, what);
    assert.equal(lastRun.isRequested, !this.#scheduled.includes(run), what);
    assert.ok(this.#statesOf(run).includes(lastRun.state), `${what} is ${lastRun.state}`);
    const last = this.#scheduled.at(-1) ?? run;
    const ranAt = isCron ? run.scheduledAt - (run.scheduledAt % everyMs) : last.startedAt;
    this.#readings.push({ at: this.#replicas.now, nextAt: nextAt?.getTime(), ranAt });
  }

  /** Checked in hindsight, because a leader records a missed run just before it reports it. */
  *#nextRunFaults(): Generator<string> {
    const missed = this.reports.filter(({ wasStarted }) => !wasStarted);
    for (const { at, nextAt, ranAt } of this.#readings) {
      const expectedBy = (time: number): number => {
        const known = missed.filter((report) => report.at < time);
        return Math.max(ranAt, ...known.map(({ scheduledAt }) => scheduledAt)) + this.rules.everyMs;
      };
      if (nextAt === expectedBy(at) || nextAt === expectedBy(at + promptMs)) continue;
      const found = nextAt === undefined ? 'missing' : shown(nextAt);
      yield `at ${shown(at)}, the next run was ${found} instead of ${shown(expectedBy(at))}`;
    }
  }

  #statesOf(run: ObservedRun): readonly string[] {
    const { endedAt, result = 'interrupted', term } = run;
    if (endedAt === undefined && term.remainingMs() > 0) return ['running'];
    if (result === 'interrupted') return ['unknown'];
    return this.isRecorded(run) ? [result] : [result, 'unknown'];
  }

  /** Returns everything that is wrong with the runs and reports until now. */
  faults(): readonly string[] {
    const { name, missed, isCron } = this.rules;
    const found = [
      ...(this.runs.length === 0 ? ['it has never run'] : []),
      ...this.violations,
      ...this.#orderFaults(),
      ...this.#reportFaults(),
      ...this.#nextRunFaults(),
      ...(isCron ? this.#cronFaults() : this.#periodFaults()),
    ];
    return found.map((fault) => `${name} (missed: ${missed}): ${fault}`);
  }

  /** A scheduled run that directly follows a slow one also answers a request. */
  get #scheduled(): readonly ObservedRun[] {
    const { isCron, everyMs, missed } = this.rules;
    const scheduled: ObservedRun[] = [];
    for (const run of this.runs) {
      const isDue = isCron
        ? run.scheduledAt % everyMs === 0
        : missed !== 'skip' && run.startedAt - (scheduled.at(-1)?.startedAt ?? 0) >= everyMs;
      if (isDue || !this.requested.has(run.number)) scheduled.push(run);
    }
    return scheduled;
  }

  *#orderFaults(): Generator<string> {
    for (const [at, run] of this.runs.entries()) {
      const before = this.runs[at - 1];
      if (this.#isCutOff(run)) yield `run ${run.number} lost its leadership without a fault`;
      if (before === undefined) continue;
      if (run.number <= before.number) yield `run ${run.number} follows run ${before.number}`;
      if (run.scheduledAt <= before.scheduledAt && this.rules.isCron) {
        yield `run ${run.number} is for ${shown(run.scheduledAt)}, as run ${before.number} or earlier`;
      }
    }
  }

  *#cronFaults(): Generator<string> {
    yield* this.#startFaults();
    const { everyMs } = this.rules;
    const first = this.#scheduled[0]?.scheduledAt ?? 0;
    const end = this.#replicas.now - everyMs - clockDifferenceMs;
    for (let due = first; due < end; due += everyMs) {
      const fault = this.#faultAt(due);
      if (fault !== undefined) yield `${shown(due)} ${fault}`;
    }
  }

  /** Checks that each run was due, and that no later one was. */
  *#startFaults(): Generator<string> {
    const { everyMs, missed, startWithinMs } = this.rules;
    for (const { number, scheduledAt, startedAt } of this.#scheduled) {
      const lateMs = startedAt - scheduledAt;
      const run = `run ${number}, scheduled for ${shown(scheduledAt)},`;
      if (scheduledAt % everyMs !== 0) yield `${run} was never due`;
      if (lateMs < 0) yield `${run} began ${-lateMs} ms too early`;
      if (lateMs > startWithinMs) yield `${run} began ${lateMs} ms late`;
      if (missed !== 'each' && lateMs >= everyMs) yield `${run} began when a later one was due`;
      const before = this.runs.find((one) => one.number === number - 1);
      const wasBusy =
        before &&
        this.isRecorded(before) &&
        (before.endedAt ?? 0) > scheduledAt + clockDifferenceMs;
      if (missed === 'skip' && wasBusy) yield `${run} became due during the one before, but began`;
    }
  }

  *#reportFaults(): Generator<string> {
    for (const [at, report] of this.reports.entries()) {
      const { scheduledAt, wasStarted, process } = report;
      const what = `${shown(scheduledAt)} was reported as ${wasStarted ? 'interrupted' : 'missed'}`;
      const run = this.runs.find((one) => one.scheduledAt === scheduledAt);
      const before = this.reports.slice(0, at).find((one) => one.scheduledAt === scheduledAt);
      if (run !== undefined && !wasStarted) yield `${what}, but run ${run.number} had started`;
      if (run !== undefined && this.isRecorded(run)) yield `${what}, but it had ${run.result}`;
      if (run === undefined && wasStarted && !this.#isTroubled(scheduledAt, report.at)) {
        yield `${what}, but it had never started`;
      }
      const hasEnded = run?.endedAt !== undefined && run.result !== 'interrupted';
      if (hasEnded && / was interrupted/.test(report.message)) yield `${what}, but it had ended`;
      const lateMs = report.at + process.aheadMs - scheduledAt;
      const { missed, everyMs, startWithinMs } = this.rules;
      const leastMs = { each: startWithinMs, latest: everyMs, skip: -clockDifferenceMs }[missed];
      if (!wasStarted && lateMs < leastMs) yield `${what} after ${lateMs} ms`;
      if (before === undefined) continue;
      // The first leader may have failed before it could record the report.
      const hasFailed = touches(this.#replicas.faults, before.at, before.at + promptMs);
      if (before.process === process || !hasFailed) yield `${what} twice`;
    }
  }

  #isCutOff({ beganAt, endedAt, wasLeading, hangs }: ObservedRun): boolean {
    if (endedAt === undefined || wasLeading === true || hangs || this.rules.replaceOwn)
      return false;
    return !touches(this.#replicas.faults, beganAt, endedAt);
  }

  #isTroubled(from: number, to: number): boolean {
    return touches(this.#replicas.obstacles, from - clockDifferenceMs, to);
  }

  /** Returns what is wrong with the run that was due at this time. */
  #faultAt(due: number): string | undefined {
    const run = this.runs.find(({ scheduledAt }) => scheduledAt === due);
    if (run !== undefined) return this.#endFault(run);
    const { now } = this.#replicas;
    if (!this.reports.some(({ scheduledAt }) => scheduledAt === due)) {
      // The leader may still run an earlier one.
      const isLast = !this.#scheduled.some(({ scheduledAt }) => scheduledAt > due);
      return isLast && this.#freeMs(due, now) <= promptMs
        ? undefined
        : 'has neither run nor been reported';
    }
    const { everyMs, missed } = this.rules;
    const margin = clockDifferenceMs / 2;
    const isSkipped =
      missed === 'skip' &&
      this.#freeMs(due - everyMs - margin, due + margin) < everyMs + 2 * margin;
    const freeMs = this.#freeMs(due + margin, due + everyMs - margin);
    return freeMs > promptMs && !isSkipped
      ? 'did not run, although a leader had time for it'
      : undefined;
  }

  /** Returns what is wrong if the run was interrupted, and no leader has said so. */
  #endFault(run: ObservedRun): string | undefined {
    const isCurrent = run === this.runs.at(-1) && run.process.isRunning;
    const isOver = run.endedAt !== undefined ? run.result !== 'interrupted' : isCurrent;
    const isReported = this.reports.some(({ scheduledAt }) => scheduledAt === run.scheduledAt);
    return isOver || isReported ? undefined : 'was interrupted, but not reported';
  }

  *#periodFaults(): Generator<string> {
    const { everyMs, missed } = this.rules;
    for (const { scheduledAt, wasStarted } of this.reports) {
      if (!wasStarted && missed !== 'skip') yield `${shown(scheduledAt)} was reported as missed`;
    }
    for (const [at, run] of this.#scheduled.entries()) {
      const next = this.#scheduled[at + 1];
      const endFault = next === undefined ? undefined : this.#endFault(run);
      if (endFault !== undefined) yield `run ${run.number} ${endFault}`;
      const nextAt = next?.beganAt ?? this.#replicas.now;
      const gap = `after run ${run.number} at ${shown(run.beganAt)}`;
      const dueAt = run.startedAt - run.process.aheadMs + everyMs;
      // With `skip`, this run and each manual run after it can cause a period to be skipped.
      const inGap = this.runs.filter(({ beganAt }) => beganAt >= run.beganAt && beganAt < nextAt);
      const skippedMs = missed === 'skip' ? inGap.length * everyMs : 0;
      const allowedMs = promptMs + clockDifferenceMs + skippedMs;
      const freeMs = this.#freeMs(dueAt, nextAt);
      if (freeMs > allowedMs) yield `${gap}, a leader did nothing for ${freeMs} ms`;
      if (next === undefined) continue;
      const gapMs = next.startedAt - run.startedAt;
      const leastMs = next.process === run.process ? everyMs : everyMs - clockDifferenceMs;
      if (gapMs < leastMs) yield `${gap}, the next one began after ${gapMs} ms`;
      const left = Math.floor((gapMs - promptMs - clockDifferenceMs) / everyMs) - 1;
      const isBetween = ({ scheduledAt }: Report): boolean =>
        scheduledAt > run.startedAt && scheduledAt < next.startedAt;
      if (missed === 'skip' && this.reports.filter(isBetween).length < left) {
        yield `${gap}, ${left} runs were left out, and not all were reported`;
      }
    }
  }

  /** Returns the time in which a leader could have started a run. */
  #freeMs(from: number, to: number): number {
    const busy = this.runs.map(({ beganAt, endedAt, process, hangs, givenUpAt }) => {
      const killedAt = process.killedAt ?? Number.POSITIVE_INFINITY;
      // A task that outlives its lease holds other runs back, until it is given up.
      const blocksUntil = hangs ? (givenUpAt ?? killedAt) : beganAt;
      return { from: beganAt, to: Math.max(endedAt ?? killedAt, blocksUntil) };
    });
    return outsideMs([...this.#replicas.obstacles, ...busy], from, to);
  }
}

function shown(ms: number): string {
  return new Date(ms).toISOString().slice(11, 23);
}
