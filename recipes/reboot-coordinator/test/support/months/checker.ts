import type { HistoryEntry } from '@lockstep/reboot-coordinator';
import type { TestFleet } from '../fleet.ts';
import { dayMs, type Release, type Server, type Witness } from './server.ts';

export const rules = {
  tested: 'a version counts as tested only for the time in which a host was green on it',
  stays: 'what has stopped a rollout stays until a person ends that very thing',
  oneUp: 'of a group of several hosts, one stays up',
  heard: 'a person hears of a host that stays unpatched',
  blamed: 'only a bad version is blamed, and its failures stop it',
} as const;

export const canaryForMs = dayMs;
export const versionBreakAfter = 3;
/**
 * The time until the coordinator knows of a failure, or a host that has its permission goes down.
 */
const knownAfterMs = 5 * 60_000;
const routine = ['granted', 'done', 'unplanned reboot'];

type Message = Pick<HistoryEntry, 'kind' | 'host' | 'group' | 'version'>;

/**
 * Knows which versions are really bad. It sees the machines, the operator's commands and the
 * messages, but no records. Requires that:
 * - A version counts as tested only for the time that a host was healthy on it.
 * - A block or halt stays until an operator lifts that specific one.
 * - In a group of several hosts, one stays up.
 * - An operator is notified of a host that stays unpatched.
 * - Only a bad version is blamed, and its failures block it.
 */
export class Checker implements Witness {
  readonly violations = new Map<keyof typeof rules, string>();
  readonly reached = new Map<string, number>();
  readonly releases = new Map<string, Release>();
  readonly servers: Server[] = [];
  /** The canary of each group. */
  readonly canaries = new Map<string, string>();
  /** When an operator was notified of a block or halt, by version or group. */
  readonly #stops = new Map<string, number>();
  /** The failures that nobody has forgiven, in simulated time without the skipped days. */
  #failures: { server: Server; release: Release; at: number; wall: number }[] = [];
  readonly #groupsWithBadVersions = new Set<string>();
  readonly #heardAt = new Map<string, number>();
  readonly #fleet: TestFleet;

  constructor(fleet: TestFleet) {
    this.#fleet = fleet;
  }

  reach(what: string): void {
    this.reached.set(what, (this.reached.get(what) ?? 0) + 1);
  }

  releaseOf(name: string): Release {
    return this.releases.get(name) ?? { name, defect: undefined, showsAfterMs: 0 };
  }

  goesDown(server: Server): void {
    const { id, group, machine } = server;
    const version = machine.habits.installed;
    const others = this.servers.filter((other) => other.group === group && other !== server);
    this.reach('a reboot');
    if (this.releaseOf(version).defect !== undefined) this.#groupsWithBadVersions.add(group);
    if (server.isUnderMaintenance) this.#violate('blamed', `${id} reboots during its maintenance`);
    if (!others.some((other) => other.machine.isInService))
      this.#violate('oneUp', `${id} goes down as the last of ${group}`);
    for (const stopped of [version, group]) {
      const toldMs =
        this.#fleet.cluster.now - (this.#stops.get(stopped) ?? Number.POSITIVE_INFINITY);
      if (toldMs > 30_000)
        this.#violate('stays', `${id} boots ${version}, but ${stopped} was stopped`);
    }
    if (this.#failedCount(version) >= versionBreakAfter)
      this.#violate('blamed', `${id} boots ${version} after its failures`);
    this.#checkTested(server, version, others);
  }

  #checkTested({ id, group }: Server, version: string, others: readonly Server[]): void {
    const canary = this.canaries.get(group);
    if (canary === undefined) return;
    const hasIt = ({ machine, isGone }: Server): boolean =>
      !isGone && (machine.isUp ? machine.running : machine.habits.installed) === version;
    if (canary === group && !others.some(hasIt)) return this.reach('a first host tries a version');
    const early = this.servers.filter((one) => one.group === canary);
    if (early.some((one) => one.healthyMsOn(version) >= canaryForMs - 60_000))
      this.reach('a host follows its canary');
    else
      this.#violate(
        'tested',
        `${id} boots ${version}, on which no host of ${canary} was green for a day`,
      );
  }

  #failedCount(version: string): number {
    const { cluster } = this.#fleet;
    const known = this.#failures.filter(
      ({ release, at, wall }) =>
        release.name === version &&
        cluster.now - at > knownAfterMs &&
        cluster.clock.wall() - wall < 6 * dayMs,
    );
    return new Set(known.map((one) => (one.release.defect === 'crashes' ? one : one.server))).size;
  }

  hasFailed(server: Server, release: Release): void {
    const { cluster } = this.#fleet;
    this.reach(
      `a version that ${release.defect === 'red at once' ? 'is red at once' : release.defect}`,
    );
    this.#groupsWithBadVersions.add(server.group);
    this.#failures.push({ server, release, at: cluster.now, wall: cluster.clock.wall() });
  }

  hear({ kind, host, group = '', version = '' }: Message): void {
    const { cluster } = this.#fleet;
    this.reach(`the message "${kind}"`);
    if (host !== undefined && !routine.includes(kind))
      this.#heardAt.set(host, cluster.clock.wall());
    if (kind === 'version blocked') {
      this.#stops.set(version, cluster.now);
      if (this.releaseOf(version).defect === undefined)
        this.#violate('blamed', `the good ${version} is stopped`);
    }
    if (kind === 'breaker open') {
      this.#stops.set(group, cluster.now);
      if (!this.#groupsWithBadVersions.has(group))
        this.#violate('blamed', `${group} is stopped without a bad version`);
    }
  }

  /** An operator has resumed a group that was not paused. */
  haltLifted(group: string): void {
    this.#stops.delete(group);
    this.#failures = this.#failures.filter(({ server }) => server.group !== group);
  }

  /** An operator booted or removed a machine before the coordinator could learn of its failure. */
  forgetRecent(): void {
    const { now } = this.#fleet.cluster;
    this.#failures = this.#failures.filter(({ at }) => now - at > knownAfterMs);
  }

  checkHeard(): void {
    const wall = this.#fleet.cluster.clock.wall();
    for (const { id, unpatchedSince = wall, isGone } of this.servers) {
      if (isGone || wall - unpatchedSince < 14 * dayMs) continue;
      this.reach('a host that stays unpatched for two weeks');
      if ((this.#heardAt.get(id) ?? 0) < unpatchedSince)
        this.#violate('heard', `nobody has heard of ${id} for two weeks`);
    }
  }

  #violate(rule: keyof typeof rules, how: string): void {
    if (!this.violations.has(rule)) this.violations.set(rule, `${rules[rule]}: ${how}`);
  }
}
