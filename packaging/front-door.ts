// What `import ... from 'lockstep'` gives: the names that the guides use, and the errors that a service handles when
// it calls them. All others are in the entries, such as `lockstep/client`.
// The build copies this file, so it must also be valid JavaScript.
export {
  AmbiguousError,
  Client,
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
  LiveDocument,
  LockstepError,
  op,
  Space,
  stm,
  UnavailableError,
  WatchCompactedError,
} from '@lockstep/client';
export { Election, MissedRunError, OverdueRunError, PeriodicJob } from '@lockstep/election';
export {
  acquireAll,
  DeadlockError,
  LockLostError,
  Mutex,
  ReentryError,
  RwLock,
  Semaphore,
} from '@lockstep/locks';
export { Fence, StaleTokenError } from '@lockstep/redis';
