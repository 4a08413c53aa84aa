import { DeadlineError, type TracedTask } from '@lockstep/client';
import { hasSubscribers, taskChannels, traceBegin, traceSettled } from '@lockstep/client/internal';
import { detectLoss } from '../holding/detect-loss.ts';
import type { Lock } from '../lock.ts';
import type { LockSpec } from '../lock-spec.ts';
import { isCausedByAbort } from './abort-reason.ts';

export interface TaskDetails extends Pick<TracedTask, 'kind' | 'name' | 'run' | 'attempt'> {
  readonly lock: Lock;
  /** The task's signal. */
  readonly signal: AbortSignal;
  readonly maxMs?: number | undefined;
}

export function tracedKindOf(specs: readonly LockSpec[]): TracedTask['kind'] {
  return (specs.length === 1 ? specs[0]?.kind : undefined) ?? 'several';
}

/**
 * Reports a task on the tracing channel `lockstep.task`. Calls `describe` only if it has
 * subscribers.
 */
export function traceTask<Result>(
  describe: () => TaskDetails,
  task: () => Promise<Result> | Result,
): Promise<Result> | Result {
  return hasSubscribers(taskChannels) ? trace(describe(), task) : task();
}

/**
 * Runs and traces the task. It only awaits the task's promise, because a second handler would hide
 * it from deadlock detection.
 */
async function trace<Result>(
  { lock, signal, maxMs = Infinity, ...names }: TaskDetails,
  task: () => Promise<Result> | Result,
): Promise<Result> {
  const { clock } = lock.session.client;
  const { token } = lock;
  const traced: TracedTask = { token, durationMs: undefined, outcome: undefined, ...names };
  const beganAt = clock.now();
  const interruption = (): TracedTask['outcome'] => {
    const isLate = signal.reason instanceof DeadlineError && signal.reason.waitedFor === 'task';
    // A task that blocks the event loop can exceed its limit before its signal aborts.
    if (isLate || clock.now() - beganAt > maxMs) return 'timeout';
    detectLoss(lock.current);
    return lock.current.endedBy === 'loss' ? 'lost' : undefined;
  };
  try {
    // The async function ensures that `end` is published even if the task throws synchronously.
    const result = await traceBegin(taskChannels, traced, async () => await task());
    traced.outcome = interruption() ?? 'succeeded';
    return result;
  } catch (error) {
    traced.outcome = interruption() ?? (isCausedByAbort(error, signal) ? 'aborted' : 'failed');
    traced.error = error;
    throw error;
  } finally {
    traced.durationMs = clock.now() - beganAt;
    traceSettled(taskChannels, traced);
  }
}
