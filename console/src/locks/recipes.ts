/** The functions of the recipes, which are loaded when a lock or a job exists. The command calls the same. */
export {
  inspectElection,
  pauseJob,
  removeJob,
  resumeJob,
  runJobNow,
} from '@lockstep/election';
export {
  jobExists,
  jobProblems,
  jobsNamed,
  remarkOn,
  subjectOf,
} from '@lockstep/election/internal';
export { freeLock, inspectMutex, inspectRwLock, inspectSemaphore } from '@lockstep/locks';
