import { historySentence } from '../../description/history.ts';
import type { HistoryEntry, HistoryKind } from '../../policy/records/records.ts';

/** The default value of `NotifierOptions.kinds`. */
export const notifiedKinds: readonly HistoryKind[] = [
  'granted',
  'done',
  'given back',
  'failed',
  'overdue',
  'breaker open',
  'released',
  'unknown group',
  'id in use twice',
  'unplanned reboot',
  'quarantined',
  'version blocked',
  'stands still',
  'cannot tell',
  'long wait',
];

/** The JSON body of a request to a webhook. */
export interface Notification {
  /** Unique per message, and unchanged when the message is sent again. */
  readonly id: string;
  readonly fleet: string;
  readonly kind: HistoryKind;
  /** A sentence that describes the event. Many chat services display the field `text`. */
  readonly text: string;
  /** The time by the clock of the store's members: `2026-03-01T12:00:00.000Z`. */
  readonly at: string;
  readonly by: string;
  readonly host?: string | undefined;
  readonly name?: string | undefined;
  readonly group?: string | undefined;
  /** The id of the slot. */
  readonly grant?: string | undefined;
  readonly version?: string | undefined;
  readonly reason?: string | undefined;
}

/** @param key the key of the history row, which becomes the id of the notification. */
export function notificationOf(fleet: string, key: string, entry: HistoryEntry): Notification {
  const { kind, by, host, name, group, grant, version, reason, at } = entry;
  return {
    id: key,
    fleet,
    kind,
    text: historySentence(entry),
    at: new Date(at).toISOString(),
    by,
    host,
    name,
    group,
    grant,
    version,
    reason,
  };
}
