/**
 * The stored form of a {@link JobRecord}. Leaders of different versions rewrite this JSON object,
 * each dropping the fields it doesn't know.
 */
import { type CallOptions, type Client, CompactedError, type KeyValue } from '@lockstep/client';
import { objectIn } from '@lockstep/locks/internal';
import {
  type Attempt,
  type AttemptEnd,
  interrupted,
  type JobRecord,
  lastAttemptOf,
  type PauseProgress,
  type Phase,
  type Progress,
  resultOf,
  stoppedCleanly,
} from './job-record.ts';
import {
  isRun,
  type MissReason,
  missTexts,
  type Result,
  resultsMax,
  unstartedRuns,
  withResult,
} from './job-results.ts';

/** Appended to a job's name to form its record key. */
export const recordSuffix = '.last-run';

type Fields = Readonly<Record<string, unknown>>;

/** Maximum string lengths, which bound a record's size. */
const lengthMax = { host: 100, ofLastRun: 1_000, ofResult: 200 };
/** The latest time that a Date can have. */
const timeMax = 8.64e15;

export function encodeJobRecord(record: JobRecord): string {
  const { progress, phase, pause, unreported, lastMissedAt, results, clusterId } = record;
  const run = lastAttemptOf(record);
  return JSON.stringify({
    // `export` and `import` use these first two fields to tell a record from a setting.
    number: run?.number ?? 0,
    startedAt: progress.kind === 'period' ? progress.startedAt : (run?.startedAt ?? 0),
    lastStartedAt: run?.lastStartedAt,
    ...(progress.kind === 'cron' && { schedule: progress.schedule, scheduledAt: progress.until }),
    ...(progress.kind === 'period' && { everyMs: progress.everyMs, skipped: progress.skipped }),
    ...pauseFields(pause),
    ...phaseFields(phase),
    missed: unreported.length === 0 ? undefined : unreported,
    lastMissedAt,
    clusterId,
    results: results.map(encodeResult),
  });
}

/** Returns the value of a record after a resume. Keeps the fields of other versions. */
export function encodeResumedRecord(kv: KeyValue, since: number, at: number): string {
  return JSON.stringify({ ...objectIn(kv), ...pauseFields({ kind: 'over', since, at }) });
}

function pauseFields(pause: PauseProgress): Fields {
  if (pause.kind === 'none') return {};
  return {
    isPaused: true,
    pausedAt: pause.since,
    resumedAt: pause.kind === 'over' ? pause.at : undefined,
  };
}

function phaseFields(phase: Phase): Fields {
  if (phase.kind === 'new' || phase.kind === 'untracked') return {};
  const { scheduledAt, startedAt, stops } = phase.run;
  const run = { scheduledAt, startedAt, ...attemptFields(phase.run), stops: stops || undefined };
  // The decoder takes a stopped run's token from `runningUnder`.
  if (phase.kind === 'stopped')
    return { runningUnder: phase.token, lastRun: { ...run, wasStopped: true } };
  if (phase.kind === 'running') {
    // `retryAt` tells the next leader to retry the run after a crash.
    const retryAt = phase.hasRetry ? startedAt : undefined;
    return { runningUnder: phase.token, lastRun: { ...run, retryAt } };
  }
  const retryAt = phase.kind === 'retrying' ? phase.retryAt : undefined;
  return { lastRun: { ...run, ...endFields(phase.end, lengthMax.ofLastRun), retryAt } };
}

type AttemptFacts = Pick<Attempt, 'attempt' | 'isRequested' | 'host'>;

function attemptFields({ attempt, isRequested, host }: AttemptFacts): Fields {
  return {
    attempt: attempt === 1 ? undefined : attempt,
    isRequested: isRequested || undefined,
    host: host?.slice(0, lengthMax.host),
  };
}

function endFields(end: AttemptEnd, length: number): Fields {
  if (end.state === 'interrupted') return { wasStopped: end.wasStopped };
  const { endedAt } = end;
  if (end.state === 'succeeded') return { endedAt, wasStopped: end.wasStopped || undefined };
  return { endedAt, error: end.error.slice(0, length), cause: end.cause?.slice(0, length) };
}

/**
 * Encodes a result as an array rather than an object to save space, because every run rewrites all
 * results twice.
 */
function encodeResult(result: Result): readonly unknown[] {
  if (!isRun(result))
    return [result.count, result.scheduledAt, result.lastScheduledAt, result.reason];
  const { hasOverlapped } = result;
  const fields = {
    ...attemptFields(result),
    ...endFields(result, lengthMax.ofResult),
    hasOverlapped,
  };
  return [result.number, result.scheduledAt, result.startedAt, fields];
}

/**
 * Parses the valid parts of a record. A missing or unrecognized value means that the job has never
 * run.
 */
export function jobRecordIn(kv: Pick<KeyValue, 'wireValue'> | undefined): JobRecord {
  const fields = kv === undefined ? {} : objectIn(kv);
  return {
    progress: progressIn(fields),
    phase: phaseIn(fields),
    pause: pauseProgressIn(fields),
    unreported: listIn(fields.missed).flatMap((one) => numberIn(one) ?? []),
    lastMissedAt: numberIn(fields.lastMissedAt),
    results: listIn(fields.results)
      .slice(-resultsMax)
      .flatMap((row) => resultIn(row) ?? []),
    clusterId: textIn(fields.clusterId),
  };
}

/**
 * Like {@link jobRecordIn}. Leaders before version 1.2 store no results, so theirs are gathered
 * from at most `depth` earlier revisions of the record. @throws any error of a read.
 */
