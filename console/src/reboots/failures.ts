/** Gathers the facts about each failed update or host, so that one card can state them. */
import {
  awaitedBlockedVersion,
  hostName,
  runsBlockedVersion,
} from '@lockstep/reboot-coordinator/internal/description';
import type {
  FailureRecord,
  FleetStatus,
  HostStatus,
} from '@lockstep/reboot-coordinator/internal/policy';
import {
  type Fleet,
  firstOf,
  type HostProblem,
  type Incident,
  pauseRemedy,
  type Symptom,
} from '@lockstep/reboot-coordinator/internal/policy';

/** The host problems that make an incident a failure. */
export const severeKinds: readonly HostProblem['kind'][] = [
  'failed',
  'overdue',
  'quarantined',
  'clone',
  'refused',
];

/** What one host reported when it failed. */
export interface FailureReport {
  readonly host: string;
  readonly name: string;
  readonly version: string | undefined;
  /** The raw reason, such as a check's output. */
  readonly output: string;
}

/** An incident in which a host has failed, a version is blocked or a rollout is halted. */
export interface Failure {
  readonly id: string;
  readonly incident: Incident;
  /** The version that this failure has blocked. */
  readonly blockedVersion: string | undefined;
  /** The failures behind it, including those of hosts that have since been repaired or removed. */
  readonly reports: readonly FailureReport[];
  /** The hosts that need to be repaired. */
  readonly broken: readonly HostStatus[];
  readonly atRisk: readonly HostStatus[];
  /** The hosts that wait because the version is blocked. */
  readonly waiting: readonly HostStatus[];
  readonly haltedGroups: readonly string[];
  /** The names of the hosts with a full disk, if nothing else has blocked the version. */
  readonly fullDisks: readonly string[];
  /** Advice to pause a version that has halted a rollout without being blocked. */
  readonly pauseAdvice: string | undefined;
}

/** Returns whether a host runs a blocked version without having failed on it so far. */
export function isAtRisk(host: HostStatus, status: FleetStatus): boolean {
  return runsBlockedVersion(host, status) && !firstOf(host.problems, 'failed', 'overdue');
}

/** Returns the failures: those with hosts at risk first, then the earliest. */
export function failuresOf(
  fleet: Fleet,
  status: FleetStatus,
  hosts: ReadonlyMap<string, HostStatus>,
): Failure[] {
  const rank = ({ atRisk }: Failure): number => (atRisk.length > 0 ? 0 : 1);
  const since = ({ incident }: Failure): number => incident.problems[0].since ?? status.at;
  return (status.incidents ?? [])
    .filter(({ problems }) => problems.some(isFailure))
    .map((incident) => failureOf(incident, fleet, status, hosts))
    .sort((a, b) => rank(a) - rank(b) || since(a) - since(b));
}

function isFailure(symptom: Symptom): boolean {
  if (symptom.of === 'host') return severeKinds.includes(symptom.kind);
  return symptom.kind === 'version-stopped' || symptom.kind === 'breaker-open';
}

function failureOf(
  incident: Incident,
  fleet: Fleet,
  status: FleetStatus,
  hosts: ReadonlyMap<string, HostStatus>,
): Failure {
  const { id = '', version, problems } = incident;
  const block = status.stoppedVersions?.find((one) => one.version === version);
  const haltedGroups = problems.flatMap(({ kind, group }) =>
    kind === 'breaker-open' && group !== undefined ? group : [],
  );
  const [ofBlock, ofHalts] = [
    block?.failures ?? [],
    haltedGroups.flatMap((name) => haltFailuresOf(fleet, name)),
  ];
  const nameOf = (host: string): string => hostName(hosts.get(host) ?? { id: host });
  const down = [
    ...new Set(problems.flatMap((one) => (isOutage(one) && hosts.get(one.host)) || [])),
  ];
  const recorded = [...ofBlock, ...ofHalts].map(
    ({ host, version: failedOn, reason }): FailureReport => ({
      host,
      name: nameOf(host),
      version: failedOn,
      output: reason,
    }),
  );
  const affected = block === undefined ? [] : status.hosts;
  return {
    id,
    incident,
    blockedVersion: block?.version,
    reports: withoutDuplicates([...down.flatMap(currentReportOf), ...recorded]),
    broken: down.filter((host) => !isSoaking(host)),
    atRisk: affected.filter((host) => host.version === version && isAtRisk(host, status)),
    waiting: affected.filter((host) => awaitedBlockedVersion(host) === version),
    haltedGroups,
    fullDisks: ofBlock.every(({ isLocal }) => isLocal)
      ? [...new Set(ofBlock.map(({ host }) => nameOf(host)))]
      : [],
    pauseAdvice: pauseRemedy(fleet, ofHalts),
  };
}

function isOutage(symptom: Symptom): symptom is Symptom & { readonly of: 'host' } {
  return symptom.of === 'host' && ['failed', 'overdue', 'absent', 'red'].includes(symptom.kind);
}

/** Returns whether an overdue host is back, and only has to keep passing its checks. */
function isSoaking({ overdueIn, isAlive, problems }: HostStatus): boolean {
  return overdueIn === 'verifying' && isAlive && !firstOf(problems, 'red');
}

function haltFailuresOf(fleet: Fleet, name: string): readonly FailureRecord[] {
  const group = fleet.groups.get(name);
  return group?.breaker?.failures ?? [...(group?.failures.values() ?? [])];
}

function currentReportOf(host: HostStatus): FailureReport[] {
  const { id, failure, unfit, problems } = host;
  const output = firstOf(problems, 'failed')?.why ?? (firstOf(problems, 'red') && unfit);
  if (output === undefined) return [];
  return [{ host: id, name: hostName(host), version: failure?.version ?? host.version, output }];
}

/** Keeps one report for each host and output. A recorded reason may quote the check's output. */
function withoutDuplicates(reports: readonly FailureReport[]): FailureReport[] {
  const byHost = new Map<string, FailureReport[]>();
  for (const report of reports) {
    const { host, output } = report;
    const kept = byHost.get(host) ?? [];
    if (!kept.some((one) => one.output.includes(output) || output.includes(one.output)))
      byHost.set(host, [...kept, report]);
  }
  return [...byHost.values()].flat();
}

/** Returns the names of the hosts that caused a failure. */
export function culpritsOf({ reports, incident }: Failure): string[] {
  const [first] = incident.problems;
  const names = [...(first.of === 'host' ? [first.name] : []), ...reports.map(({ name }) => name)];
  return [...new Set(names)];
}

/** Returns whether one of the cards already shows this raw output of a host. */
export function isOnCard(failures: readonly Failure[], id: string, text: string): boolean {
  return failures.some(({ reports }) =>
    reports.some(({ host, output }) => host === id && output.includes(text)),
  );
}
