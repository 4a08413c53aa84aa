import type { Fleet } from './fleet.ts';
import { type FleetHost, isQuarantined } from './fleet-host.ts';
import type { HistoryEntry } from './records/records.ts';
import { versionOption } from './records/records.ts';
import { needsPerson } from './steps/unknown-need.ts';

/** A condition that stops hosts until an operator acts. */
export type Alert = Pick<HistoryEntry, 'host' | 'name' | 'group' | 'version' | 'reason'> & {
  readonly kind:
    | 'quarantined'
    | 'version blocked'
    | 'unknown group'
    | 'cannot tell'
    | 'stands still'
    | 'long wait';
  /** When the condition began. Unchanged while it lasts. */
  readonly since: number;
  /** What the alert is about, unless that is its host. */
  readonly subject?: string;
};

/** Returns quarantined hosts, hosts that cannot tell their need, undeclared groups with waiting hosts, and blocked versions. */
export function alertsIn(fleet: Fleet, now: number): Alert[] {
  const alerts: Alert[] = [];
  for (const { name: group, policy, hosts } of fleet.groups.values()) {
    let first: Alert | undefined;
    for (const { record, phase } of hosts.values()) {
      if (phase.kind !== 'waiting') continue;
      const { since } = phase;
      const { id: host, name = host, loop } = record;
      const about = { group, host, name, since };
      if (policy === undefined && since < (first?.since ?? Infinity)) {
        const reason = `lockstep reboot groups set ${group} --limit 1`;
        first = { kind: 'unknown group', subject: group, ...about, reason };
      }
      if (!isQuarantined(record, policy?.bootsMax)) continue;
      const reason = `${loop?.boots} reboots for ${loop?.cause} did not help; lockstep reboot resume --host ${host}`;
      alerts.push({ kind: 'quarantined', ...about, reason });
    }
    if (first !== undefined) alerts.push(first);
    alerts.push(...unknownNeeds(hosts.values(), now));
  }
  for (const version of fleet.blockedVersions) {
    const stop = fleet.versions.stopOf(version, now);
    // The same before and after the stop is recorded.
    const since = stop.failures?.[0]?.at ?? stop.at;
    const reason = `${stop.reason}; lockstep reboot resume ${versionOption(version)}`;
    alerts.push({ kind: 'version blocked', subject: version, version, since, reason });
  }
  return alerts;
}

function unknownNeeds(hosts: Iterable<FleetHost>, now: number): Alert[] {
  const alerts: Alert[] = [];
  for (const { record } of hosts) {
    const { id: host, name = host, group, unknownNeed } = record;
    if (unknownNeed === undefined || !needsPerson(unknownNeed, now)) continue;
    const { since, why: reason } = unknownNeed;
    alerts.push({ kind: 'cannot tell', group, host, name, since, reason });
  }
  return alerts.sort((a, b) => a.since - b.since);
}
