import type { HistoryEntry, HostRecord } from '@lockstep/reboot-coordinator';
import type { TestCluster } from '@lockstep/server/testing';
import { RecordedFleet, recordIn } from './recorded-fleet.ts';

export interface ObservedMachine {
  readonly id: string;
  readonly isUp: boolean;
  /** Whether the machine is up and its checks pass. */
  readonly isInService: boolean;
  /** Whether this is a system container. */
  readonly isContainer: boolean;
  readonly currentBoot: string;
  readonly bootedAt: number;
  /** Since when the machine is not in service, whatever changed in between; undefined if it is. */
  readonly outSince: number | undefined;
  /** Returns whether nothing but the time of its boot distinguishes the other machine. */
  isLike(other: this): boolean;
}

export interface ObservedFleet<Machine extends ObservedMachine> {
  readonly machines: () => readonly Machine[];
}

/** A machine that went down with a slot. */
interface Departure<Machine> {
  readonly machine: Machine;
  readonly bootId: string;
  readonly at: number;
}

/** A host that is out of service without any change for this long is known to a coordinator. */
const knownAfterMs = 60_000;
/** The clocks of a host and the store may differ by this much. */
const clockErrorMs = 5_000;

/**
 * Follows a fleet's records and machines, without the code under test, and checks these rules:
 * - A host in service gets a slot only if, including it, the hosts that hold a slot or are out of
 *   service are within the limit.
 * - For 5 minutes, a policy change that lets several more hosts go down lets only one more go.
 * - A host gets a slot only within the group's and the fleet's windows.
 * - A slot remains until it is released, and a host releases it only when the machine that went
 *   down is back.
 * - The machine that went down is not refused when it is back.
 * - A host does not reboot during an operator's pause, even if the host was removed in the
 *   meantime.
 */
export class FleetMonitor<Machine extends ObservedMachine = ObservedMachine> {
  readonly #cluster: TestCluster;
  readonly #observed: ObservedFleet<Machine>;
  readonly recorded = new RecordedFleet();
  readonly #violations: string[] = [];
  readonly #over = new AbortController();
  /** Hosts that an operator has paused, according to the history. */
  readonly #paused = new Set<string>();
  /** Hosts whose record was deleted. */
  readonly #removed = new Set<string>();
  /** The members' wall clock at the start of the simulation. */
  readonly #wallStartMs: number;
  /** By grant. */
  readonly #departures = new Map<string, Departure<Machine>>();
  /** Boots that ended according to a record. */
  readonly #leaving = new Set<string>();
  readonly #held = new Map<string, string>();
  readonly #granted = new Map<string, string>();
  readonly #releasedAt = new Map<string, number>();
  /** The time of the last grant. */
  grantedAt = 0;
  readonly released: string[] = [];
  /** The highest number of concurrent slots of each group. */
  readonly most = new Map<string, number>();
  /** The most machines in each group that were down for a planned reboot at the same time. */
  readonly mostDown = new Map<string, number>();
  /** How often each situation occurred in which a check matters. */
  readonly reached = new Map<string, number>();
  #revision = 0;
  revisions = 0;
  /** Whether all changes of policies are to be held back if they let more hosts go down. */
  checksRaises = false;

  constructor(cluster: TestCluster, observed: ObservedFleet<Machine>) {
    this.#cluster = cluster;
    this.#observed = observed;
    this.#wallStartMs = cluster.clock.wall() - cluster.now;
  }

  /** The wall clock of the members, which is always right. */
  get wallMs(): number {
    return this.#wallStartMs + this.#cluster.now;
  }

  /** Hosts that hold a slot. */
  get holders(): readonly string[] {
    return [...this.#held.keys()];
  }

  /**
   * Watches all members, so that one delivers each revision immediately even if others are down or
   * partitioned.
   */
  start(): void {
    for (const { address } of this.#cluster.members) {
      this.#follow(address).catch((error: unknown) => {
        if (!this.#over.signal.aborted)
          this.#violations.push(`the monitor stopped: ${String(error)}`);
      });
    }
  }

  stop(): void {
    this.#over.abort();
  }

