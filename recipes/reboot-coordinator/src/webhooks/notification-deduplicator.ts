import { historyTraitsOf } from '../policy/alerts/history-kinds.ts';
import type { HistoryEntry } from '../policy/records/record-types.ts';

const repeatAfterMs = 24 * 3_600_000;
const entriesMax = 20_000;

/**
 * Detects history rows that repeat one from the last 24 hours, such as those of a host whose drain
 * always fails.
 */
export class Deduplicator {
  readonly #sent = new Map<string, HistoryEntry>();

  isRepeated(entry: HistoryEntry): boolean {
    const last = this.#sent.get(keyOf(entry));
    return last !== undefined && entry.at - last.at < repeatAfterMs;
  }

  /** Records a row that has been sent. */
  add(entry: HistoryEntry): void {
    if (historyTraitsOf(entry.kind).resolves) return this.resetAfter(entry);
    if (this.#sent.size >= entriesMax) this.#sent.clear();
    this.#sent.set(keyOf(entry), entry);
  }

  /**
   * Resets deduplication for hosts whose only remaining problem is a hold, except for its message.
   * @param holds the reason of each such host's hold.
   */
  resetBeside(holds: ReadonlyMap<string | undefined, string>): void {
    for (const [name, { host, reason = '' }] of this.#sent) {
      const hold = holds.get(host);
      if (hold !== undefined && !reason.startsWith(hold)) this.#sent.delete(name);
    }
  }

  /** A row that ends a reboot or a problem resets deduplication for its host, group or fleet. */
  resetAfter({ kind, host, group }: HistoryEntry): void {
    if (!historyTraitsOf(kind).resolves) return;
    for (const [name, sent] of this.#sent) {
      const isOther =
        host === undefined ? group !== undefined && sent.group !== group : sent.host !== host;
      if (!isOther) this.#sent.delete(name);
    }
  }
}

function keyOf({ kind, host, group, version, reason }: HistoryEntry): string {
  // Ignore numbers in drain errors, which often contain a timestamp or a process ID.
  const cause = kind === 'given back' ? reason?.replace(/\b\d+\b/g, '') : reason;
  return JSON.stringify([kind, host, group, version, cause]);
}
