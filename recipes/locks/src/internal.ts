/** Lock queue internals for other recipes. They may change in any release. */

export { whenAborted } from '@lockstep/client/internal';
export { entryGone, isOutage } from './errors.ts';
export { detectLoss } from './holding/detect-loss.ts';
export { workUnder } from './holding/held-locks.ts';
export { overstayTtlsMax, Renewal } from './holding/renewal.ts';
export { holderOfMutex } from './mutex.ts';
export { Refusals } from './queue/denied-writes.ts';
export { blocksIn, holderOf, holderRules, objectIn } from './queue/holder-info.ts';
export { type FoundQueue, LockQueues } from './queue/lock-queues.ts';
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
  QueueEntry,
  type TurnOptions,
} from './queue/queue-entry.ts';
export { type QueueRules, waitsBehind } from './queue/queue-rules.ts';
export {
  noNewKeys,
  readQueues,
  withMarks,
} from './queue/read-queues.ts';
export { isCausedByAbort } from './running/abort-reason.ts';
export { withLimit } from './running/run-task.ts';
export { traceTask } from './running/traced-task.ts';
export { jobTaskOfCaller, runJobTask } from './tasks/job-task-limit.ts';
export { Run, runsOf } from './tasks/task-context.ts';
export { PermissionRetry } from './waiting/permission-retry.ts';
export { measuredWait } from './waiting/traced-wait.ts';
export { WaitDeadline } from './waiting/wait-deadline.ts';
