/** Job internals for the CLI and the console. They may change in any release. */
export { CommandRuns } from './jobs/command-runs.ts';
export { claimHolderOf } from './jobs/job-claim.ts';
export { claimText, type JobProblem, jobProblems } from './jobs/job-problems.ts';
export { isRun, remarkOn, subjectOf } from './jobs/job-results.ts';
export { jobExists, jobsNamed } from './jobs/job-status.ts';