  assertClean(): void {
    if (this.#violations.length > 0) throw new Error(this.#violations.join('\n'));
  }

  /** Records that a machine goes down. The monitor may receive the machine's record later. */
  wentDown(machine: Machine, grant: string): void {
    const { id, currentBoot: bootId } = machine;
    this.#departures.set(grant, { machine, bootId, at: this.#cluster.now });
    const group = this.recorded.hosts.get(id)?.group ?? '';
    const down = this.#observed.machines().filter((other) => {
      const record = this.recorded.hosts.get(other.id);
      const isHolder = record?.group === group && record.grant !== undefined;
      return isHolder && (!other.isUp || other === machine);
    });
    this.mostDown.set(group, Math.max(this.mostDown.get(group) ?? 0, down.length));
  }

  /** Records why the agent of a machine has ended. */
  agentEnded(machine: Machine, why: unknown): void {
    const isRefused = String(why).includes('this is another machine with the same id');
    const hasTwin = this.#machinesOf(machine.id).length > 1;
    if (isRefused && !hasTwin) this.#violations.push(`${machine.id} is not let back in: ${why}`);
  }

  /**
   * Checks that every machine that went down had a slot for that boot. To be called when the
   * monitor has received all records.
   */
  assertDepartures(): void {
    for (const { machine, bootId } of this.#departures.values()) {
      if (this.#leaving.has(`${machine.id} ${bootId}`)) continue;
      this.#violations.push(`${machine.id} went down in boot "${bootId}" without a slot`);
    }
    this.assertClean();
  }

  async #follow(address: string): Promise<void> {
    const client = this.#cluster.client({ endpoints: [address], learnEndpoints: false });
    const { signal } = this.#over;
    const { root, history } = this.recorded.keys;
    const ranges = [{ prefix: history }, { prefix: root }];
    const watch = client.watch({ ranges, initial: true, signal });
    for await (const { events, revision } of watch.batches()) {
      if (revision <= this.#revision) continue;
      this.#revision = revision;
      this.revisions++;
      const changes = events.map(({ type, kv }) => ({
        key: kv.key,
        value: type === 'put' ? new TextDecoder().decode(kv.valueBytes) : undefined,
      }));
      // The rows say whose request changed the records.
      for (const { key, value } of changes) {
        if (key.startsWith(history)) this.#readRow(recordIn(value));
      }
      for (const { key, value } of changes) this.#apply(key, value);
    }
  }

  #readRow({ kind, host }: Partial<HistoryEntry> = {}): void {
    if (host === undefined) return;
    if (kind === 'paused') this.#paused.add(host);
    if (kind === 'resumed') this.#paused.delete(host);
  }

  #apply(key: string, value: string | undefined): void {
    const what = this.recorded.keys.read(key);
    const was = what?.kind === 'host' ? this.recorded.hosts.get(what.host) : undefined;
    this.recorded.apply(key, value, this.wallMs);
    if (what?.kind === 'host') this.#see(what.host, was, this.recorded.hosts.get(what.host));
  }

  #see(id: string, before: HostRecord | undefined, record: HostRecord | undefined): void {
    if (record?.unfit !== undefined && before?.unfit === undefined)
      this.reach('a host with red checks that uses up a slot');
    if (record === undefined) this.#removed.add(id);
    else if (this.#removed.delete(id)) {
      this.reach('a removed host that returned');
      if (this.#paused.has(id)) this.reach('a removed host that returned during its pause');
    }
    if (record?.state === 'rebooting') {
      this.#leaving.add(`${id} ${record.grant?.bootId}`);
      if (before?.state !== 'rebooting' && this.#paused.has(id))
        this.#violations.push(`${id} reboots although an operator has paused it`);
    }
    this.#seeSlot(id, before, record);
  }

  #seeSlot(id: string, before: HostRecord | undefined, record: HostRecord | undefined): void {
    const was = this.#held.get(id);
    const now = record?.grant?.id;
    if (was === now) return;
    if (was !== undefined) {
      // An unused slot is returned for a backend's sake, or after a second look at the sources.
      const hasYielded =
        before?.state === 'granted' &&
        (record?.request?.backends ?? record?.unknownNeed) !== undefined;
      // After a run, the host returns to the state that it had set aside.
      const hasRun = before?.request?.run !== undefined && !before.grant?.isRunning;
      const isBeforeReboot = before?.state === 'granted' || before?.state === 'draining';
      const isDeferred = isBeforeReboot && record?.request?.run?.deferred !== undefined;
      if (!isRelease(record) && !hasYielded && !hasRun && !isDeferred) {
        this.#violations.push(`the slot ${was} of ${id} disappeared in state ${record?.state}`);
      }
      this.#checkReturn(was, record);
      this.released.push(was);
      this.#held.delete(id);
      this.#releasedAt.set(id, this.#cluster.now);
    }
    if (record === undefined || now === undefined) return;
    if (was !== undefined) this.#violations.push(`${id} was granted ${now} while it held ${was}`);
    const other = this.#granted.get(now);
    if (other !== undefined)
      this.#violations.push(`the grant ${now} was given to both ${other} and ${id}`);
    if (record.state !== 'granted')
      this.#violations.push(`${id} was granted ${now} in state ${record.state}`);
    this.#granted.set(now, id);
    this.#held.set(id, now);
    this.grantedAt = this.#cluster.now;
    const run = record.request?.run;
    if (run === undefined) this.#checkWindows(record);
    if (run?.hotfix === undefined) this.#checkLimits(record);
  }

  #checkWindows(record: HostRecord): void {
    // The coordinator decided a moment ago, and knows the time of the store only as exactly as a
    // request is fast.
    const times = [this.wallMs, this.wallMs - clockErrorMs, this.wallMs + clockErrorMs];
    if (times.some((wallMs) => this.recorded.isOpen(record, wallMs))) return;
    this.#violations.push(`${record.id} got a slot outside of its windows`);
  }

  /** Checks the limits at the time of a grant, because lowering a limit later revokes no slot. */
  #checkLimits(record: HostRecord): void {
    const { id, group } = record;
    // The reboot of a host that is out of service anyway takes no other host out of service.
    const isOut = this.#machinesOf(id).some(({ isInService }) => !isInService);
    for (const limit of this.recorded.limitsOf(record, this.wallMs)) {
      const { scope, hosts, downMax } = limit;
      const slowed = this.checksRaises ? limit.slowed : undefined;
      const ids = hosts.map((host) => host.id);
      const holders = ids.filter((one) => this.#held.has(one)).length;
      const out = isOut ? [] : ids.filter((one) => this.#isKnownToBeOut(one));
      if (scope === 'group') {
        this.most.set(group, Math.max(this.most.get(group) ?? 0, holders));
        if (out.length > 0) this.reach('a grant while another host was out of service');
      }
      const down = holders + out.length;
      if (slowed !== undefined) {
        this.reach('a grant soon after an order that raised a limit');
        const since = hosts.filter(
          ({ grant }) => grant !== undefined && !slowed.held.has(grant.id),
        );
        if (down > slowed.downMax && since.length > 1) {
          this.#violations.push(
            `${since.length} hosts of the ${scope} of ${id} got slots since its limit was raised from ${slowed.downMax}`,
          );
        }
      }
      if (down <= downMax) continue;
      const others = out.length === 0 ? '' : `, and ${out.join(', ')} are out of service`;
      this.#violations.push(
        `${holders} hosts of the ${scope} of ${id} hold slots${others}, but only ${downMax} may be down`,
      );
    }
  }

  #machinesOf(id: string): readonly Machine[] {
    return this.#observed.machines().filter((machine) => machine.id === id);
  }

  /** Counts a situation in which a check matters. */
  reach(situation: string): void {
    this.reached.set(situation, (this.reached.get(situation) ?? 0) + 1);
  }

  /**
   * Returns whether a host without a slot has been out of service for so long that no other host
   * may go down.
   */
  #isKnownToBeOut(id: string): boolean {
    const machines = this.#machinesOf(id);
    if (machines.length === 0 || this.#held.has(id)) return false;
    const since = Math.max(
      this.#releasedAt.get(id) ?? 0,
      ...machines.map(({ outSince = this.#cluster.now }) => outSince),
    );
    if (this.#cluster.now - since < knownAfterMs) return false;
    return machines.every(({ isInService }) => !isInService);
  }

  /**
   * Checks that the machine that went down is back when the slot is released, or one that cannot be
   * told from it.
   */
  #checkReturn(grant: string, record: HostRecord | undefined): void {
    const departure = this.#departures.get(grant);
    if (departure === undefined || (record?.state !== 'done' && record?.state !== 'failed')) return;
    const { machine, at } = departure;
    const back = this.#observed.machines().find((one) => one.currentBoot === record.bootId);
    if (back === machine) {
      if (machine.isContainer) this.reach('a planned reboot of a system container');
      return;
    }
    if (back?.isLike(machine) && back.bootedAt >= at - clockErrorMs) {
      this.reach('a slot released by a clone that cannot be told from the host');
      return;
    }
    this.#violations.push(
      `${record.id} released the slot ${grant} in boot "${record.bootId}" of another machine`,
    );
  }
}

/** Returns whether a host in this state may have released its slot. */
function isRelease(record: HostRecord | undefined): boolean {
  switch (record?.state) {
    case undefined: // decommissioned
    case 'done':
      return true;
    case 'failed':
      return record.failure !== undefined;
    case 'waiting':
      return record.request?.gaveBack !== undefined;
    case 'idle':
      return record.isDrained === true;
    default:
      return false;
  }
}
