import type { Alert } from '../policy/alerts/alerts.ts';

const rowsMax = 10;
const periodMs = 3_600_000;

export interface AlertRow {
  readonly key: string;
  readonly alert: Alert;
  /** The keys of the alerts that this row reports. */
  readonly covers: readonly string[];
}

/**
 * Limits each group to ten history rows of each alert kind per hour, because a network or
 * repository outage raises an alert for every host. The tenth row includes a count of the remaining
 * alerts, and later ones wait for the next hour.
 */
export class AlertQuota {
  readonly #used = new Map<string, { readonly since: number; readonly rows: number }>();

  /** Yields as many history rows for these unrecorded alerts as the quota allows. */
  *take(alerts: readonly (readonly [key: string, Alert])[], now: number): Generator<AlertRow> {
    for (const [topic, { since }] of this.#used)
      if (now >= since + periodMs) this.#used.delete(topic);
    for (const [at, [key, alert]] of alerts.entries()) {
      const topic = topicOf(alert);
      const { since = now, rows = 0 } = this.#used.get(topic) ?? {};
      if (rows === rowsMax) continue;
      const left = rows + 1 < rowsMax ? [] : alerts.slice(at + 1);
      const others = left.filter(([, one]) => topicOf(one) === topic).map(([other]) => other);
      const reason = `${alert.reason}${others.length === 0 ? '' : ` (and ${others.length} more like this)`}`;
      yield { key, alert: { ...alert, reason }, covers: [key, ...others] };
      this.#used.set(topic, { since, rows: rows + 1 });
    }
  }
}

function topicOf({ kind, group = '' }: Alert): string {
  return `${kind}/${group}`;
}
