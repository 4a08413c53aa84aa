/** Lock queue internals for other recipes. They may change in any release. */

// `onAbort` is the released name.
export { whenAborted, whenAborted as onAbort } from '@lockstep/client/internal';
export { entryGone, isOutage } from './errors.ts';
export { detectLoss } from './holding/detect-loss.ts';
export { workUnder } from './holding/held-locks.ts';
export { holderOfMutex } from './mutex.ts';
export { Refusals } from './queue/denied-writes.ts';
export { checkedHolder, holderOf, holderRules, objectIn } from './queue/holder-info.ts';
export {
  checkedName,
  isQueueEntry,
  type QueueId,
  type QueueKind,
  queueOfEntry,
  recordsSuffix,
} from './queue/name.ts';
export { noDeadline } from './queue/no-deadline.ts';
export {
  abandon,
  leave,
  QueueEntry,
  type TurnOptions,
} from './queue/queue-entry.ts';
export { type QueueRules, type Relation, waitsBehind } from './queue/queue-rules.ts';
export {
  noNewKeys,
  readQueue,
  readQueues,
} from './queue/read-queues.ts';
export { isCausedByAbort } from './running/abort-reason.ts';
export { releasedAfter, withLimit } from './running/run-task.ts';
export { traceTask } from './running/traced-task.ts';
export { TaskLocks } from './tasks/job-task-locks.ts';
export { Run, runsOf } from './tasks/task-context.ts';
export { PermissionRetry, PermissionRetry as RightsGap } from './waiting/permission-retry.ts';
export { measuredWait } from './waiting/traced-wait.ts';
export { WaitDeadline, type WaitEnds } from './waiting/wait-deadline.ts';
