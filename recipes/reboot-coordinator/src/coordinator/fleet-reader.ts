import type { CallOptions } from '@lockstep/client';
import { type FleetStatus, type HostStatus, statusOf } from '../policy/diagnosis/status.ts';
import { Fleet } from '../policy/fleet/fleet.ts';
import type { Circumstances } from '../policy/rules/decision-inputs.ts';
import { applyRecord } from '../store/fleet-feed.ts';
import type { FleetStore } from '../store/fleet-store.ts';
import { isMemberWaiting, memberFaultOf } from '../store/member-health.ts';
import { readCoordination } from './coordinator-state.ts';
import { type HostPreview, previewHost } from './host-preview.ts';
import { type ObserveOptions, observeFleet } from './observe-fleet.ts';
import type { FleetSnapshot } from './write-blocks-and-halts.ts';

export interface CurrentFleet {
  readonly fleet: Fleet;
  readonly context: Circumstances;
  readonly warnings: readonly string[];
}

/** Reads a fleet on demand. `Operator` converts the results to their documented form. */
export class FleetReader {
  readonly #store: FleetStore;

  constructor(store: FleetStore) {
    this.#store = store;
  }

  async status(call: CallOptions = {}): Promise<FleetStatus> {
    const { fleet, context, warnings } = await this.readAll(call);
    return { ...statusOf(fleet, context), warnings };
  }

  observe(options: ObserveOptions): AsyncGenerator<FleetStatus, never> {
    return observeFleet(this.#store, options, (status) => status);
  }

  async preview(what: HostPreview, call: CallOptions = {}): Promise<HostStatus> {
    await this.syncClock(call);
    const fleet = await this.read(call);
    const { member } = what.facts;
    const { context } = await this.#readContext(member !== undefined, call);
    return previewHost(fleet, what, context);
  }

  async readAll(call: CallOptions): Promise<CurrentFleet> {
    await this.syncClock(call);
    const fleet = await this.read(call);
    return { fleet, ...(await this.#readContext(isMemberWaiting(fleet), call)) };
  }

  async #readContext(hasMember: boolean, call: CallOptions): Promise<Omit<CurrentFleet, 'fleet'>> {
    const { warnings, clockFault } = await readCoordination(this.#store, call);
    const memberFault = hasMember ? await memberFaultOf(this.#store.client, call) : undefined;
    return { warnings, context: { now: this.#store.clock.now(), clockFault, memberFault } };
  }

  /** Reads the fleet's records, which are at least as recent as the returned revision. */
  async readSnapshot(call: CallOptions): Promise<FleetSnapshot> {
    const { header } = await this.#store.client.range(this.#store.keys.guard, call);
    return { fleet: await this.read(call), revision: header.revision };
  }

  async read(call: CallOptions): Promise<Fleet> {
    const fleet = new Fleet(this.#store.keys);
    for await (const kv of this.#store.client.scan({ prefix: this.#store.keys.root }, call)) {
      applyRecord(fleet, kv);
    }
    return fleet;
  }

  async syncClock(call: CallOptions): Promise<void> {
    if (!this.#store.clock.isKnown) await this.#store.clock.sync(call);
  }
}
