import type { Term } from '../term.ts';

export interface JobRun {
  /** Counts the runs of all members, from 1. */
  readonly number: number;
  /** By the wall clock of this member. */
  readonly startedAt: Date;
  /** The start of the previous run, by the wall clock of the member that ran it. Undefined for the first run. */
  readonly lastStartedAt: Date | undefined;
  /**
   * Aborts when the term is lost, the job is stopped, or `maxMs` is over. A task that is not done
   * must then throw, for example with `stop.throwIfAborted()`: a task that returns within `maxMs`
   * has succeeded, and is not run again. Each run has its own signal, which never aborts after the
   * run.
   */
  readonly stop: AbortSignal;
}

export type JobTask = (term: Term, run: JobRun) => Promise<void> | void;

export interface CronRun extends JobRun {
  /** The time at which the run was due. It identifies the run. */
  readonly scheduledAt: Date;
}

export type CronTask = (term: Term, run: CronRun) => Promise<void> | void;

export interface ScheduledRun extends CronRun {
  /** 1, and higher for the retries of a run, which keep its number and its scheduled time. */
  readonly attempt: number;
}

/** With a period, `scheduledAt` is the start of the run. The result is ignored. */
export type ScheduledTask = (term: Term, run: ScheduledRun) => unknown;
