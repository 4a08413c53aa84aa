/**
 * Groups the problems that need an operator by their root cause. The status, the console, the
 * metrics and the webhook all show these incidents, so that one failure raises one alarm.
 */

import { blocksSkippedBy, blocksWaitedForBy } from '../blocks/blocks-in-effect.ts';
import { documentedProblemKind, documentedWaitKind } from '../documented/kinds.ts';
import type { Fleet } from '../fleet/fleet.ts';
import { type FleetHost, nameOf } from '../fleet/fleet-host.ts';
import { requestOf } from '../records/host-phases.ts';
import type { FailureRecord } from '../records/record-types.ts';
import type { FleetProblem, GroupDiagnosis, GroupProblem } from './group-and-fleet-problems.ts';
import type { HostProblem } from './host-problems.ts';
import { problemTraits } from './problem-kinds.ts';

/** A problem, and the group and host that it is about. */
export type Symptom = (
  | (HostProblem & { readonly of: 'host'; readonly host: string; readonly name: string })
  | (GroupProblem & { readonly of: 'group' })
  | (FleetProblem & { readonly of: 'fleet' })
) & { readonly group?: string | undefined };

/** Problems with a common cause. An incident ends as soon as none of them needs an operator. */
export interface Incident {
  /** Identifies the cause, and stays the same while it lasts. */
  readonly id?: string | undefined;
  /**
   * The root cause. A stuck canary counts as `stands-still`, and so does a host that is down while
   * its group waits for it.
   */
  readonly kind: Symptom['kind'] | 'unreadable';
  /** The blocked or paused version, if that is the cause. */
  readonly version?: string | undefined;
  /** Undefined if the cause is a version or affects the whole fleet. */
  readonly group?: string | undefined;
  /** Causes come before their consequences, so the first is the one to act on. */
  readonly problems: readonly [Symptom, ...Symptom[]];
}

/** Identifies an incident. `down` covers everything that keeps one host out of service. */
type Cause = readonly [
  kind: 'version' | 'down' | 'fleet' | Symptom['kind'],
  subject: string | undefined,
  detail?: string | undefined,
];

export function incidentsIn(
  fleet: Fleet,
  ofFleet: readonly FleetProblem[],
  all: readonly GroupDiagnosis[],
): Incident[] {
  const causes = new RootCauses(fleet, ofFleet);
  const found = new Map<string, { readonly cause: Cause; problems: [Symptom, ...Symptom[]] }>();
  const add = (cause: Cause | undefined, symptom: Symptom): void => {
    if (cause === undefined) return;
    // The key becomes the incident's ID, which webhooks store.
    const [kind, ...details] = cause;
    const key = [documentedProblemKind(kind), ...details].join('/');
    if (!found.get(key)?.problems.push(symptom)) found.set(key, { cause, problems: [symptom] });
  };
  for (const problem of ofFleet) {
    // Even a blocked version that holds nobody back is part of the incident of a host that is still
    // down.
    if (problem.needsPerson || problem.version !== undefined)
      add(causes.ofFleet(problem), { ...problem, of: 'fleet' });
  }
  for (const { group: from, ofGroup, ofHosts } of all) {
    const group = from.name;
    for (const problem of ofGroup) {
      if (problem.needsPerson)
        add(causes.ofGroup(group, problem), { ...problem, of: 'group', group });
    }
    for (const { host, ...problem } of ofHosts) {
      if (!problem.needsPerson || (host.paused && !problemTraits[problem.kind].ignoresPause))
        continue;
      const about = { group, host: host.record.id, name: nameOf(host) };
      add(causes.ofHost(host, problem, ofGroup), { ...problem, of: 'host', ...about });
    }
  }
  return [...found]
    .filter(([, { problems }]) => problems.some(({ needsPerson }) => needsPerson))
    .map(([id, { cause, problems }]) => {
      problems.sort((a, b) => problemTraits[a.kind].rank - problemTraits[b.kind].rank);
      return { id, ...rootOf(fleet, cause, problems), problems };
    });
}

function rootOf(
  fleet: Fleet,
  [cause, subject = '']: Cause,
  problems: Incident['problems'],
): Omit<Incident, 'problems'> {
  const [{ kind, group }] = problems;
  if (cause === 'version')
    return {
      kind: fleet.blockedVersions.has(subject) ? 'version-blocked' : kind,
      version: subject,
    };
  if (cause === 'halted') return { kind: cause, group: subject };
  if (cause === 'fleet') return { kind: subject === 'unreadable' ? subject : kind };
  const isWaitedFor = problems.some((one) => one.of === 'group' && one.kind === 'stands-still');
  const isDown = kind === 'absent' || kind === 'unhealthy';
  const isStandstill = kind === 'stuck-canary' || (isDown && isWaitedFor);
  return { kind: isStandstill ? 'stands-still' : kind, group };
}

/** Follows a problem back to its root cause. */
class RootCauses {
  readonly #fleet: Fleet;
  readonly #ofFleet: readonly FleetProblem[];
  /**
   * Each host's failures, by ID, including expired ones that a blocked version or halted rollout
   * still lists.
   */
  readonly #failures = new Map<string, FailureRecord[]>();

