import type { Client } from '@lockstep/client';
import type { JobPause, JobRunStatus, JobStatus } from '@lockstep/election';
import { holderName } from '../locks/holder-name.ts';
import {
  type Answer,
  type Context,
  printableText,
  UsageError,
  verb,
  warn,
  withClient,
} from '../shell/index.ts';

/** A run that is due for longer than this is shown as late. */
const lateAfterMs = 10_000;

// No group, because "run" alone is a prefix, as in version 1.0.
export const jobs = verb({
  usage: 'jobs [prefix] [name]',
  shownUsage: '[options] [prefix | run NAME | pause NAME | resume NAME]',
  summary: 'print, run, pause and resume the scheduled jobs',
  description:
    'Prints the scheduled jobs of Node services (PeriodicJob): the next run, the last run ' +
    'with its result, and the leader, which runs the job. With PREFIX, only jobs whose names ' +
    'begin with it.',
  help: `
  jobs run NAME     asks the leader for one run, also during a pause, and ends when it has started
  jobs pause NAME   lets no scheduled run start on any replica; a run in progress continues
  jobs resume NAME  ends the pause; the runs of the pause are not made up for`,
  examples: `
lockstep jobs
lockstep jobs mail/ --output table`,
  parse({ prefix = '', name }) {
    return { prefix, order: name === undefined ? undefined : { name, give: orderOf(prefix) } };
  },
  table: { except: ({ prefix, order }, name) => order && `"${name} ${prefix}"` },
  async run(context, { prefix, order }) {
    if (order === undefined) return list(context, prefix);
    const { name, give } = order;
    const { line, facts } = await withClient(context, (client) => give(client, name, context));
    return { json: { name, ...facts }, text: `${printableText(name)}: ${line}\n` };
  },
});

interface Outcome {
  readonly line: string;
  readonly facts: object;
}

type Order = (client: Client, name: string, context: Context) => Promise<Outcome>;

const orders: Readonly<Record<string, Order>> = {
  async run(client, name) {
    const { DeadlineError } = await import('@lockstep/client');
    const { inspectJob, runJobNow } = await import('@lockstep/election');
    if (!exists(await inspectJob(client, name)))
      throw new UsageError(`there is no job ${JSON.stringify(name)}`);
    const run = await runJobNow(client, name).catch((error: unknown) => {
      // The store has answered, so the advice for its timeouts would mislead.
      throw error instanceof DeadlineError && client.isConnected
        ? new UsageError(error.message)
        : error;
    });
    return { line: `run ${run.number} has started`, facts: run };
  },
  async pause(client, name, { io }) {
    const { pauseJob } = await import('@lockstep/election');
    const pause = await pauseJob(client, name);
    const ignored = ignoredText(pause);
    if (ignored !== undefined) warn(io, ignored);
    return { line: 'paused', facts: { pause } };
  },
  async resume(client, name) {
    const { resumeJob } = await import('@lockstep/election');
    const wasPaused = await resumeJob(client, name);
    return { line: wasPaused ? 'resumed' : 'was not paused', facts: { wasPaused } };
  },
};

function orderOf(word: string): Order {
  const order = Object.hasOwn(orders, word) ? orders[word] : undefined;
  if (order !== undefined) return order;
  throw new UsageError(
    `"${printableText(word)}" is not run, pause or resume; to list jobs, give one prefix`,
  );
}

async function list(context: Context, prefix: string): Promise<Answer> {
  const found = await withClient(context, (client) => readableJobs(client, prefix));
  return {
    json: found.map(reply),
    text: () => (found.length === 0 ? nothing(prefix) : found.map(sentences).join('')),
    table: () => ({ head, rows: found.map(row) }),
    warnings: found.length === 0 && context.io.stderr.isTTY === true ? [hintFor(prefix)] : [],
  };
}

/** The user of a job may read its keys, but not all keys that begin with its name. Such a user gets this one job. */
async function readableJobs(client: Client, prefix: string): Promise<readonly JobStatus[]> {
  const { DeniedError } = await import('@lockstep/client');
  const { inspectJob, listJobs } = await import('@lockstep/election');
  try {
    return await listJobs(client, { prefix });
  } catch (error) {
    if (!(error instanceof DeniedError)) throw error;
    const job = prefix === '' ? undefined : await inspectJob(client, prefix).catch(() => undefined);
    if (job !== undefined && exists(job)) return [job];
    const hint =
      'give the whole name of a job, or a prefix whose keys you may read, such as: lockstep jobs mail/';
    throw new DeniedError(error.code, `${error.message}\n  ${hint}`, { cause: error });
  }
}

function exists({ leader, lastRun, nextAt }: JobStatus): boolean {
  return (leader ?? lastRun ?? nextAt) !== undefined;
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
function ignoredText({ ignoredBy }: JobPause): string | undefined {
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
