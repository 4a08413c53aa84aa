import { type Client, compare, op } from '@lockstep/client';
import { type Alert, alertsIn, isAnnounced, longWaitAlerts } from '../policy/alerts/alerts.ts';
import {
  diagnoseGroups,
  fleetProblems,
  type GroupDiagnosis,
} from '../policy/diagnosis/group-and-fleet-problems.ts';
import { problemText } from '../policy/diagnosis/host-problems.ts';
import { routineMsMax } from '../policy/diagnosis/host-view.ts';
import { type Incident, incidentsIn } from '../policy/diagnosis/incidents.ts';
import type { Fleet } from '../policy/fleet/fleet.ts';
import { policyDefaults } from '../policy/records/policy-settings.ts';
import type { HistoryEntry } from '../policy/records/record-types.ts';
import type { Circumstances } from '../policy/rules/decision-inputs.ts';
import { AlertQuota } from './alert-quota.ts';

/** The minimum interval between scans for new alerts. Each one visits all hosts. */
const checkEveryMs = 10_000;
/**
 * How long beyond the soak period a rollout must stay stalled to raise an alert. A recovered host
 * still counts as down during its soak period.
 */
const graceMs = 30_000;

/** Adds a history row for each new alert, so that webhooks send it. */
export class AlertRecorder {
  readonly #client: Client;
  readonly #quota = new AlertQuota();
  #written = new Set<string>();
  #checkedAt = 0;
  /** When this coordinator first saw each rollout stalled, by group and kind of wait reason. */
  #stalledSince: ReadonlyMap<string, number> = new Map();
  /** When this coordinator first saw each host down, by ID. */
  #absentSince: ReadonlyMap<string, number> = new Map();
  /**
   * The groups that have been able to make progress at some point since this coordinator started.
   */
  readonly #hasProgressed = new Set<string>();
  /** When {@link write} must be called again if no record changes. */
  dueAt = Number.POSITIVE_INFINITY;

  constructor(client: Client) {
    this.#client = client;
  }

  /**
   * Adds history rows for new alerts, if a scan is due.
   * @returns the number of rows written.
   */
  async write(fleet: Fleet, what: Circumstances, signal: AbortSignal): Promise<number> {
    const { now } = what;
    this.dueAt = this.#checkedAt + checkEveryMs;
    if (now < this.dueAt && now >= this.#checkedAt) return 0;
    this.#checkedAt = now;
    this.dueAt = Number.POSITIVE_INFINITY;
    const all = diagnoseGroups(fleet, what);
    const ofFleet = fleetProblems(fleet, what);
    const incidents = incidentsIn(fleet, ofFleet, all);
    const alerts = [
      ...alertsIn(ofFleet, all, incidents),
      ...this.#stallAlerts(all, incidents, now),
      ...this.#downHostAlerts(fleet, incidents, now),
      ...all.flatMap((found) => longWaitAlerts(fleet, found, what)),
    ];
    const current = new Map(alerts.map((alert) => [keyOf(fleet, alert), alert]));
    this.#written = new Set([...this.#written].filter((key) => current.has(key)));
    const fresh = [...current].filter(([key]) => !this.#written.has(key));
    let rows = 0;
    for (const { key, alert, covers } of this.#quota.take(fresh, now)) {
      const { since: _, subject: __, ...fields } = alert;
      const entry: HistoryEntry = { ...fields, at: now, by: 'coordinator' };
      const reply = await this.#client.txn(
        { compare: [compare.missing(key)], success: [op.put(key, JSON.stringify(entry))] },
        { signal },
      );
      if (reply.succeeded) rows++;
      for (const covered of covers) this.#written.add(covered);
    }
    return rows;
  }

  /**
   * Returns alerts for hosts that are down without a slot, unless a stalled rollout's alert covers
   * them.
   */
  #downHostAlerts(fleet: Fleet, incidents: readonly Incident[], now: number): Alert[] {
    const alerts: Alert[] = [];
    const absentSince = new Map<string, number>();
    for (const incident of incidents) {
      const [first] = incident.problems;
      if (first.of !== 'host' || (first.kind !== 'absent' && first.kind !== 'red')) continue;
      const { group, host, name } = first;
      const since = this.#absentSince.get(host) ?? now;
      absentSince.set(host, since);
      // Alert without further delay for a host that is out of rotation, because it only becomes an
      // incident after a grace period.
      const isOverdue = first.kind === 'red' && fleet.hosts.get(host)?.record.unfitCause;
      if (incident.kind !== first.kind || (!isOverdue && now - since < routineMsMax)) continue;
      alerts.push({ kind: 'cannot tell', group, host, name, since, reason: problemText(first) });
    }
    this.#absentSince = absentSince;
    return alerts;
  }

  /**
   * Returns alerts for stalled rollouts. Even a stall that doesn't need an operator yet, such as
   * one caused by a restarting agent, is reported if it lasts too long.
   */
  #stallAlerts(
    all: readonly GroupDiagnosis[],
    incidents: readonly Incident[],
    now: number,
  ): Alert[] {
    const announced = new Set(
      incidents
        .filter(isAnnounced)
        .flatMap(({ problems }) => problems)
        .flatMap((one) => (one.of === 'group' ? [JSON.stringify([one.group, one.block])] : [])),
    );
    const alerts: Alert[] = [];
    const stalledSince = new Map<string, number>();
    for (const { group, ofGroup } of all) {
      const standstills = ofGroup.filter(
        ({ kind, block, isRoutine }) =>
          kind === 'stands-still' &&
          !isRoutine &&
          !announced.has(JSON.stringify([group.name, block])),
      );
      if (standstills.length === 0) this.#hasProgressed.add(group.name);
      for (const { host, name, block, why, since: began = 0 } of standstills) {
        const cause = JSON.stringify([group.name, block]);
        const seenAt = this.#stalledSince.get(cause) ?? now;
        stalledSince.set(cause, seenAt);
        const dueAt = seenAt + (group.policy?.soakMs ?? policyDefaults.soakMs) + graceMs;
        if (now < dueAt) {
          this.dueAt = Math.min(this.dueAt, dueAt);
          continue;
        }
        // If the stall predates this coordinator, use the time from the records so that its
        // successor derives the same key.
        const since = this.#hasProgressed.has(group.name) ? seenAt : began;
        const about = { group: group.name, host, name, since, reason: why };
        alerts.push({ kind: 'stands still', subject: cause, ...about });
      }
    }
    this.#stalledSince = stalledSince;
    return alerts;
  }
}

/**
 * Returns an alert's history key. Every coordinator derives the same key, so only one of them adds
 * the row.
 */
function keyOf({ keys }: Fleet, { kind, subject, host, since }: Alert): string {
  const name = encodeURIComponent(JSON.stringify([kind, subject ?? host]));
  return `${keys.history}${String(since).padStart(15, '0')}-${name}`;
}
