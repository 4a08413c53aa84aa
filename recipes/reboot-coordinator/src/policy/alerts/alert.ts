import type { FleetKeys } from '../records/keys.ts';
import type { HistoryEntry } from '../records/record-types.ts';

/** A message that asks an operator to act. */
export interface Alert extends Omit<HistoryEntry, 'at' | 'by' | 'grant'> {
  /** When its cause began. */
  readonly since: number;
  /** Tells it from other alerts of its kind. Defaults to its host. */
  readonly subject?: string | undefined;
}

/** Returns an alert's ID and history key, which every coordinator derives alike. */
export function keyOf(keys: FleetKeys, { kind, subject, host, since }: Alert): string {
  const name = encodeURIComponent(JSON.stringify([kind, subject ?? host]));
  return `${keys.history}${String(since).padStart(15, '0')}-${name}`;
}

export function entryOf({ since: _, subject: __, ...fields }: Alert, at: number): HistoryEntry {
  return { ...fields, at, by: 'coordinator' };
}
