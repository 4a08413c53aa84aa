import { historySentence } from '../description/format-history.ts';
import type { HistoryEntry, HistoryKind } from '../policy/records/record-types.ts';

/** The JSON body of a webhook request. */
export interface Notification {
  /** Unique to each message, and unchanged when the message is resent. */
  readonly id: string;
  readonly fleet: string;
  readonly kind: HistoryKind;
  /** A human-readable description of the event. Many chat services display the `text` field. */
  readonly text: string;
  /** The time according to the cluster's clock, such as `2026-03-01T12:00:00.000Z`. */
  readonly at: string;
  readonly by: string;
  readonly host?: string | undefined;
  readonly name?: string | undefined;
  readonly group?: string | undefined;
  /** The slot ID. */
  readonly grant?: string | undefined;
  readonly version?: string | undefined;
  readonly reason?: string | undefined;
}

/**
 * Converts a history entry to a webhook notification.
 * @param key the entry's key in the store, which becomes the notification's ID.
 */
export function notificationOf(fleet: string, key: string, entry: HistoryEntry): Notification {
  const { kind, by, host, name, group, grant: slotId, version, reason, at } = entry;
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
    grant: slotId,
    version,
    reason,
  };
}

/** Notification counts since this process started. */
export interface NotificationCounts {
  readonly sent: number;
  /** Failed attempts, including those that are retried. */
  readonly failed: number;
  /** Messages dropped because the receiver rejected them. */
  readonly refused: number;
  /** History entries deleted before they could be sent. */
  readonly lost: number;
}
