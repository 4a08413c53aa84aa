/** Distributed locks over a session. */
export { AllOf, acquireAll } from './acquire-all.ts';
export {
  DeadlockError,
  LimitMismatchError,
  LockLostError,
  NoLimitError,
  ReentryError,
} from './errors.ts';
export { type FreeOptions, type FreeOutcome, freeLock } from './holding/force-release.ts';
export { Lock, type LockEnd, type Ownership } from './lock.ts';
export { type AcquireOptions, Lockable, type RunOptions, type TryOptions } from './lockable.ts';
export { inspectMutex, Mutex } from './mutex.ts';
export type { HolderOptions, LockHolder, LockOptions, LockQueue } from './queue/holder-info.ts';
export {
  inspectRwLock,
  type ReadLocks,
  RwLock,
  type RwLockHolder,
  type RwLockQueue,
  type WriteLock,
  type WriteLocks,
} from './rw-lock.ts';
export {
  inspectSemaphore,
  type PermitHolder,
  resizeSemaphore,
  Semaphore,
  type SemaphoreOptions,
  type SemaphoreState,
  type WeightOption,
} from './semaphore.ts';