export async function readFullJobRecord(
  client: Client,
  kv: KeyValue | undefined,
  depth: number,
  call: CallOptions,
): Promise<JobRecord> {
  const record = jobRecordIn(kv);
  if (record.clusterId !== undefined || record.phase.kind === 'new') return record;
  const records = [record];
  try {
    for (let at = kv; at !== undefined && at.version > 1 && records.length <= depth;) {
      at = await client.get(at.key, { ...call, revision: at.modRevision - 1 });
      records.unshift(jobRecordIn(at));
      if (records[0]?.clusterId !== undefined) break;
    }
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  }
  return { ...record, results: records.reduce(withResultsOf, []) };
}

/** Adds the results that first appear in this revision of the record. */
function withResultsOf(known: readonly Result[], record: JobRecord): readonly Result[] {
  const { phase, pause, unreported, clusterId } = record;
  if (clusterId !== undefined) return record.results;
  let results = known;
  if (phase.kind === 'ended' || phase.kind === 'retrying') {
    const { number, attempt } = phase.run;
    if (!known.some((one) => isRun(one) && one.number === number && one.attempt === attempt))
      results = withResult(results, resultOf(phase.run, phase.end));
  }
  const [first, last] = [unreported.at(0), unreported.at(-1)];
  if (first === undefined || last === undefined) return results;
  if (known.some((one) => !isRun(one) && one.lastScheduledAt >= last)) return results;
  const reason = pause.kind === 'none' ? 'late' : 'paused';
  return withResult(results, unstartedRuns(reason, first, last, unreported.length));
}

function progressIn(fields: Fields): Progress {
  const [schedule, until] = [textIn(fields.schedule), numberIn(fields.scheduledAt)];
  if (schedule !== undefined && until !== undefined) return { kind: 'cron', schedule, until };
  const [everyMs = 0, startedAt] = [numberIn(fields.everyMs), numberIn(fields.startedAt)];
  if (everyMs <= 0 || startedAt === undefined) return { kind: 'none' };
  return { kind: 'period', everyMs, startedAt, skipped: numberIn(fields.skipped) ?? 0 };
}

function pauseProgressIn({ isPaused, pausedAt, resumedAt }: Fields): PauseProgress {
  if (isPaused !== true) return { kind: 'none' };
  const [since = 0, at] = [numberIn(pausedAt), numberIn(resumedAt)];
  return at === undefined ? { kind: 'open', since } : { kind: 'over', since, at };
}

function phaseIn(fields: Fields): Phase {
  const [number = 0, start] = [numberIn(fields.number), numberIn(fields.startedAt)];
  if (number <= 0 || start === undefined) return { kind: 'new' };
  const last = fieldsIn(fields.lastRun);
  const startedAt = numberIn(last.startedAt);
  const run: Attempt = {
    number,
    // Fall back to the record's `scheduledAt`, capped at the start time because later missed runs
    // advance it.
    scheduledAt:
      numberIn(last.scheduledAt) ?? Math.min(numberIn(fields.scheduledAt) ?? start, start),
    startedAt: startedAt ?? start,
    lastStartedAt: numberIn(fields.lastStartedAt),
    stops: numberIn(last.stops) ?? 0,
    ...attemptFactsIn(last),
  };
  const [token, retryAt] = [numberIn(fields.runningUnder), numberIn(last.retryAt)];
  if (token !== undefined && last.wasStopped === true) return { kind: 'stopped', run, token };
  if (token !== undefined) return { kind: 'running', run, token, hasRetry: retryAt !== undefined };
  if (startedAt === undefined) return { kind: 'untracked', run };
  const end = endIn(last);
  return retryAt === undefined
    ? { kind: 'ended', run, end }
    : { kind: 'retrying', run, end, retryAt };
}

function attemptFactsIn({ attempt, isRequested, host }: Fields): AttemptFacts {
  return { attempt: numberIn(attempt) ?? 1, isRequested: isRequested === true, host: textIn(host) };
}

function endIn(fields: Fields): AttemptEnd {
  const [endedAt, error] = [numberIn(fields.endedAt), textIn(fields.error)];
  if (endedAt === undefined) return fields.wasStopped === true ? stoppedCleanly : interrupted;
  if (error !== undefined) return { state: 'failed', endedAt, error, cause: textIn(fields.cause) };
  return { state: 'succeeded', endedAt, wasStopped: fields.wasStopped === true };
}

function resultIn(value: unknown): Result | undefined {
  const row = listIn(value);
  const [number, scheduledAt, time] = row.map(numberIn);
  if (number === undefined || scheduledAt === undefined || time === undefined) return undefined;
  const details = row[3];
  if (typeof details === 'string')
    return unstartedRuns(isMissReason(details) ? details : 'late', scheduledAt, time, number);
  const fields = fieldsIn(details);
  const run = { number, scheduledAt, startedAt: time, ...attemptFactsIn(fields), ...endIn(fields) };
  return fields.hasOverlapped === true ? { ...run, hasOverlapped: true } : run;
}

function isMissReason(text: string): text is MissReason {
  return Object.hasOwn(missTexts, text);
}

/** Returns the value if it is a number in the valid timestamp range, and otherwise undefined. */
export function numberIn(value: unknown): number | undefined {
  return typeof value === 'number' && Math.abs(value) <= timeMax ? value : undefined;
}

function textIn(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

function listIn(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function fieldsIn(value: unknown): Fields {
  return typeof value === 'object' ? { ...value } : {};
}
