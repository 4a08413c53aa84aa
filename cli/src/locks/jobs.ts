import { DeniedError } from '@lockstep/client';
import { type JobPause, type JobRunStatus, type JobStatus, listJobs } from '@lockstep/election';
import { json } from '../output/format.ts';
import { printableText } from '../output/printable.ts';
import { table } from '../output/table.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes } from '../shell/failure.ts';
import { print, warn } from '../shell/io.ts';
import { holderName } from './holder-name.ts';

/** A run that is due for longer than this is shown as late. */
const lateAfterMs = 10_000;

export async function jobs(context: Context, prefix = ''): Promise<number> {
  const { io, output } = context;
  const found = await withClient(context, (client) => listJobs(client, { prefix })).catch(
    (error: unknown) => {
      if (prefix !== '' || !(error instanceof DeniedError)) throw error;
      const hint =
        'all jobs are listed only for users who can read all keys; others add a prefix: lockstep jobs PREFIX';
      throw new DeniedError(error.code, `${error.message}\n  ${hint}`, { cause: error });
    },
  );
  if (output === 'json') await print(io, json(found.map(reply)));
  else if (output === 'table') await print(io, await table(io, head, found.map(row)));
  else await print(io, found.length === 0 ? nothing(prefix) : found.map(sentences).join(''));
  if (found.length === 0 && io.stderr.isTTY === true) warn(io, hintFor(prefix));
  return exitCodes.ok;
}

function nothing(prefix: string): string {
  return prefix === ''
    ? 'there are no jobs\n'
    : `there is no job whose name begins with "${printableText(prefix)}"\n`;
}

function hintFor(prefix: string): string {
  return ['run', 'pause', 'resume'].includes(prefix)
    ? `to ${prefix} a job, add its name`
    : 'only jobs of Node services are listed, not commands that cron starts under a lock';
}

/** Returns the warning for a pause that replicas ignore. */
export function ignoredText({ ignoredBy }: JobPause): string | undefined {
  if (ignoredBy.length === 0) return undefined;
  return `replicas of version 1.0 ignore the pause, and run the job when they lead: ${ignoredBy.map(holderName).join(', ')}`;
}

function reply({ name, nextAt, lastRun, leader, ...others }: JobStatus): object {
  return {
    name,
    nextAt: nextAt ?? null,
    lastRun: lastRun ?? null,
    leader: leader ?? null,
    ...others,
  };
}

const head = ['job', 'next run', 'last run', 'result', 'leader'];

function row(job: JobStatus): string[] {
  const { name, lastRun, leader } = job;
  return [
    printableText(name),
    nextOf(job),
    lastRun?.startedAt.toISOString() ?? 'never',
    lastRun === undefined ? '' : resultOf(lastRun),
    leader === undefined ? 'none' : holderName(leader),
  ];
}

function sentences(job: JobStatus): string {
  const { name, lastRun, leader, lastMissedAt, pause } = job;
  const run =
    lastRun === undefined
      ? 'never'
      : `${lastRun.startedAt.toISOString()}, run ${lastRun.number}, ${resultOf(lastRun)}`;
  const by = leader === undefined ? 'none, so no run starts' : holderName(leader);
  const lines = [
    `next run: ${nextOf(job)}`,
    pause && ignoredText(pause),
    `last run: ${run}`,
    lastMissedAt && `last missed: ${lastMissedAt.toISOString()}`,
    `leader: ${by}`,
  ];
  return `${[printableText(name), ...lines.filter(Boolean)].join('\n  ')}\n`;
}

function nextOf({ nextAt, pause, lastRun }: JobStatus): string {
  if (pause !== undefined) {
    const since = pause.at === undefined ? '' : ` since ${pause.at.toISOString()}`;
    return `paused${pause.by && ` by ${printableText(pause.by)}`}${since}`;
  }
  if (lastRun?.retryAt !== undefined) return `a retry at ${lastRun.retryAt.toISOString()}`;
  if (nextAt === undefined) return 'unknown';
  const isLate = nextAt.getTime() < Date.now() - lateAfterMs;
  return `${isLate ? 'late since ' : ''}${nextAt.toISOString()}`;
}

function resultOf({ state, error, attempt }: JobRunStatus): string {
  const how = `${state === 'unknown' ? 'end unknown' : state}${attempt === undefined ? '' : ` in attempt ${attempt}`}`;
  return error === undefined || state === 'unknown' ? how : `${how}: ${printableText(error)}`;
}
