/**
 * The keys where running programs store their state. They can be mixed in with settings but are not
 * settings themselves.
 */
import { isRecipeRecord, jobOfKey } from '@lockstep/client/internal';
import type { WireBytes } from '@lockstep/client/protocol';

/** The default fleet's records and their sibling keys; see `FleetKeys`. */
const defaultFleetKeys =
  /^reboot(?:\.(?:history|coordinator|notified|untold))?\/|^reboot\.(?:coordinator\.door|webhook-secret)$/;

/**
 * Returns true for a job's last run or pause, a command's last start, a semaphore's limit, and
 * reboot records.
 * @param selected the key or folder that the user specified. Explicitly selected records and fleet
 * folders are not filtered out.
 */
export function isProgramRecord(
  key: WireBytes | undefined,
  value: WireBytes | undefined,
  selected = '',
): boolean {
  if (typeof key !== 'string' || key === selected) return false;
  if (defaultFleetKeys.test(key)) return !defaultFleetKeys.test(selected);
  return isRecipeRecord(key, value);
}

/** Returns whether {@link isProgramRecord} can depend on this key's value. */
export function isRecordByValue(key: string): boolean {
  return key.endsWith('/limit') || jobOfKey(key) !== undefined;
}

/**
 * Matches keys that only a fleet has, and captures the fleet's name. They sort before its other
 * keys.
 */
const fleetOnlyKey = /^(.+)\.(?:history\/\d{15}-[^/]+|coordinator\.door)$/s;
/** The part of a record's key after the fleet name. */
const fleetKeySuffix =
  /^(?:\.(?:history|notified|untold)\/|\.(?:coordinator\.door|webhook-secret)$|\/(?:fleet|guard|store)$|\/(?:groups|hosts|alive|now|pauses|paces|conditions|breakers|failures)\/)/;

/**
 * Returns a predicate like {@link isProgramRecord} that also recognizes fleets with custom names.
 * Call it in key order.
 */
export function recordFilter(
  selected: string,
): (key: WireBytes | undefined, value: WireBytes | undefined) => boolean {
  const fleets = new Set<string>();
  return (key, value) => {
    if (typeof key !== 'string') return false;
    const fleet = fleetOnlyKey.exec(key)?.[1];
    if (fleet?.startsWith(selected)) fleets.add(fleet);
    for (const name of fleets)
      if (key.startsWith(name) && fleetKeySuffix.test(key.slice(name.length))) return true;
    return isProgramRecord(key, value, selected);
  };
}
