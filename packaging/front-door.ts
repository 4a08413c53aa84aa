// What `import ... from 'lockstep'` gives: the names that the guides use, the errors that a service
// handles when it calls them, and the types of its client options and callback arguments. All
// others are in the entries, such as `lockstep/client`. The build also uses this file as the type
// declarations.
export {
  AmbiguousError,
  Client,
  type ClientOptions,
  ClosedError,
  ConflictError,
  Counter,
  closeOnSignals,
  codecs,
  compare,
  DeadlineError,
  DecodeError,
  EvictedReplyError,
  KeyExistsError,
  KeyHistory,
  LeaseLostError,
  LiveCache,
  LockstepError,
  op,
  Space,
  stm,
  type Transaction,
  UnavailableError,
  WatchCompactedError,
} from '@lockstep/client';
export { LiveDocument } from '@lockstep/config';
export {
  Election,
  type JobContext,
  MissedRunError,
  OverdueRunError,
  PeriodicJob,
  type Term,
} from '@lockstep/election';
export {
  acquireAll,
  DeadlockError,
  type Lock,
  LockLostError,
  Mutex,
  ReentryError,
  RwLock,
  Semaphore,
} from '@lockstep/locks';
export { Fence, StaleTokenError } from '@lockstep/redis';
