/** Answers whether every host has, and runs, the version of a package that fixes a vulnerability. */

import { firstOf, hostProblems } from '../policy/diagnosis/host-problems.ts';
import { decodeView } from '../policy/diagnosis/host-view.ts';
import type { FleetStatus, HostStatus } from '../policy/diagnosis/status.ts';
import { holdsSlot } from '../policy/records/host-phases.ts';
import type { PackageAnswer } from '../policy/records/package-questions.ts';
import { withoutRun } from '../policy/records/stored-host.ts';
import {
  fitsFlavor,
  isAtLeast,
  separateFlavorOf,
  type WantedVersion,
} from '../policy/wanted-version.ts';
import {
  fleetFaults,
  hostList,
  type ReportedHost,
  toReportedHost,
  waitText,
} from './patch-report.ts';

export interface PackageReport {
  readonly at: number;
  /** Whether some host has the package, and all that do have the version and need no reboot. */
  readonly isPatched: boolean;
  readonly package: WantedVersion;
  readonly hosts: number;
  /** How many hosts have answered that they lack the package. */
  readonly withoutPackage: number;
  readonly versions: readonly { readonly version: string; readonly hosts: number }[];
  /** The hosts with an older version, or an unfinished installation. */
  readonly outdated: readonly ReportedHost[];
  /** The hosts that have the version, but need a reboot or have not finished one. */
  readonly waiting: readonly ReportedHost[];
  /** The hosts that can't answer. */
  readonly unknown: readonly ReportedHost[];
  readonly faults: readonly string[];
}

type Shortfall = { readonly list: 'outdated' | 'waiting' | 'unknown'; readonly why: string };

/** Returns whether every host that is able to answer has done so. */
export function hasAllAnswers({ hosts }: FleetStatus, question: string): boolean {
  return hosts.every((host) => !host.describesPackages || answerOf(host, question) !== undefined);
}

export function packageReport(
  status: FleetStatus,
  question: string,
  wanted: WantedVersion,
): PackageReport {
  const { at } = status;
  // A FleetLock client in a group of agents is a job that takes slots, not a machine.
  const withAgents = new Set(status.hosts.flatMap((one) => (one.via === 'agent' ? one.group : [])));
  const hosts = status.hosts.filter(({ via, group }) => via === 'agent' || !withAgents.has(group));
  const lists: Record<Shortfall['list'], ReportedHost[]> = {
    outdated: [],
    waiting: [],
    unknown: [],
  };
  const flavorOf = (answer: PackageAnswer | undefined): string | undefined =>
    answer?.versions.map(separateFlavorOf)[0];
  const flavors = new Set(hosts.flatMap((host) => flavorOf(answerOf(host, question)) ?? []));
  const counts = new Map<string, number>();
  let withoutPackage = 0;
  for (const host of hosts) {
    const answer = answerOf(host, question);
    if (answer?.versions.length === 0 && answer.fault === undefined) withoutPackage++;
    for (const version of new Set(answer?.versions.map((one) => one.version)))
      counts.set(version, (counts.get(version) ?? 0) + 1);
    const flavor = fitsFlavor(wanted, flavors) ? undefined : flavorOf(answer);
    const why =
      flavor && `its kernel has its own version numbers; check 'linux-${flavor}>=VERSION'`;
    const shortfall: Shortfall | undefined =
      answer && !why
        ? shortfallOf(host, answer, wanted, at)
        : { list: 'unknown', why: why ?? whyNoAnswer(host, at) };
    if (shortfall) lists[shortfall.list].push(toReportedHost(host, undefined, shortfall.why));
  }
  const faults = fleetFaults(status, hosts, false);
  if (hosts.length > 0 && withoutPackage === hosts.length)
    faults.push(`no host has a binary or source package named ${wanted.name}`);
  return {
    at,
    isPatched: [faults, ...Object.values(lists)].every((list) => list.length === 0),
    package: wanted,
    hosts: hosts.length,
    withoutPackage,
    versions: Array.from(counts, ([version, count]) => ({ version, hosts: count })),
    ...lists,
    faults,
  };
}

function answerOf({ packageAnswers }: HostStatus, question: string): PackageAnswer | undefined {
  return packageAnswers?.find((one) => one.question === question);
}

function whyNoAnswer(host: HostStatus, now: number): string {
  if (host.via !== 'agent') return 'it uses FleetLock, which reports no packages';
  if (host.describesPackages) return 'its agent has not answered in time';
  const absence = firstOf(hostProblems(decodeView(host), now), 'absent', 'left');
  return absence?.why ?? 'its agent cannot report packages; upgrade it';
}

function shortfallOf(
  host: HostStatus,
  { versions, rebootReason, fault }: PackageAnswer,
  wanted: WantedVersion,
  now: number,
): Shortfall | undefined {
  const phase = withoutRun(decodeView(host).phase);
  // Say what the fix is waiting for.
  const withState = (why: string): string =>
    phase.kind === 'idle' || phase.kind === 'done' ? why : `${why}; ${waitText(host, now)}`;
  const older = versions.find((one) => !isAtLeast(one, wanted.version));
  if (older !== undefined) {
    const what =
      older.release === undefined ? `has ${older.name}` : `runs ${older.release}, which is`;
    return { list: 'outdated', why: withState(`it ${what} ${older.version}`) };
  }
  const unfinished = versions.find(({ isComplete }) => !isComplete);
  if (unfinished !== undefined)
    return { list: 'outdated', why: `dpkg has not finished installing ${unfinished.name}` };
  if (fault !== undefined) return { list: 'unknown', why: fault };
  if (versions.length === 0) return undefined;
  if (rebootReason !== undefined) return { list: 'waiting', why: withState(rebootReason) };
  // Until its checks have passed, the host may still fall back to its previous kernel.
  return holdsSlot(phase) ? { list: 'waiting', why: waitText(host, now) } : undefined;
}

const caveat =
  "not checked: old code in login sessions, containers and Lockstep's own services, or anywhere on a host whose agent uses --source";

/** @param shownMax the number of hosts to show in each list. */
export function packageLines(report: PackageReport, shownMax: number): string[] {
  const { isPatched, withoutPackage, versions, outdated, waiting, unknown, faults } = report;
  const { name, version } = report.package;
  const hostsText = (count: number): string => (count === 1 ? '1 host' : `${count} hosts`);
  const found = versions.map((one) => `${one.version} on ${hostsText(one.hosts)}`);
  if (withoutPackage > 0) found.push(`not installed on ${hostsText(withoutPackage)}`);
  const verdict = outdated.length + waiting.length > 0 ? 'not patched' : 'not known to be patched';
  return [
    isPatched
      ? `patched: every host with ${name} has ${version} or later, and needs no reboot`
      : verdict,
    ...(found.length > 0 ? [`${name}: ${found.join(', ')}`] : []),
    ...(isPatched ? [caveat] : faults),
    ...hostList(report, `lack version ${version}`, outdated, shownMax),
    ...hostList(report, 'have it, but have yet to finish a reboot', waiting, shownMax),
    ...hostList(report, 'cannot answer', unknown, shownMax),
  ];
}
