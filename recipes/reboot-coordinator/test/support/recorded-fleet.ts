import type {
  Calendar,
  FailureRecord,
  FleetPolicy,
  GroupPolicy,
  HostRecord,
  Limit,
  Order,
} from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';

/** Hosts that share a limit: a group, a zone or the fleet. */
export interface SharedLimit {
  readonly scope: 'group' | 'zone' | 'fleet';
  readonly hosts: readonly HostRecord[];
  /** The number of hosts that may be down concurrently. */
  readonly downMax: number;
  /** Set after a recent policy change that permits more hosts, but only after a delay. */
  readonly slowed?: DelayedRaise | undefined;
}

/**
 * If more than `downMax` hosts are down, at most one may have been granted its slot since the
 * change.
 */
export interface DelayedRaise {
  readonly downMax: number;
  /** The slots that were held at the time of the change. */
  readonly held: ReadonlySet<string>;
}

/** The part of a policy that says how many hosts may be down concurrently. */
interface Allowance {
  readonly limit?: Limit | undefined;
  readonly writeOff?: number | undefined;
}

interface AllowanceChange {
  /** A group, or the scope of all others. */
  readonly name: string;
  readonly before: Allowance;
  readonly after: Allowance;
  readonly atMs: number;
  /** The hosts at the time of the change. */
  readonly hosts: readonly HostRecord[];
}

/**
 * For this long, a change that lets several more hosts go down lets only one more go, because it
 * may be a typo. A coordinator may see the change a few seconds before the monitor does.
 */
const raiseDelayMs = 5 * 60_000 - 5_000;

const readMs = 2_000;

/** The records of a fleet in the store, and what they permit, without the code under test. */
export class RecordedFleet {
  readonly keys = new FleetKeys();
  readonly hosts = new Map<string, HostRecord>();
  readonly #groups = new Map<string, GroupPolicy>();
  #policy: FleetPolicy = {};
  /** Requests to reboot now. */
  readonly #manualReboots = new Map<string, Order>();
  readonly #failures = new Map<string, FailureRecord>();
  /** The keys of pauses and open breakers. */
  readonly #stops = new Set<string>();
  readonly #changes: AllowanceChange[] = [];
  readonly #registeredAtMs = new Map<string, number>();

