/** The functions of the recipes, which are loaded when a lock or a job exists. The command calls the same. */
export { inspectElection, inspectJob, pauseJob, resumeJob, runJobNow } from '@lockstep/election';
export { freeLock, inspectMutex, inspectRwLock, inspectSemaphore } from '@lockstep/locks';
