/**
 * Tells a service that restarts by design, such as a worker with a time limit, from one that
 * crashes.
 */
import { type QueryContext, querySystemd, type Unit } from './systemd.ts';

/** How long a run must last to count. Otherwise a crash loop would pass. */
export const settleMs = 15_000;

/** The properties that {@link isPlannedRestart} reads. */
export const restartProperties = [
  'Id',
  'ActiveState',
  'SubState',
  'Result',
  'Restart',
  'NRestarts',
  'Job',
  'RuntimeMaxUSec',
  'ExecMainStartTimestampMonotonic',
  'ActiveEnterTimestampMonotonic',
  'ActiveExitTimestampMonotonic',
];

/** From systemd's message catalog. */
const messageIds = {
  started: '39f53479d3a045ac8e11786248231fbf',
  succeeded: '7ad2d189f7e94e70a38c781354912448',
  failed: 'd9b373ed55a64feb8242e02dbe79a49c',
};
/** systemd logs the end of a run just before it records the unit's new state. */
const logLeadMs = 1_000;

interface Run {
  readonly result: string | undefined;
  readonly ms: number;
}

type JournalEntry = Readonly<Record<string, string | undefined>>;

/**
 * Returns whether systemd is restarting the service, or last restarted it, after a complete run.
 */
export async function isPlannedRestart(unit: Unit, context: QueryContext): Promise<boolean> {
  const run = await lastRun(unit, context);
  if (run === undefined) return false;
  const hasTimeLimit = (unit.RuntimeMaxUSec ?? 'infinity') !== 'infinity';
  const isComplete = run.result === 'success' || (run.result === 'timeout' && hasTimeLimit);
  return isComplete && run.ms >= settleMs;
}

async function lastRun(unit: Unit, context: QueryContext): Promise<Run | undefined> {
  const { ActiveState: state, SubState: step = '', Restart: restart } = unit;
  // A service that an operator is stopping has a job.
  const willRestart = !unit.Job && (restart === 'always' || restart === 'on-success');
  if (step.startsWith('auto-restart') || (state === 'deactivating' && willRestart))
    return runInProperties(unit);
  const hasStarted = state === 'activating' || state === 'reloading' || step === 'running';
  return hasStarted && Number(unit.NRestarts) > 0 ? runInJournal(unit, context) : undefined;
}

function runInProperties(unit: Unit): Run | undefined {
  const spawnedAt = msOf(unit.ExecMainStartTimestampMonotonic);
  const activeAt = msOf(unit.ActiveEnterTimestampMonotonic);
  // After a failed start, the active period is that of an earlier run.
  if (spawnedAt === 0 || spawnedAt > activeAt) return undefined;
  return { result: unit.Result, ms: msOf(unit.ActiveExitTimestampMonotonic) - activeAt };
}

/** systemd resets a service's result when it starts the next run, by default within 100 ms. */
async function runInJournal(unit: Unit, context: QueryContext): Promise<Run | undefined> {
  const entries = await lastEntries(unit, context);
  if (entries.at(-1)?.MESSAGE_ID === messageIds.started) entries.pop();
  const [end, start] = entries.reverse();
  if (end === undefined || (start !== undefined && start.MESSAGE_ID !== messageIds.started))
    return undefined;
  const endedAt = msOf(end.__MONOTONIC_TIMESTAMP);
  if (endedAt < msOf(unit.ActiveExitTimestampMonotonic) - logLeadMs) return undefined;
  return {
    result: end.MESSAGE_ID === messageIds.succeeded ? 'success' : end.UNIT_RESULT,
    // The start of a long run may have been rotated out of the journal.
    ms: endedAt - msOf(start?.__MONOTONIC_TIMESTAMP),
  };
}

/** Returns no entries if the journal is unreadable. */
async function lastEntries({ Id }: Unit, context: QueryContext): Promise<JournalEntry[]> {
  const options = ['--boot', '--quiet', '--output=json', '--lines=3'];
  const ids = Object.values(messageIds).map((id) => `MESSAGE_ID=${id}`);
  const words = ['journalctl', ...options, '_PID=1', `UNIT=${Id}`, ...ids];
  const read = await querySystemd(words, context);
  if ('fault' in read) return [];
  try {
    return (read.value.match(/^\{.*/gm) ?? []).map((line) => JSON.parse(line));
  } catch {
    return [];
  }
}

function msOf(microseconds = '0'): number {
  return Number(microseconds) / 1_000;
}
