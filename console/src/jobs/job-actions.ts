/** What `lockstep jobs run`, `pause` and `resume` do, and when a job needs them. */
import type { JobStatus } from '@lockstep/election';
import { type Action, rechecked } from '../actions/action.ts';
import type { ShownLock } from '../locks/lock-board.ts';
import { clientText, recipes } from '../locks/lock-state.ts';
import type { Concern } from '../overview/concern.ts';
import { viewAddress } from '../page/address.ts';

/** A run that is due for longer than this is late. */
const lateAfterMs = 60_000;

export function jobActions(job: JobStatus): Action[] {
  const actions = [
    ...(job.leader === undefined ? [] : [runNow(job)]),
    job.pause ? resume(job) : pause(job),
  ];
  return rechecked(actions, async (client) =>
    jobActions(await (await recipes.load()).inspectJob(client, job.name)),
  );
}

function runNow({ name, leader, lastRun }: JobStatus): Action {
  return {
    label: 'Run now',
    title: `Run the job ${name} now`,
    effects: [
      `${leader && clientText(leader)} starts one run, unless a run is in progress and does not end within 10 s.`,
      'The schedule does not change, and a pause stays.',
      // Two people may answer the same alarm.
      ...(lastRun?.isRequested
        ? [`The last run, number ${lastRun.number}, was already started by hand.`]
        : []),
    ],
    key: `${name}.run-now/request-0`,
    deed: `started a run of the job ${name}`,
    async run({ client }) {
      const { number } = await (await recipes.load()).runJobNow(client, name);
      return `Run ${number} of ${name} has started.`;
    },
  };
}

function pause({ name }: JobStatus): Action {
  return {
    label: 'Pause',
    title: `Pause the job ${name}`,
    effects: [
      'No scheduled run or retry starts on any replica until you resume the job.',
      'A run in progress continues.',
    ],
    key: `${name}.job-pause`,
    deed: `paused the job ${name}`,
    async run({ client, by }) {
      const { ignoredBy } = await (await recipes.load()).pauseJob(client, name, { by });
      if (ignoredBy.length === 0) return `${name} is paused.`;
      return `${name} is paused, but replicas of version 1.0 ignore that: ${ignoredBy.map(clientText).join(', ')}.`;
    },
  };
}

function resume({ name, pause: paused }: JobStatus): Action {
  return {
    label: 'Resume',
    title: `Resume the job ${name}`,
    effects: [
      `Ends the pause (by ${paused?.by}), so that the job runs on its schedule again.`,
      'The runs of the pause are not made up for.',
    ],
    basis: paused?.at,
    key: `${name}.job-pause`,
    deed: `resumed the job ${name}`,
    async run({ client }) {
      const wasPaused = await (await recipes.load()).resumeJob(client, name);
      return wasPaused ? `${name} is resumed.` : { nothingDone: `${name} was not paused.` };
    },
  };
}

export function isLate({ nextAt, pause: paused, lastRun }: JobStatus, now: number): boolean {
  const dueAt = (lastRun?.retryAt ?? nextAt)?.getTime();
  return paused === undefined && dueAt !== undefined && now - dueAt > lateAfterMs;
}

/** A paused job is no concern, because somebody has seen to it. */
export function jobConcerns({ name, state, earlierError }: ShownLock, now: number): Concern[] {
  const job = state?.job;
  if (job === undefined || job.pause !== undefined) return [];
  const { lastRun, leader, nextAt } = job;
  const concern = (
    level: Concern['level'],
    what: string,
    detail: string,
    since?: Date,
  ): Concern[] => [
    {
      level,
      title: `Job ${name} ${what}`,
      address: viewAddress('jobs', name),
      detail,
      since: since?.getTime(),
      actions: jobActions(job),
    },
  ];
  const noProcess = 'No process runs the job.';
  if (lastRun?.state === 'failed') {
    const detail = `${leader === undefined ? `${noProcess} ` : ''}Run ${lastRun.number}: ${lastRun.error}`;
    return concern('bad', 'has failed', detail, lastRun.endedAt);
  }
  if (earlierError !== undefined)
    return concern('bad', 'has failed', `It runs again. The run before: ${earlierError}`);
  if (isLate(job, now)) {
    const why =
      leader === undefined
        ? noProcess
        : lastRun?.state === 'running'
          ? `Run ${lastRun.number} is still in progress.`
          : `${clientText(leader)} has not started the run.`;
    return concern('warn', 'is late', why, nextAt);
  }
  if (leader === undefined && lastRun?.state !== 'unknown')
    return concern(
      'warn',
      'has no process',
      'Its next run will not start. Start a program that runs the job.',
    );
  // A leader of an earlier version records no end.
  if (lastRun?.state !== 'unknown' || (leader !== undefined && leader.process === undefined))
    return [];
  return concern(
    'warn',
    'may not have finished',
    `The end of run ${lastRun.number} was not recorded.`,
    lastRun.startedAt,
  );
}
