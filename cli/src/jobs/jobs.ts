import type { Client } from '@lockstep/client';
import type { JobStatus } from '@lockstep/election';
import {
  type Answer,
  type Context,
  defineCommand,
  printableText,
  UsageError,
  withClient,
} from '../framework/index.ts';

// A single command rather than a group, because `jobs run` without a name must still list the jobs
// with the prefix "run", as in version 1.0.
export const jobs = defineCommand({
  usage: 'jobs [prefix] [name]',
  shownUsage: '[options] [prefix | run NAME | pause NAME | resume NAME | remove NAME]',
  summary: 'list, check, run, pause and remove scheduled jobs',
  place: 'first',
  description:
    'Lists scheduled jobs, both from Node services (PeriodicJob) and from cron (lock ' +
    '--once-within). For each job, shows the next run, the last run and its result, and the ' +
    'leader that runs it. PREFIX limits the list to jobs whose names start with it. If PREFIX is ' +
    "a job's full name, its schedule and last 20 results are shown too.",
  options: {
    '--check':
      'print only jobs that need attention; exit with 5 if there are any, or if no jobs are found',
  },
  help: `
  jobs run NAME     trigger one run on the leader, even if paused, and wait for it to start
  jobs pause NAME   stop scheduling runs on all replicas; a run in progress continues
  jobs resume NAME  resume scheduling; runs skipped during the pause are not made up
  jobs remove NAME  delete the history and pause state of a job that no program runs anymore`,
  examples: `
lockstep jobs
lockstep jobs mail/ --output table`,
  parse({ prefix = '', name, check = false }) {
    if (check && name !== undefined) throw new UsageError('--check takes at most one prefix');
    return {
      prefix,
      check,
      action: name === undefined ? undefined : { name, perform: jobActionOf(prefix) },
    };
  },
  table: { except: ({ prefix, action }, name) => action && `"${name} ${prefix}"` },
  async run(context, { prefix, check, action }) {
    if (action === undefined) return list(context, prefix, check);
    const { name, perform } = action;
    const { line, facts } = await withClient(context, async (client) => {
      if (prefix !== 'remove') await refuseCronJob(client, name, prefix);
      return perform(client, name, context);
    });
    return { json: { name, ...facts }, text: `${printableText(name)}: ${line}\n` };
  },
});

interface ActionResult {
  readonly line: string;
  readonly facts: object;
}

type JobAction = (client: Client, name: string, context: Context) => Promise<ActionResult>;

const jobActions: Readonly<Record<string, JobAction>> = {
  async run(client, name) {
    const { DeadlineError } = await import('@lockstep/client');
    const { inspectJob, runJobNow } = await import('@lockstep/election');
    const { jobExists } = await import('@lockstep/election/internal');
    if (!jobExists(await inspectJob(client, name)))
      throw new UsageError(`there is no job ${JSON.stringify(name)}`);
    const run = await runJobNow(client, name).catch((error: unknown) => {
      // If the store is reachable, report a timeout without the usual advice to check the cluster,
      // which would mislead.
      throw error instanceof DeadlineError && client.isConnected
        ? new UsageError(error.message)
        : error;
    });
    return { line: `run ${run.number} started`, facts: run };
  },
  async pause(client, name) {
    const { pauseJob } = await import('@lockstep/election');
    const pause = await pauseJob(client, name);
    return { line: 'paused', facts: { pause } };
  },
  async resume(client, name) {
    const { resumeJob } = await import('@lockstep/election');
    const wasPaused = await resumeJob(client, name);
    return { line: wasPaused ? 'resumed' : 'was not paused', facts: { wasPaused } };
  },
  async remove(client, name) {
    const { removeJob } = await import('@lockstep/election');
    const { jobsNamed } = await import('@lockstep/election/internal');
    const [, command] = await jobsNamed(client, name);
    await removeJob(client, name);
    return {
      line: command ? 'removed the Node job; the cron job with the same name was kept' : 'removed',
      facts: {},
    };
  },
};

async function refuseCronJob(client: Client, name: string, action: string): Promise<void> {
  const { inspectJob } = await import('@lockstep/election');
  const { jobsNamed } = await import('@lockstep/election/internal');
  const job =
    action === 'resume' ? (await jobsNamed(client, name))[0] : await inspectJob(client, name);
  if (job.schedule?.kind !== 'command') return;
  throw new UsageError(
    `${JSON.stringify(name)} is started by cron, so it can only be run or paused on its own hosts`,
  );
}

function jobActionOf(word: string): JobAction {
  const action = Object.hasOwn(jobActions, word) ? jobActions[word] : undefined;
  if (action !== undefined) return action;
  throw new UsageError(
    `unknown action "${printableText(word)}": expected run, pause, resume or remove; to list jobs, pass a single prefix`,
  );
}

async function list(context: Context, prefix: string, check: boolean): Promise<Answer> {
  const found = await withClient(context, (client) => readableJobs(client, prefix));
  const { formatJobCheck, formatJobList } = await import('./format-job-status.ts');
  if (check) return formatJobCheck(found, prefix);
  const isUnmatched = found.length === 0 && prefix !== '';
  const hint = Object.hasOwn(jobActions, prefix)
    ? `to ${prefix} a job, specify its name`
    : 'to list all jobs, run: lockstep jobs';
  return {
    ...formatJobList(found, prefix),
    warnings:
      isUnmatched && (context.io.stderr.isTTY === true || /^(list|ls)$/.test(prefix)) ? [hint] : [],
  };
}

/**
 * Lists the jobs under a prefix. If that is denied, falls back to the job with exactly this name,
 * because a user may have access to a job's keys but not to the whole prefix.
 */
async function readableJobs(client: Client, prefix: string): Promise<readonly JobStatus[]> {
  const { DeniedError } = await import('@lockstep/client');
  const { listJobs } = await import('@lockstep/election');
  const { jobExists, jobsNamed } = await import('@lockstep/election/internal');
  try {
    return await listJobs(client, { prefix });
  } catch (error) {
    if (!(error instanceof DeniedError)) throw error;
    const named = prefix === '' ? [] : await jobsNamed(client, prefix).catch(() => []);
    if (named.some(jobExists)) return named;
    const hint =
      "specify a job's full name, or a prefix that you have permission to read, for example: lockstep jobs mail/";
    throw new DeniedError(error.code, `${error.message}\n  ${hint}`, { cause: error });
  }
}
