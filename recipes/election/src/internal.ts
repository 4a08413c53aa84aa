/** Job and monitoring internals for the CLI and the console. They may change in any release. */
export { markFailure } from './failure-mark.ts';
export { CommandRuns } from './jobs/crontab-runs.ts';
export { claimText, type JobProblem, jobProblems } from './jobs/job-problems.ts';
export { isRun, remarkOn, subjectOf } from './jobs/job-results.ts';
export { jobExists, jobsNamed } from './jobs/job-status.ts';
export { claimHolderOf } from './jobs/running-task-claims.ts';
export {
  hungHoldersOf,
  type Observation,
  type ObservedJob,
  type ObservedQueue,
  type Problem,
  problemsOf,
  waitingSince,
} from './monitoring/attention.ts';
export { QueueMonitor } from './monitoring/queue-monitor.ts';
export {
  affectsOneQueue,
  type QueueClient,
  type QueueState,
  readQueueState,
} from './monitoring/queue-state.ts';
