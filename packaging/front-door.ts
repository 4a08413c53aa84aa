// What `import ... from 'lockstep'` gives: the names that the guides use. All others are in the entries, such as
// `lockstep/client`. The build copies this file, so it must also be valid JavaScript.
export {
  AmbiguousError,
  Client,
  ClosedError,
  Counter,
  closeOnSignals,
  codecs,
  compare,
  DecodeError,
  EvictedReplyError,
  KeyHistory,
  LiveCache,
  LiveDocument,
  op,
  Space,
  stm,
  WatchCompactedError,
} from '@lockstep/client';
export { Election, PeriodicJob } from '@lockstep/election';
export {
  acquireAll,
  DeadlockError,
  LockLostError,
  Mutex,
  ReentryError,
  RwLock,
  Semaphore,
} from '@lockstep/locks';
export { Fence } from '@lockstep/redis';
