import type { JobResult, JobRunStatus, JobSchedule, JobStatus } from '@lockstep/election';
import {
  claimText,
  isRun,
  type JobProblem,
  jobProblems,
  remarkOn,
  subjectOf,
} from '@lockstep/election/internal';
import { type Answer, exitCodes, printableText } from '../framework/index.ts';
import { holderName } from '../locks/holder-name.ts';

/** A run that is due for longer than this is shown as late. */
const lateAfterMs = 10_000;

/**
 * Formats the job list. A job whose name equals the prefix is shown with its schedule and history.
 */
export function formatJobList(jobs: readonly JobStatus[], prefix: string): Answer {
  const named = jobs.filter(({ name }) => name === prefix);
  const linesOf = (job: JobStatus): string[] => [
    printableText(job.name),
    ...[...jobLines(job), ...(named.includes(job) ? details(job) : [])].map((line) => `  ${line}`),
  ];
  return {
    json: jobs.map(jobToJson),
    text: () => (jobs.length === 0 ? [noJobsText(prefix)] : jobs.flatMap(linesOf)),
    table: () => [
      { head, rows: jobs.map(row) },
      ...jobs.flatMap((job) => remainingProblems(job).map((problem) => problemLine(job, problem))),
      ...named.flatMap(({ schedule, history }) => [
        scheduleLine(schedule),
        ...(history ? [{ head: historyHead, rows: history.map(historyRow) }] : []),
      ]),
    ],
  };
}

/**
 * Formats `jobs --check`, which lists the jobs that need attention. Finding no jobs also fails the
 * check, because nothing shows that the work is being done.
 */
export function formatJobCheck(jobs: readonly JobStatus[], prefix: string): Answer {
  const troubled = jobs.filter((job) => jobProblems(job).length > 0);
  const lines = troubled.flatMap((job) => jobProblems(job).map((one) => problemLine(job, one)));
  if (jobs.length === 0) lines.push(noJobsText(prefix));
  const paused = jobs.filter(({ pause }) => pause !== undefined).length;
  const fine = `no jobs need attention (${jobs.length} checked, ${paused} paused)`;
  return {
    json: troubled.map(jobToJson),
    text: lines.length === 0 ? [fine] : lines,
    exitCode: lines.length === 0 ? exitCodes.ok : exitCodes.different,
  };
}

function noJobsText(prefix: string): string {
  return prefix === ''
    ? 'no jobs found'
    : `no jobs found with the prefix "${printableText(prefix)}"`;
}

function problemLine({ name }: JobStatus, { summary, detail }: JobProblem): string {
  return printableText(`${name} ${summary}: ${detail}`);
}

/**
 * Returns the problems that aren't already evident from the next run, last run and leader fields.
 */
function remainingProblems(job: JobStatus): readonly JobProblem[] {
  const shownKinds = ['late', 'no-process', job.lastRun?.state];
  return jobProblems(job).filter(({ kind }) => !shownKinds.includes(kind));
}

function jobToJson(job: JobStatus): object {
  const { name, nextAt, lastRun, leader, ...others } = job;
  return {
    name,
    nextAt: nextAt ?? null,
    lastRun: lastRun ?? null,
    leader: leader ?? null,
    ...others,
    problems: jobProblems(job),
  };
}

const head = ['job', 'next run', 'last run', 'result', 'leader'];

function row(job: JobStatus): string[] {
  const { name, lastRun, blockedBy } = job;
  return [
    printableText(name),
    nextRunText(job),
    lastRun?.startedAt.toISOString() ?? 'never',
    lastRun === undefined ? '' : resultOf(lastRun),
    `${leaderOf(job) ?? 'none'}${blockedBy ? ` (blocked by ${printableText(blockedBy)})` : ''}`,
  ];
}

function leaderOf({ leader, schedule }: JobStatus): string | undefined {
  return schedule?.kind === 'command'
    ? 'whichever host acquires the lock first'
    : leader && holderName(leader);
}

