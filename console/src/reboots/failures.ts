/** Gathers the facts about each failed update or host, so that one card can state them. */
import {
  awaitedBlockedVersion,
  downProblemOf,
  hostName,
  runsBlockedVersion,
} from '@lockstep/reboot-coordinator/internal/description';
import type { FleetStatus, HostStatus } from '@lockstep/reboot-coordinator/internal/policy';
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
  /** The hosts that run the blocked version and are down, without holding a slot. */
  readonly down: readonly HostStatus[];
  readonly atRisk: readonly HostStatus[];
  /** The hosts that wait because the version is blocked. */
  readonly waiting: readonly HostStatus[];
  /** Whether any host still waits for the blocked version, or skips it. */
  readonly isBlockInEffect: boolean;
  readonly haltedGroups: readonly string[];
  /** The hosts in those groups whose update is not blocked. */
  readonly halted: readonly HostStatus[];
  /** The names of the hosts with a full disk, if nothing else has blocked the version. */
  readonly fullDisks: readonly string[];
  /** Advice to pause a version that has halted a rollout without being blocked. */
  readonly pauseAdvice: string | undefined;
}

/** Returns why a host without a slot is down. One in its soak period is only starting. */
export function outageOf(host: HostStatus): HostProblem | undefined {
  const problem =
    host.slot === undefined && host.problems?.length ? downProblemOf(host) : undefined;
  return problem?.kind === 'starting' ? undefined : problem;
}

/** Returns whether a host has failed, is overdue or is down. */
export function isOut(host: HostStatus): boolean {
  return (firstOf(host.problems, 'failed', 'overdue') ?? outageOf(host)) !== undefined;
}

/** Returns whether a host runs a blocked version, and is still up. */
export function isAtRisk(host: HostStatus, status: FleetStatus): boolean {
  return runsBlockedVersion(host, status) && !isOut(host);
}

/**
 * Returns the failures: first those of hosts, then those with hosts at risk, each newest first.
 * @param nameOf returns the name of a host, even if it has been removed.
 */
export function failuresOf(
  fleet: Fleet,
  status: FleetStatus,
  hosts: ReadonlyMap<string, HostStatus>,
  nameOf: (id: string) => string,
): Failure[] {
  const rank = ({ incident, atRisk }: Failure): number =>
    incident.problems[0].of === 'host' ? 0 : atRisk.length > 0 ? 1 : 2;
  const latest = ({ incident }: Failure): number =>
    incident.problems.filter(isFailure).reduce((at, { since = 0 }) => Math.max(at, since), 0);
  return (status.incidents ?? [])
    .filter(({ problems }) => problems.some(isFailure))
    .map((incident) => failureOf(incident, fleet, status, hosts, nameOf))
    .sort((a, b) => rank(a) - rank(b) || latest(b) - latest(a));
}

function isFailure(symptom: Symptom): boolean {
  if (symptom.of === 'host') return severeKinds.includes(symptom.kind);
  return symptom.kind === 'version-blocked' || symptom.kind === 'halted';
}

function failureOf(
  incident: Incident,
  fleet: Fleet,
  status: FleetStatus,
  hosts: ReadonlyMap<string, HostStatus>,
  nameOf: (id: string) => string,
): Failure {
  const { id = '', version, problems } = incident;
  const block = status.blockedVersions?.find((one) => one.version === version);
  const haltedGroups = problems.flatMap(({ kind, group }) =>
    kind === 'halted' && group !== undefined ? group : [],
  );
  const [ofBlock, ofHalts] = [
    block?.failures ?? [],
    haltedGroups.flatMap((name) => fleet.groups.get(name)?.haltFailures ?? []),
  ];
  const ownHosts = [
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
  const running = affected.filter((host) => host.version === version);
  // A host's outage may be an incident of its own, although it followed this update.
  const down = [
    ...new Set([...running, ...recorded.flatMap(({ host }) => hosts.get(host) ?? [])]),
  ].filter((host) => outageOf(host)?.needsPerson);
  return {
    id,
    incident,
    blockedVersion: block?.version,
    reports: withoutDuplicates([...ownHosts.flatMap(currentReportOf), ...recorded]),
    broken: [...new Set([...ownHosts.filter((host) => !isSoaking(host)), ...down])],
    down: running.filter((host) => outageOf(host) !== undefined),
    atRisk: running.filter((host) => isAtRisk(host, status)),
    waiting: affected.filter((host) => awaitedBlockedVersion(host) === version),
    isBlockInEffect: problems.some((one) => one.kind === 'version-blocked' && one.needsPerson),
    haltedGroups,
    halted: (haltedGroups.length === 0 ? [] : status.hosts).filter(
      (host) =>
        haltedGroups.includes(host.group) &&
        host.whyNot?.some(({ kind }) => kind === 'halted') &&
        !host.whyNot.some(({ kind }) => kind === 'version_blocked'),
    ),
    fullDisks: ofBlock.every(({ isLocal }) => isLocal)
      ? [...new Set(ofBlock.map(({ host }) => nameOf(host)))]
      : [],
    pauseAdvice: pauseRemedy(fleet, ofHalts),
  };
}

function isOutage(symptom: Symptom): symptom is Symptom & { readonly of: 'host' } {
  return (
    symptom.of === 'host' && ['failed', 'overdue', 'absent', 'unhealthy'].includes(symptom.kind)
  );
}

/** Returns whether an overdue host is back, and only has to keep passing its checks. */
function isSoaking({ overdueIn, isAlive, problems }: HostStatus): boolean {
  return overdueIn === 'verifying' && isAlive && !firstOf(problems, 'unhealthy');
}

function currentReportOf(host: HostStatus): FailureReport[] {
  const { id, failure, whyUnhealthy, problems } = host;
  const output =
    firstOf(problems, 'failed')?.why ?? (firstOf(problems, 'unhealthy') && whyUnhealthy);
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
