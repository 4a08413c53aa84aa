/** The recipe functions, loaded once a page needs locks or jobs. The CLI calls the same ones. */
export { pauseJob, removeJob, resumeJob, runJobNow } from '@lockstep/election';
export {
  hungHoldersOf,
  jobProblems,
  jobsNamed,
  problemsOf,
  QueueMonitor,
  readQueueState,
  remarkOn,
  subjectOf,
} from '@lockstep/election/internal';
export { freeLock } from '@lockstep/locks';
