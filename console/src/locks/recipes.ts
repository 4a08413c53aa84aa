/** The recipe functions, loaded once a lock or a job exists. The CLI calls the same ones. */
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
