import type { GroupPolicy, HistoryEntry } from '@lockstep/reboot-coordinator';
import type { TestFleet } from '../fleet.ts';
import { type Defect, Server, updateOf, type Witness } from './server.ts';

/**
 * Servers that share a repository. Checks what the machines really do, and the operator's
 * notifications.
 */
export class Site implements Witness {
  readonly fleet: TestFleet;
  readonly servers: Server[] = [];
  readonly defects = new Map<string, Defect>();
  readonly violations: string[] = [];
  /** What the agents have begun: `web-1 installs nginx=2`, `web-1 reboots`. */
  readonly acts: string[] = [];
  /** The servers that have started each kernel, once for each start. */
  readonly booted = new Map<string, Server[]>();

  /** The groups of one host that must leave each first test to a group with spare hosts. */
  readonly soleGroups = new Set<string>();
  /** How many of the next installations run out of disk space, and the hosts on which one has. */
  readonly fullDisks = { next: 0, servers: [] as Server[] };
  /** How many hosts of a group may be drained together. */
  limit = 1;
  /** Whether each release also updates a package that only this host has, so batches differ. */
  hasOwnUpdates = false;
  readonly #tried = new Set(['v1']);

  constructor(fleet: TestFleet) {
    this.fleet = fleet;
  }

  async addGroup(
    group: string,
    size: number,
    policy: Partial<GroupPolicy> = {},
  ): Promise<Server[]> {
    await this.fleet.group(group, { limit: { count: 1 }, ...policy });
    const added = Array.from(
      { length: size },
      (_, at) => new Server(this.fleet, `${group}-${at + 1}`, group, this),
    );
    this.servers.push(...added);
    await this.fleet.pass(15_000);
    return added;
  }

  /** @param leadMs how much earlier the hosts of `soleGroups` see the update. */
  release(name: string, version: string, defect?: Defect, leadMs = 0): void {
    if (defect !== undefined)
      this.defects.set(name === 'linux' ? version : `${name}=${version}`, defect);
    for (const server of this.servers) {
      if (this.hasOwnUpdates && server.setUp.installs) server.offer(`app-${server.id}`, version);
      if (leadMs === 0 || this.soleGroups.has(server.group)) server.offer(name, version);
      else this.fleet.cluster.clock.after(leadMs, () => server.offer(name, version));
    }
  }

  fillsDisk(server: Server): boolean {
    if (this.fullDisks.next === 0) return false;
    this.fullDisks.next--;
    this.fullDisks.servers.push(server);
    return true;
  }

  disrupts(server: Server, packages: readonly string[] | undefined): void {
    const act = `${server.id} ${packages === undefined ? 'reboots' : `installs ${packages}`}`;
    this.acts.push(act);
    if (!server.isDrained) this.violate(`${act} without a drain`);
    const others = this.servers.filter(
      (one) => one !== server && one.group === server.group && one.isDrained,
    );
    if (others.length >= this.limit) this.violate(`${act} while ${others[0].id} is drained`);
    for (const update of packages?.map(updateOf) ?? [server.nextKernel]) {
      if (this.soleGroups.has(server.group) && !this.#tried.has(update))
        this.violate(`${server.id} has no spare, but is the first to get ${update}`);
      this.#tried.add(update);
    }
  }

  boots(server: Server, kernel: string): void {
    this.booted.set(kernel, [...(this.booted.get(kernel) ?? []), server]);
  }

  shows(_update: string): void {}

  violate(how: string): void {
    this.violations.push(how);
  }

  async told(kind: HistoryEntry['kind']): Promise<readonly HistoryEntry[]> {
    return (await this.fleet.history()).filter((row) => row.kind === kind);
  }

  /**
   * Runs until nothing has started for a while, and every host that holds a slot has failed
   * permanently.
   */
  async settle(): Promise<void> {
    const { monitor } = this.fleet;
    for (let round = 0, quiet = 0; quiet < 3; round++) {
      if (round === 100) throw new Error(`the fleet does not come to rest: ${this.acts.slice(-5)}`);
      const acts = this.acts.length;
      await this.fleet.pass(40_000);
      const isBusy = [...monitor.recorded.hosts.values()].some(
        ({ grant, state }) => grant !== undefined && (state !== 'failed' || grant.isFallingBack),
      );
      quiet = isBusy || acts !== this.acts.length ? 0 : quiet + 1;
    }
  }
}