function jobLines(job: JobStatus): string[] {
  const { lastRun, lastMissedAt, blockedBy } = job;
  const run =
    lastRun === undefined
      ? 'never'
      : `${lastRun.startedAt.toISOString()}, run ${lastRun.number}, ${resultOf(lastRun)}`;
  const lines = [
    `next run: ${nextRunText(job)}`,
    `last run: ${run}`,
    lastMissedAt && `last missed: ${lastMissedAt.toISOString()}`,
    `leader: ${leaderOf(job) ?? 'none, so no runs will start'}`,
    blockedBy && `blocked: ${printableText(claimText(blockedBy))}`,
    ...remainingProblems(job).map((problem) => `needs attention: ${problemLine(job, problem)}`),
  ];
  return lines.filter((line) => line !== undefined);
}

function nextRunText({ nextAt, pause, lastRun, schedule }: JobStatus): string {
  if (pause !== undefined) {
    const since = pause.at === undefined ? '' : ` since ${pause.at.toISOString()}`;
    const reason = pause.reason === undefined ? '' : `: ${printableText(pause.reason)}`;
    return `paused${pause.by && ` by ${printableText(pause.by)}`}${since}${reason}`;
  }
  if (lastRun?.retryAt !== undefined) return `retry at ${lastRun.retryAt.toISOString()}`;
  if (nextAt === undefined) return schedule?.kind === 'command' ? 'when cron starts it' : 'unknown';
  const isLate = nextAt.getTime() < Date.now() - lateAfterMs;
  return `${isLate ? 'overdue since ' : ''}${nextAt.toISOString()}`;
}

function resultOf({ state, error, attempt, wasStopped }: JobRunStatus): string {
  const unknownText = wasStopped ? 'interrupted' : 'outcome unknown';
  const how = `${state === 'unknown' ? unknownText : state}${attempt === undefined ? '' : ` on attempt ${attempt}`}`;
  return error === undefined || state === 'unknown' ? how : `${how}: ${printableText(error)}`;
}

function details({ schedule, history = [] }: JobStatus): string[] {
  const lines = history.map((result) => {
    const [time, state, subject, times, host, remark] = historyRow(result);
    const facts = [subject, host && `on ${host}`, times].filter(Boolean).join(', ');
    return `  ${time}  ${state.padEnd('interrupted'.length)}  ${facts}${remark && `: ${remark}`}`;
  });
  return [scheduleLine(schedule), `history:${lines.length === 0 ? ' none' : ''}`, ...lines];
}

function scheduleLine(schedule: JobSchedule | undefined): string {
  switch (schedule?.kind) {
    case 'cron':
      return printableText(`schedule: ${schedule.cron} (${schedule.timeZone})`);
    case 'period':
      return `schedule: every ${schedule.everyMs / 1_000} s`;
    case 'command':
      return 'schedule: set by the crontab or timer that starts the command';
    case undefined:
      return 'schedule: unknown';
  }
}

const historyHead = ['scheduled for', 'result', 'run', 'times', 'host', 'remark'];

function historyRow(result: JobResult): [string, string, string, string, string, string] {
  return [
    result.scheduledAt.toISOString(),
    result.state,
    subjectOf(result),
    timesOf(result),
    printableText((isRun(result) && result.host) || ''),
    printableText(remarkOn(result)),
  ];
}

function timesOf(result: JobResult): string {
  if (!isRun(result))
    return result.count === 1 ? '' : `until ${result.lastScheduledAt.toISOString()}`;
  const { scheduledAt, startedAt } = result;
  const lateMs = startedAt.getTime() - scheduledAt.getTime();
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
  return [
    lateMs >= 1_000 && `started ${seconds(lateMs)} late`,
    'endedAt' in result && `took ${seconds(result.endedAt.getTime() - startedAt.getTime())}`,
  ]
    .filter(Boolean)
    .join(', ');
}
