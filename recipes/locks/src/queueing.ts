/** The queue of the locks, for other recipes. */
export { warn } from '@lockstep/client';
export { checkedHolder, holderOf, holderRules, objectIn } from './holder.ts';
export { measuredWait } from './measured-wait.ts';
/** The names after `as` are old names that remain available. */
export {
  checkedName,
  isQueueEntry,
  isQueueEntry as isPlace,
  type QueueId,
  type QueueKind,
  queueOfEntry,
  recordsSuffix,
} from './name.ts';
export {
  noNewKeys,
  noNewKeys as nothingNew,
  readQueue,
  readQueue as placesIn,
  readQueues,
} from './queue.ts';
export {
  abandon,
  leave,
  QueueEntry,
  QueueEntry as Place,
  type QueueRules,
  type QueueRules as Spot,
  type Relation,
  type Relation as Verdict,
  type TurnOptions,
} from './queue-entry.ts';
export { Run } from './reentry.ts';
export { releasedAfter, withLimit } from './run-task.ts';
export { onAbort } from './shared-listener.ts';
export {
  noDeadline,
  noDeadline as untilGivenUp,
  WaitDeadline,
  WaitDeadline as Patience,
  type WaitEnds,
} from './wait-deadline.ts';
