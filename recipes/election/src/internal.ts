/** Parts of jobs for the command and the console. They may change with any version. */
export { CommandRuns } from './jobs/command-runs.ts';
export { claimHolderOf } from './jobs/job-claim.ts';
export { claimText, type JobProblem, jobProblems } from './jobs/job-problems.ts';
export { isRun, remarkOn, subjectOf } from './jobs/job-results.ts';
export { jobExists, jobsNamed } from './jobs/job-status.ts';
