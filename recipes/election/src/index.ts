/** Leader election over a client. */

export type { CampaignOptions, ElectionOptions } from './candidacy.ts';
export type { ElectionCandidate } from './candidate.ts';
export type { ElectionState } from './candidate-queue.ts';
export { Election, inspectElection } from './election.ts';
export { MissedRunError, OverdueRunError, TransferError } from './errors.ts';
export type { JobErrorContext } from './jobs/job-error-reporter.ts';
export { listJobs } from './jobs/job-list.ts';
export { type JobPause, pauseJob, resumeJob } from './jobs/job-pause.ts';
export { removeJob } from './jobs/job-removal.ts';
export type { JobResult, MissReason, RunResult, UnstartedRuns } from './jobs/job-results.ts';
export type { MissedRuns } from './jobs/job-scheduler.ts';
export {
  inspectJob,
  type JobRunStatus,
  type JobSchedule,
  type JobStatus,
} from './jobs/job-status.ts';
export {
  type CronJobOptions,
  PeriodicJob,
  type PeriodicJobOptions,
} from './jobs/periodic-job.ts';
export { type RunNowOptions, runJobNow } from './jobs/run-now.ts';
export type { StartedRun } from './jobs/run-requests.ts';
export type { JobContext } from './jobs/task-types.ts';
export type { Leader } from './leader.ts';
export type { LeaderTask, RunOptions } from './leader-loop.ts';
export type { LeaderCallbacks } from './leader-task.ts';
export type { Term } from './term.ts';
