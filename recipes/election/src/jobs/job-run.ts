import type { Term } from '../term.ts';

/**
 * What the task of a job gets: `({ signal, lost, token, txn, scheduledAt, attempt }) => ...`. It
 * also has the other members of the leader's term.
 *
 * Each call has its own `signal` and `lost`, which never abort after the task has ended. A task that
 * is not done when `signal` aborts must throw, for example with `signal.throwIfAborted()`: a task
 * that returns within `maxMs` has succeeded, and is not run again.
 */
export interface JobContext extends Term {
  /** The time at which the run was due. It identifies the run. With a period: the first start. */
  readonly scheduledAt: Date;
  /** 1, and higher each time that the same run starts again. */
  readonly attempt: number;
}

/** The second argument of a task. Most tasks need only the first, see {@link JobContext}. */
export interface JobRun {
  /** Counts the runs of all members, from 1. */
  readonly number: number;
  /** By the wall clock of this member. */
  readonly startedAt: Date;
  /** The start of the previous run, by the wall clock of the member that ran it. Undefined for the first run. */
  readonly lastStartedAt: Date | undefined;
  /** The same as `signal` of the first argument. */
  readonly stop: AbortSignal;
}

/** A task that needs no {@link JobContext}. */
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

export type ContextTask = (context: JobContext, run: ScheduledRun) => unknown;
