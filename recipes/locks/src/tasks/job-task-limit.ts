/** Applies a job's time limit to the locks that its task takes. */
import type { Session } from '@lockstep/client';
import { processGlobal, whenAborted } from '@lockstep/client/internal';
import { AsyncLocalStorage } from '#async-context';
import { holderOfCaller, type Run } from './task-context.ts';

export interface JobTask {
  /** When the task reaches its time limit, by the monotonic clock. May be infinite. */
  readonly endsAt: number;
  /** Aborts when the task reaches its time limit. */
  readonly late: AbortSignal;
  /** Aborts when the task has returned or thrown. */
  readonly over: AbortSignal;
  /** Called when the task turns to another signal than its own that a shutdown aborts. */
  readonly noteOtherSignal?: (() => void) | undefined;
}

export interface RunningTask extends JobTask {
  /** The job's term, whose stack frame awaits the task. */
  readonly term: Run | undefined;
  /** The sessions that the task has requested locks on. */
  readonly sessions: WeakSet<Session>;
}

/** Shared, because the job and the lock may come from different bundled copies of the library. */
const runningTask = processGlobal('job task 1', () => new AsyncLocalStorage<RunningTask>());

export function runJobTask<Result>(task: JobTask, work: () => Result): Result {
  return runningTask.run({ ...task, term: holderOfCaller(), sessions: new WeakSet() }, work);
}

/** Returns the job task that started the caller, if it is still running. */
export function jobTaskOfCaller(): RunningTask | undefined {
  const task = runningTask.getStore();
  return task === undefined || task.over.aborted ? undefined : task;
}

/**
 * Returns the time limit of the calling task, unless it has passed: cleanup code may still take
 * locks.
 */
export function jobDeadline(): AbortSignal | undefined {
  const late = jobTaskOfCaller()?.late;
  return late?.aborted ? undefined : late;
}

/**
 * Settles like `work`, and calls `abort` if the calling task awaits the result when it reaches its
 * time limit. Async context alone proves nothing, because queues pass it on to unrelated work.
 */
export function withJobLimit<Result>(
  work: Promise<Result>,
  abort: (reason: unknown) => void,
): Promise<Result> {
  const task = jobTaskOfCaller();
  if (task === undefined || task.late.aborted) return work;
  let forget = (): void => {};
  const check = async (): Promise<never> => {
    const reason = await new Promise((resolve) => {
      forget = whenAborted(task.late, resolve);
    });
    if (task.term?.awaitsCaller()) abort(reason);
    return new Promise(() => {});
  };
  // Async stack traces lead through a race, but end at a promise with two handlers. This way both
  // the check and the deadlock detection inside `work` can see which tasks await them.
  return Promise.race([work, check()]).finally(() => forget());
}
