/**
 * The console's equivalents of `lockstep jobs run`, `pause`, `resume` and `remove`, and the job
 * problems shown on the overview.
 */
import type { JobStatus } from '@lockstep/election';
import type { JobProblem, Problem } from '@lockstep/election/internal';
import { type Action, withRecheck } from '../actions/action.ts';
import { clientText, recipes } from '../locks/lock-state.ts';
import type { Concern, ConcernNote } from '../overview/concern.ts';
import { bytesOf } from '../page/previews.ts';
import { viewAddress } from '../page/url-fragment.ts';

export function jobActions(job: JobStatus): Action[] {
  const isUnused = job.leader === undefined && job.lastRun?.state !== 'running';
  const actions = [
    ...(job.leader === undefined ? [] : [runNow(job)]),
    ...(job.schedule?.kind === 'command' ? [] : [job.pause ? resume(job) : pause(job)]),
    ...(isUnused ? [remove(job)] : []),
  ];
  return withRecheck(actions, async (client) =>
    jobActions((await (await recipes.load()).jobsNamed(client, job.name))[0]),
  );
}

function runNow({ name, leader, lastRun }: JobStatus): Action {
  const retried = lastRun?.retryAt && lastRun.number;
  return {
    label: 'Run now',
    title: `Run the job ${name} now`,
    effects: [
      retried
        ? `${leader && clientText(leader)} will retry run ${retried} now, which uses up one of its retries.`
        : `${leader && clientText(leader)} will start a run, unless one is already in progress and does not finish within 10 s.`,
      'The schedule does not change, and a paused job stays paused.',
      // Mention an earlier manual run, because two operators may respond to the same alert.
      ...(lastRun?.isRequested
        ? [`The last run (run ${lastRun.number}) was also started manually.`]
        : []),
    ],
    key: `${name}.run-now/request-0`,
    deed: `started a run of the job ${name}`,
    async run({ client }) {
      const { number } = await (await recipes.load()).runJobNow(client, name);
      return `Run ${number} of ${name} ${number === retried ? 'is being retried' : 'has started'}.`;
    },
  };
}

function pause({ name }: JobStatus): Action {
  return {
    label: 'Pause',
    title: `Pause the job ${name}`,
    effects: [
      'No scheduled runs or retries will start on any replica until you resume the job.',
      'Any run in progress will continue.',
    ],
    key: `${name}.job-pause`,
    deed: `paused the job ${name}`,
    async run({ client, by, reason }) {
      await (await recipes.load()).pauseJob(client, name, { by, reason });
      return `${name} is paused.`;
    },
  };
}

function resume({ name, pause: paused }: JobStatus): Action {
  return {
    label: 'Resume',
    title: `Resume the job ${name}`,
    effects: [
      `The job (paused by ${paused?.by}) will run on its schedule again.`,
      'Runs missed during the pause will not be made up.',
    ],
    basis: paused?.at,
    key: `${name}.job-pause`,
    deed: `resumed the job ${name}`,
    async run({ client }) {
      const wasPaused = await (await recipes.load()).resumeJob(client, name);
      return wasPaused ? `${name} was resumed.` : { nothingDone: `${name} was not paused.` };
    },
  };
}

function remove({ name, schedule, lastRun }: JobStatus): Action {
  return {
    label: 'Remove',
    title: `Remove the job ${name}`,
    effects: [
      "This deletes the job's history and clears any pause.",
      'If a program or crontab still runs the job, it will reappear as a new job.',
    ],
    basis: lastRun?.number,
    key: schedule?.kind === 'command' ? `${name}.once/runs` : `${name}.last-run`,
    deed: `removed the job ${name}`,
    async run({ client }) {
      await (await recipes.load()).removeJob(client, name);
      return `${name} was removed.`;
    },
  };
}

export function formatProblem({ detail }: JobProblem): string {
  return `${detail.charAt(0).toUpperCase()}${detail.slice(1).replace(/\.?$/, '.')}`;
}

/**
 * Returns a job's problems. The lazy `recipes` module is already loaded, since it was used to read
 * the job.
 */
export function problemsOf(job: JobStatus, now: number): readonly JobProblem[] {
  return recipes.now?.jobProblems(job, now) ?? [];
}

/** @param sharesName true if both a crontab and a program have a job of this name. */
export function jobConcern(
  job: JobStatus,
  problems: readonly Problem[],
  sharesName: boolean,
): Concern | undefined {
  const own = problems.filter((problem) => 'summary' in problem);
  const [first] = own;
  if (first === undefined) return undefined;
  // Offer no actions for a job started by cron, because removing it would only hide its problem.
  const isCronJob = job.schedule?.kind === 'command';
  const isLocked = isCronJob && first.kind === 'overdue';
  const isShadowed = isCronJob && sharesName;
  return {
    level: first.kind === 'failed' ? 'bad' : 'warn',
    title: `${isShadowed ? 'Crontab job' : 'Job'} ${job.name} ${first.summary}`,
    address: viewAddress(isLocked ? 'locks' : 'jobs', job.name),
    link: isLocked ? 'Show its lock' : 'View history',
    detail: own.map(formatProblem).join(' '),
    since: first.since?.getTime(),
    actions: isCronJob ? [] : jobActions(job),
    ...(isShadowed && !isLocked && { notes: [crontabRecordNote(job)] }),
  };
}

function crontabRecordNote({ name }: JobStatus): ConcernNote {
  const folder = `${name}.once/`;
  const key = `${folder}runs`;
  const address = {
    ...viewAddress('keys'),
    folder: bytesOf(folder),
    key: bytesOf(key),
    internal: true,
  };
  return {
    label: 'Next',
    links: [{ text: key, address }],
    text: "is the crontab's record, which is separate from the Node job of the same name. If cron no longer runs the job, delete this key to clear the problem.",
  };
}
