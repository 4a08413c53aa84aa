/** Lock queue internals for other recipes. They may change in any release. */

// `onAbort` is the released name.
export { whenAborted, whenAborted as onAbort } from '@lockstep/client/internal';
export { isCausedByAbort } from './abort-reason.ts';
export { Refusals } from './denied-writes.ts';
export { detectLoss } from './detect-loss.ts';
export { entryGone, isOutage } from './errors.ts';
export { workUnder } from './held-locks.ts';
export { checkedHolder, holderOf, holderRules, objectIn } from './holder-info.ts';
export { TaskLocks } from './job-task-locks.ts';
export { holderOfMutex } from './mutex.ts';
export {
  checkedName,
  isQueueEntry,
  type QueueId,
  type QueueKind,
  queueOfEntry,
  recordsSuffix,
} from './name.ts';
export { RightsGap } from './permission-retry.ts';
export {
  abandon,
  leave,
  QueueEntry,
  type TurnOptions,
} from './queue-entry.ts';
export { type QueueRules, type Relation, waitsBehind } from './queue-rules.ts';
export {
  noNewKeys,
  readQueue,
  readQueues,
} from './read-queues.ts';
export { releasedAfter, withLimit } from './run-task.ts';
export { Run, runsOf } from './task-context.ts';
export { traceTask } from './traced-task.ts';
export { measuredWait } from './traced-wait.ts';
export {
  noDeadline,
  WaitDeadline,
  type WaitEnds,
} from './wait-deadline.ts';