  constructor(fleet: Fleet, ofFleet: readonly FleetProblem[]) {
    this.#fleet = fleet;
    this.#ofFleet = ofFleet;
    const failures = [
      ...[...fleet.versions.recorded.values()].flatMap((block) => block.failures ?? []),
      ...[...fleet.groups.values()].flatMap((group) => [
        ...(group.halt?.failures ?? []),
        ...group.failures.values(),
      ]),
    ];
    for (const one of failures)
      this.#failures.set(one.host, [...(this.#failures.get(one.host) ?? []), one]);
  }

  ofFleet({ kind, version, blockedBy: downHost, waitKind, since }: FleetProblem): Cause {
    if (version !== undefined) return ['version', version];
    if (kind === 'undelivered') return [kind, String(since)];
    return downHost === undefined
      ? ['fleet', documentedWaitKind(waitKind)]
      : this.#outageCause(downHost);
  }

  ofGroup(group: string, problem: GroupProblem): Cause {
    const { kind, waitKind, host, version, blockedBy: downHost } = problem;
    if (waitKind === 'halted') return this.#haltCause(group);
    if (kind === 'undeclared' || waitKind === 'undeclared_group') return ['undeclared', group];
    if (kind === 'needs-token') return [kind, group];
    if (waitKind === 'quarantined') return [waitKind, host];
    if (version !== undefined) return ['version', version];
    if (downHost !== undefined) return this.#outageCause(downHost);
    const isOfFleet =
      waitKind === 'no_coordinator' || this.#ofFleet.some((one) => one.waitKind === waitKind);
    return isOfFleet
      ? ['fleet', documentedWaitKind(waitKind)]
      : [kind, group, documentedWaitKind(waitKind)];
  }

  /**
   * Returns the root cause of a host's problem; undefined if it is left over from an incident that
   * has ended.
   */
  ofHost(
    host: FleetHost,
    { kind }: HostProblem,
    ofGroup: readonly GroupProblem[],
  ): Cause | undefined {
    const { id, group, patchIssue } = host.record;
    const { isOutage, mayBeUnpatched } = problemTraits[kind];
    if (isOutage) return this.#outageCause(id);
    if (kind === 'outdated' && patchIssue?.skipped?.length) {
      const paused = patchIssue.skipped.filter((one) => this.#fleet.pausedVersions.has(one));
      const [version] = [...blocksSkippedBy(this.#fleet, host), ...paused];
      return version === undefined ? undefined : ['version', version];
    }
    // Attribute a disconnected agent's problems to its outage, because its last report is out of
    // date.
    const isLost = host.alive === undefined && host.record.via === 'agent';
    if (isLost && (kind === 'gave-back' || mayBeUnpatched)) return this.#outageCause(id);
    if (kind !== 'long-wait' && kind !== 'gave-back') return [kind, id];
    const [version] = blocksWaitedForBy(this.#fleet, host);
    if (kind === 'gave-back') {
      const failure = this.#failureBeforeRequest(host);
      if (failure !== undefined && this.#fleet.groups.get(group)?.isHalted)
        return this.#haltCause(group);
      if (!this.#isBlocked(failure?.version)) return [kind, id];
      return version === undefined ? undefined : ['version', version];
    }
    if (version !== undefined) return ['version', version];
    const standstill = ofGroup.find((one) => one.kind === 'stands-still' && one.needsPerson);
    if (standstill !== undefined) return this.ofGroup(group, standstill);
    return requestOf(host.phase)?.gaveBack === undefined ? [kind, group] : ['gave-back', id];
  }

  /**
   * Returns the root cause of a host being down. That is a blocked version or halted rollout only
   * if the host hasn't recovered since the failure behind it.
   */
  #outageCause(id: string): Cause {
    const host = this.#fleet.hosts.get(id);
    if (host === undefined) return ['down', id];
    const { phase, health, record } = host;
    const since =
      'failure' in phase ? phase.failure.at : health.kind === 'unhealthy' && health.since;
    const failures = this.#failures.get(id)?.filter(({ at }) => since && at >= since) ?? [];
    const versions = [...failures, ...('failure' in phase ? [phase.failure] : [])];
    const { version } = versions.find((one) => this.#isBlocked(one.version)) ?? {};
    if (version !== undefined) return ['version', version];
    const isHalted = failures.length > 0 && this.#fleet.groups.get(record.group)?.isHalted;
    return isHalted ? this.#haltCause(record.group) : ['down', id];
  }

  /**
   * Returns the host's latest failure if its current request hasn't had a slot yet, because only
   * that failure can then explain a retry delay.
   */
  #failureBeforeRequest({ phase, record }: FleetHost): FailureRecord | undefined {
    if (requestOf(phase)?.at !== phase.since) return undefined;
    return [...(this.#failures.get(record.id) ?? [])].sort((a, b) => b.at - a.at)[0];
  }

  #haltCause(name: string): Cause {
    const failures = this.#fleet.groups.get(name)?.haltFailures ?? [];
    const [version, ...others] = new Set(failures.map((one) => one.version));
    const isOfVersion = others.length === 0 && this.#isBlocked(version);
    return isOfVersion ? ['version', version] : ['halted', name];
  }

  #isBlocked(version: string | undefined): boolean {
    return version !== undefined && this.#fleet.blockedVersions.has(version);
  }
}
