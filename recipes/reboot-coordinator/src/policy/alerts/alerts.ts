/**
 * Selects the problems that webhooks are notified of immediately, and formats them as history rows.
 */

import type { FleetProblem, GroupDiagnosis } from '../diagnosis/group-and-fleet-problems.ts';
import { doubtKinds, firstOf, problemText } from '../diagnosis/host-problems.ts';
import type { Incident } from '../diagnosis/incidents.ts';
import type { Fleet } from '../fleet/fleet.ts';
import { type FleetHost, nameOf } from '../fleet/fleet-host.ts';
import { failureOf, stateOf } from '../records/host-phases.ts';
import { policyDefaults } from '../records/policy-settings.ts';
import type { HistoryEntry } from '../records/record-types.ts';
import { explainWaits } from '../rules/decide-grants.ts';
import type { Circumstances } from '../rules/decision-inputs.ts';

/** A condition that holds up hosts until an operator intervenes. */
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
  /** What the alert is about, such as a group or a version. Defaults to its host. */
  readonly subject?: string;
};

function aboutHost(host: FleetHost): Pick<Alert, 'group' | 'host' | 'name'> {
  return { group: host.record.group, host: host.record.id, name: nameOf(host) };
}

export function alertsIn(
  ofFleet: readonly FleetProblem[],
  all: readonly GroupDiagnosis[],
  incidents: readonly Incident[],
): Alert[] {
  return [
    ...all.flatMap((found) => [...quarantineAlerts(found), ...undeclaredAlerts(found)]),
    ...patchIssueAlerts(incidents),
    ...blockedVersionAlerts(ofFleet),
  ];
}

/**
 * The incident kinds that have their own history entries, and therefore their own notifications.
 */
const announcedKinds: readonly Incident['kind'][] = [
  'version-stopped',
  'breaker-open',
  'failed',
  'overdue',
  'quarantined',
  'undeclared',
];

/** Returns whether the cause has its own notification, so that its consequences don't need one. */
export function isAnnounced({ kind, version }: Incident): boolean {
  return version !== undefined || announcedKinds.includes(kind);
}

/** Returns alerts for the quarantined hosts that are waiting for a slot. */
function quarantineAlerts({ ofHosts }: GroupDiagnosis): Alert[] {
  return ofHosts
    .filter(({ kind, host }) => kind === 'quarantined' && host.phase.kind === 'waiting')
    .map(({ host, since = 0, ...problem }) => {
      return { kind: 'quarantined', ...aboutHost(host), since, reason: problemText(problem) };
    });
}

/** Returns an alert for an undeclared group, but only if one of its hosts is waiting. */
function undeclaredAlerts({ group: { name: group }, ofGroup }: GroupDiagnosis): Alert[] {
  const { host, name, since, cure: reason } = firstOf(ofGroup, 'undeclared') ?? {};
  if (since === undefined) return [];
  return [{ kind: 'unknown group', subject: group, group, host, name, since, reason }];
}

function patchIssueAlerts(incidents: readonly Incident[]): Alert[] {
  return incidents
    .filter((incident) => !isAnnounced(incident))
    .flatMap(({ problems: [first] }): Alert[] => {
      if (first.of !== 'host' || !doubtKinds.includes(first.kind)) return [];
      const { group, host, name, since = 0, why: reason } = first;
      return [{ kind: 'cannot tell', group, host, name, since, reason }];
    })
    .sort((a, b) => a.since - b.since);
}

/**
 * Returns an alert for each blocked version, even a new one that isn't holding any host back yet.
 */
function blockedVersionAlerts(ofFleet: readonly FleetProblem[]): Alert[] {
  return ofFleet
    .filter(({ kind }) => kind === 'version-stopped')
    .map(({ version = '', since = 0, ...problem }) => {
      const reason = problemText(problem);
      return { kind: 'version blocked', subject: version, version, since, reason };
    });
}

const { longWaitMs } = policyDefaults;
const dayMs = 24 * 3_600_000;
/**
 * The maximum number of long-wait alerts per group, since a pause can hold up many hosts. Those
 * that have waited longest are reported.
 */
const longWaitAlertsMax = 10;

/** Returns alerts for a group's long waits, which repeat weekly. */
export function longWaitAlerts(
  fleet: Fleet,
  { group, ofHosts }: GroupDiagnosis,
  what: Circumstances,
): Alert[] {
  const late = ofHosts.filter(({ kind }) => kind === 'long-wait');
  if (late.length === 0) return [];
  const reasons = explainWaits(fleet, group, what);
  const others =
    late.length > longWaitAlertsMax ? `, along with ${late.length - 1} other hosts` : '';
  return late
    .sort((a, b) => (a.since ?? 0) - (b.since ?? 0))
    .slice(0, longWaitAlertsMax)
    .map(({ host, since = 0 }) => {
      const waitedMs = Math.floor((what.now - since) / longWaitMs) * longWaitMs;
      const [waitReason] = reasons.whyNot(host);
      const why =
        waitReason?.message ?? failureOf(host.phase)?.reason ?? `it is ${stateOf(host.phase)}`;
      const reason = `${waitedMs / dayMs} days${others}: ${why}`;
      return { kind: 'long wait', ...aboutHost(host), since: since + waitedMs, reason };
    });
}
