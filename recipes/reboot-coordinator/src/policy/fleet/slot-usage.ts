import { slotsOf } from '../records/limit.ts';
import type { Limit } from '../records/policy-settings.ts';
import type { HostRecord } from '../records/record-types.ts';

/**
 * How a host counts against the limits.
 * - `busy`: it holds a slot, and is neither failed nor overdue.
 * - `lost`: it is failed or overdue, or it has no slot and is disconnected, just started or
 *   unhealthy.
 * - `asked`: it was up, but hasn't yet responded to a request to rerun its checks.
 * - `silent`: it has no agent and hasn't requested a slot recently. It may be gone, so percentage
 *   limits exclude it.
 */
export type Availability = 'up' | 'busy' | 'lost' | 'asked' | 'silent';

/** The hosts that a decision does not count. */
export interface IgnoredHosts {
  readonly ids?: readonly string[] | undefined;
  /** Whether to ignore every host that is down, so that only `busy` hosts count. */
  readonly allDown?: boolean | undefined;
  /** Whether no host counts, because the requesting host is out of rotation anyway. */
  readonly all?: boolean | undefined;
}

/** Counts the hosts that share a limit. */
export class SlotUsage {
  hosts = 0;
  agents = 0;
  /** For each availability, the names of its hosts by ID. */
  readonly #names = {
    up: new Map<string, string>(),
    busy: new Map<string, string>(),
    lost: new Map<string, string>(),
    asked: new Map<string, string>(),
    silent: new Map<string, string>(),
  };
  /** The lost hosts whose agents were stopped permanently, and which will therefore be removed. */
  readonly #leaving = new Set<string>();

  add({ id, name = id, via, leftAt, slot }: HostRecord, use: Availability, by: 1 | -1): void {
    if (by === -1) this.#leaving.delete(id);
    else if (use === 'lost' && leftAt !== undefined && slot === undefined) this.#leaving.add(id);
    this.hosts += by;
    if (via === 'agent') this.agents += by;
    if (by === 1) this.#names[use].set(id, name);
    else this.#names[use].delete(id);
  }

  get busy(): number {
    return this.#names.busy.size;
  }

  get lost(): number {
    return this.#names.lost.size;
  }

  count(use: Availability, { ids = [], allDown = false, all = false }: IgnoredHosts = {}): number {
    if (all || (allDown && use !== 'busy')) return 0;
    const names = this.#names[use];
    return names.size - ids.filter((id) => names.has(id)).length;
  }

  /** Returns how many of the lost hosts will be removed automatically. */
  leaving({ ids = [] }: IgnoredHosts = {}): number {
    return this.#leaving.size - ids.filter((id) => this.#leaving.has(id)).length;
  }

  /** Returns the IDs and names of the hosts with this availability, in no particular order. */
  entries(use: Availability, { ids = [] }: IgnoredHosts = {}): [id: string, name: string][] {
    return [...this.#names[use]].filter(([id]) => !ids.includes(id));
  }

  /** Returns the number of used slots. Up to `writeOff` lost hosts do not use up a slot. */
  taken(writeOff: number, ignored?: IgnoredHosts): number {
    return this.count('busy', ignored) + Math.max(0, this.count('lost', ignored) - writeOff);
  }

  slots(limit: Limit): number {
    return slotsOf(limit, this.hosts - this.#names.silent.size);
  }

  isFull(limit: Limit | undefined, writeOff: number, ignored?: IgnoredHosts): boolean {
    return limit !== undefined && this.taken(writeOff, ignored) >= this.slots(limit);
  }
}
