/** Recognizes the records that jobs and semaphores keep among an application's keys. */
import type { WireBytes } from '../../protocol/index.ts';

/** Returns the job's name if this could be a job's record or pause key. */
export function jobOfKey(key: WireBytes): string | undefined {
  return typeof key === 'string'
    ? /^(.+)\.(?:last-run|job-pause|once\/runs)$/s.exec(key)?.[1]
    : undefined;
}

/**
 * Returns true for a job's last run or pause, a command's last start, and a semaphore's limit.
 * Without its value, a limit or a last run isn't recognized.
 */
export function isRecipeRecord(key: string, value: WireBytes | undefined): boolean {
  if (!/\.(?:job-pause|last-run|once\/(?:start|runs))$|\/limit$/.test(key)) return false;
  if (/.\.(?:job-pause|once\/(?:start|runs))$/s.test(key)) return true;
  // Ordinary settings could also end in `/limit` or `.last-run`, so check the value too.
  if (typeof value !== 'string') return false;
  if (key.endsWith('/limit')) return hasFields(value, ['limit', 'declared']);
  return jobOfKey(key) !== undefined && hasFields(value, ['number', 'startedAt']);
}

/** Returns whether a text is a JSON object with these fields. */
function hasFields(text: string, names: readonly string[]): boolean {
  try {
    const value: object = Object(JSON.parse(text));
    return names.every((name) => name in value);
  } catch {
    return false;
  }
}
