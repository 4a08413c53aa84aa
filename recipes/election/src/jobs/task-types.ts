import type { Term } from '../term.ts';

/**
 * The argument passed to a job's task:
 * `({ signal, lost, token, txn, scheduledAt, attempt }) => ...`. It also has all other properties
 * of the leader's term.
 *
 * Each call gets its own `signal` and `lost`, which never abort after the task has finished. If
 * `signal` aborts before the work is done, the task must throw, for example with
 * `signal.throwIfAborted()`. A task that returns after a shutdown or a loss counts as interrupted if
 * it saw that `aborted` was true, and as successful if it took only `lost`, which never aborted.
 * Otherwise it is repeated if the job has `retries`, and counts as successful if not.
 */
export interface JobContext extends Term {
  /** Aborts when the task should stop: on shutdown, after `maxMs`, or when leadership is lost. */
  readonly signal: AbortSignal;
  /** Aborts when leadership is lost. */
  readonly lost: AbortSignal;
  /**
   * The time the run was due, which identifies the run. With `everyMs`, this is when its first
   * attempt started.
   */
  readonly scheduledAt: Date;
  /** Starts at 1 and increases each time the same run is retried. */
  readonly attempt: number;
  /** The run number, counting from 1 across all replicas. Retries keep it. */
  readonly number: number;
  /** When this attempt started, according to this replica's wall clock. */
  readonly startedAt: Date;
  /**
   * When the previous run started, according to the wall clock of the replica that ran it.
   * Undefined for the first run.
   */
  readonly lastStartedAt: Date | undefined;
}

export type ContextTask = (context: JobContext) => unknown;