  /** @param value undefined for a deleted key. */
  apply(key: string, value: string | undefined, atMs: number): void {
    const what = this.keys.read(key);
    const json = recordIn(value);
    const before = what?.kind === 'group' ? this.#groups.get(what.group) : undefined;
    // Hosts of a new group have waited for its limit.
    if (what?.kind === 'group' && before !== undefined && json !== undefined) {
      const hosts = this.#hostsBefore(atMs);
      this.#changes.push({ name: nameOf(what.group), before, after: json, atMs, hosts });
    }
    if (what?.kind === 'fleet') this.#changeFleet(json ?? {}, atMs);
    if (what?.kind === 'host') {
      if (!this.hosts.has(what.host)) this.#registeredAtMs.set(what.host, atMs);
      setOrDelete(this.hosts, what.host, json);
    }
    if (what?.kind === 'group') setOrDelete(this.#groups, what.group, json);
    if (what?.kind === 'failure') setOrDelete(this.#failures, key, json);
    if (what?.kind === 'now') setOrDelete(this.#manualReboots, what.host, json);
    if (value === undefined) this.#stops.delete(key);
    else if (key.startsWith(this.keys.pauses) || key.startsWith(this.keys.halts))
      this.#stops.add(key);
  }

  /** Returns the hosts that a change considers, which are read just before it is written. */
  #hostsBefore(atMs: number): HostRecord[] {
    const isKnown = ({ id }: HostRecord): boolean =>
      atMs - (this.#registeredAtMs.get(id) ?? 0) > readMs;
    return [...this.hosts.values()].filter(isKnown);
  }

  #changeFleet(after: FleetPolicy, atMs: number): void {
    const before = this.#policy;
    this.#policy = after;
    const zones = { before: { limit: before.zoneLimit }, after: { limit: after.zoneLimit } };
    const hosts = this.#hostsBefore(atMs);
    this.#changes.push(
      { name: 'fleet', before, after, atMs, hosts },
      { name: 'zone', ...zones, atMs, hosts },
    );
  }

  /** Returns the limits that apply to a host. */
  limitsOf({ group, zone }: HostRecord, wallMs: number): SharedLimit[] {
    const shared = (
      scope: SharedLimit['scope'],
      isIn: (host: HostRecord) => boolean,
      allowance: Allowance,
    ): SharedLimit => {
      const name = scope === 'group' ? nameOf(group) : scope;
      const hosts = [...this.hosts.values()].filter(isIn);
      const downMax = downMaxOf(allowance, hosts.length);
      return { scope, hosts, downMax, slowed: this.#slowedBy(name, isIn, wallMs) };
    };
    const ofGroup = this.#groups.get(group) ?? { limit: { count: 0 } };
    return [
      shared('group', (host) => host.group === group, ofGroup),
      shared('zone', (host) => zone !== undefined && host.zone === zone, {
        limit: this.#policy.zoneLimit,
      }),
      shared('fleet', () => true, this.#policy),
    ];
  }

  /** Returns the strictest rule that follows from the orders of the last minutes. */
  #slowedBy(
    name: string,
    isIn: (host: HostRecord) => boolean,
    wallMs: number,
  ): DelayedRaise | undefined {
    let slowed: DelayedRaise | undefined;
    for (const change of this.#changes) {
      if (change.name !== name || wallMs - change.atMs > raiseDelayMs) continue;
      const hosts = change.hosts.filter(isIn);
      const before = downMaxOf(change.before, hosts.length);
      const after = downMaxOf(change.after, hosts.length);
      // This change reverts an earlier one.
      if (slowed !== undefined && after <= slowed.downMax + 1) slowed = undefined;
      // Of a single host, or if all could go before, no more go.
      if (after <= before + 1 || hosts.length <= Math.max(1, before)) continue;
      const held = new Set(hosts.flatMap(({ grant }) => grant?.id ?? []));
      const count = [...this.hosts.values()].filter(isIn).length;
      slowed ??= { downMax: downMaxOf(change.before, count), held };
    }
    return slowed;
  }

  /** Returns whether the windows of the fleet and the group are open for a host. */
  isOpen({ id, group }: HostRecord, wallMs: number): boolean {
    if (this.#manualReboots.get(id)?.ignoresWindows === true) return true;
    return [this.#policy, this.#groups.get(group) ?? {}].every((one) => isOpen(one, wallMs));
  }

  /**
   * Returns whether a pause, a halt, other hosts' failures or its own recent reboots keep a host
   * from rebooting.
   */
  isStopped({ id, group, request, loop }: HostRecord, wallMs: number): boolean {
    const { target, notBefore = 0 } = request ?? {};
    const failures = [...this.#failures.values()].filter(({ version }) => version === target);
    const { bootsMax = 3 } = this.#groups.get(group) ?? {};
    return (
      this.keys.pausesAndHalt(group, id, target).some((key) => this.#stops.has(key)) ||
      (target !== undefined && failures.length >= (this.#policy.breakAfter ?? 3)) ||
      (loop !== undefined && loop.boots >= bootsMax) ||
      notBefore > wallMs
    );
  }
}

function setOrDelete<Value>(map: Map<string, Value>, key: string, value: Value | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

/** Returns undefined for a deleted or damaged record. */
export function recordIn(text = ''): ReturnType<typeof JSON.parse> {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function nameOf(group: string): string {
  return `group ${group}`;
}

function downMaxOf({ limit, writeOff = 0 }: Allowance, hosts: number): number {
  return slotsOf(limit, hosts) + writeOff;
}

function slotsOf(limit: Limit | undefined, hosts: number): number {
  if (limit === undefined) return hosts;
  if ('count' in limit) return limit.count;
  return Math.max(1, Math.floor((hosts * limit.percent) / 100));
}

/** Knows only windows such as `daily 00:05-00:10`, in UTC. Others are open. */
function isOpen({ windows = [], timeZone }: Calendar, wallMs: number): boolean {
  const minute = (wallMs / 60_000) % 1440;
  const isIn = (window: string): boolean => {
    const times = /^daily (\d\d):(\d\d)-(\d\d):(\d\d)$/.exec(window)?.slice(1).map(Number);
    const [hour = 0, from = 0, lastHour = 24, to = 0] = times ?? [];
    return minute >= hour * 60 + from && minute < lastHour * 60 + to;
  };
  return windows.length === 0 || timeZone !== undefined || windows.some(isIn);
}
