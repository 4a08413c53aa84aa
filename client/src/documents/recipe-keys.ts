/** The keys in which running programs keep their state. They can lie between settings, and are no part of them. */
import type { WireBytes } from '@lockstep/client/protocol';

/** The records of the default fleet, and those beside them; see `FleetKeys`. */
const ofReboots =
  /^reboot(?:\.(?:history|coordinator|notified|untold))?\/|^reboot\.(?:coordinator\.door|webhook-secret)$/;

/** Returns the name of the job whose record or pause may have this key. */
export function jobOfKey(key: WireBytes): string | undefined {
  return typeof key === 'string'
    ? /^(.+)\.(?:last-run|job-pause|once\/runs)$/s.exec(key)?.[1]
    : undefined;
}

/**
 * Returns true for the last run or the pause of a job, the last start of a command, the limit of a semaphore, and the records of reboots.
 * @param selected the key or the folder that the user has named. A user who names a record, or a folder of the fleet, means it.
 */
export function isProgramRecord(
  key: WireBytes | undefined,
  value: WireBytes | undefined,
  selected = '',
): boolean {
  if (typeof key !== 'string' || key === selected) return false;
  if (ofReboots.test(key)) return !ofReboots.test(selected);
  if (/.\.(?:job-pause|once\/(?:start|runs))$/s.test(key)) return true;
  // Settings may have the next two names, too.
  if (typeof value !== 'string') return false;
  if (key.endsWith('/limit')) return hasFields(value, ['limit', 'declared']);
  return jobOfKey(key) !== undefined && hasFields(value, ['number', 'startedAt']);
}

/** Only a fleet has such keys. They sort before its other keys, and begin with its name. */
const fleetMark = /^(.+)\.(?:history\/\d{15}-[^/]+|coordinator\.door)$/s;
/** What follows the name of a fleet in the keys of its records. */
const afterFleet =
  /^(?:\.(?:history|notified|untold)\/|\.(?:coordinator\.door|webhook-secret)$|\/(?:fleet|guard|store)$|\/(?:groups|hosts|alive|now|pauses|paces|conditions|breakers|failures)\/)/;

/**
 * Returns a function like {@link isProgramRecord} that also knows fleets with other names. It must
 * get the keys in their order.
 */
export function recordFilter(
  selected: string,
): (key: WireBytes | undefined, value: WireBytes | undefined) => boolean {
  const fleets = new Set<string>();
  return (key, value) => {
    if (typeof key !== 'string') return false;
    const fleet = fleetMark.exec(key)?.[1];
    if (fleet?.startsWith(selected)) fleets.add(fleet);
    for (const name of fleets)
      if (key.startsWith(name) && afterFleet.test(key.slice(name.length))) return true;
    return isProgramRecord(key, value, selected);
  };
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
