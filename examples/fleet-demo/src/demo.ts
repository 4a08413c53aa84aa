import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { type FleetStatus, Operator } from '@lockstep/reboot-coordinator';
import {
  fleetPolicy,
  groupPolicy,
  groups,
  kernelAfter,
  type Pace,
  requestEveryMs,
  updateKey,
} from './demo-settings.ts';
import { GroupProxy } from './group-proxy.ts';
import { get } from './http-get.ts';
import { Machine } from './machine.ts';
import type { Ports } from './machine-messages.ts';
import { Outages } from './outages.ts';
import { Store } from './store-cluster.ts';

export interface DemoOptions {
  readonly directory: string;
  readonly pace: Pace;
  /** Whether the limits apply. If false, all hosts of a group may go down at the same time. */
  readonly limited: boolean;
  readonly signal: AbortSignal;
}

/** A group with the measurements of its proxy and its machines. */
export interface GroupParts {
  readonly proxy: GroupProxy;
  readonly machines: readonly Machine[];
  readonly outages: Outages;
}

const firstVersion = kernelAfter(0);
const statusMsMax = 2_000;
const pollMs = 100;
const startMsMax = 60_000;

/** Runs the store, the machines, the proxies and the load. */
export class Demo {
  readonly groups: ReadonlyMap<string, GroupParts>;
  readonly store: Store;
  readonly #options: DemoOptions;
  readonly #client: Client;
  readonly #operator: Operator;
  readonly #loads: Load[] = [];
  /** The version that breaks the app. */
  #badVersion: string | undefined;

  private constructor(options: DemoOptions, store: Store) {
    this.#options = options;
    this.store = store;
    this.#client = new Client({ endpoints: store.endpoints });
    this.#operator = new Operator(this.#client, { by: 'the demo' });
    this.groups = new Map(
      groups.map(({ name, hosts }) => {
        const proxy = new GroupProxy(name, hosts);
        const outages = new Outages(() => performance.now());
        const machines = hosts.map((host) => this.#machine(host, { name, proxy, outages }));
        return [name, { proxy, machines, outages }];
      }),
    );
  }

  static async plan(options: DemoOptions): Promise<Demo> {
    return new Demo(options, await Store.plan(options.directory));
  }

  /** Resolves when the store serves, and has the policies of the fleet. */
  async startStore(): Promise<void> {
    const { pace, limited } = this.#options;
    await this.store.start();
    for (const group of groups) {
      await this.#operator.setGroup(group.name, groupPolicy(group, pace, limited));
    }
    await this.#operator.setFleet(fleetPolicy(limited));
    await this.#client.put(updateKey, firstVersion);
  }

  /**
   * Resolves when all hosts serve the first version and are in rotation.
   * @throws Error on a timeout.
   */
  async startHosts(): Promise<void> {
    for (const machine of this.machines) machine.start();
    await this.#until('all hosts are ready', () =>
      this.#all(({ proxy }) => proxy.areAllInRotation),
    );
    for (const { proxy } of this.groups.values()) {
      this.#loads.push(new Load(await proxy.listen(), requestEveryMs));
    }
    await this.#until('all hosts are registered', async () => {
      const status = await this.status();
      return status?.hosts.length === this.machines.length;
    });
  }

  get machines(): readonly Machine[] {
    return [...this.groups.values()].flatMap(({ machines }) => machines);
  }

  /** The machines know this better than the fleet's status, which an operator can override. */
  get brokenMachines(): readonly Machine[] {
    return this.machines.filter(({ boot }) => boot?.isBroken);
  }

  get areAllInRotation(): boolean {
    return this.#all(({ proxy }) => proxy.areAllInRotation);
  }

  /** Publishes an update. A bad update breaks the app on every host that boots into it. */
  async publish(version: string, isBad: boolean): Promise<void> {
    this.#badVersion = isBad ? version : undefined;
    for (const { proxy, outages } of this.groups.values()) {
      proxy.reset();
      outages.reset();
    }
    await this.#client.put(updateKey, version);
  }

  /** Rolls back the hosts that the bad update has broken, and keeps it from breaking any more. */
  repair(): void {
    this.#badVersion = undefined;
    for (const machine of this.brokenMachines) machine.rollBack();
  }

  /**
   * Requests a reboot of the repaired hosts, like `lockstep reboot now`. Otherwise a failed host
   * would wait for minutes.
   */
  async hurry({ hosts }: FleetStatus): Promise<void> {
    for (const { id, whyNot = [] } of hosts) {
      if (whyNot.some(({ kind, until }) => kind === 'later' && until !== undefined))
        await this.#operator.now(id, 'it was repaired');
    }
  }

  /** Returns the status of the fleet; undefined while the store does not respond. */
  async status(): Promise<FleetStatus | undefined> {
    try {
      return await this.#operator.status({ timeoutMs: statusMsMax });
    } catch {
      return undefined;
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#loads.map((load) => load.stop()));
    await Promise.all([...this.groups.values()].map(({ proxy }) => proxy.close()));
    await Promise.all(this.machines.map((machine) => machine.stop()));
    await this.#client.close();
    await this.store.stop();
  }

  #machine(
    name: string,
    group: { readonly name: string; readonly proxy: GroupProxy; readonly outages: Outages },
  ): Machine {
    const { proxy, outages } = group;
    const options = {
      name,
      group: group.name,
      endpoints: this.store.endpoints,
      pace: this.#options.pace,
      works: (version: string) => version !== this.#badVersion,
      events: {
        up: (ports: Ports) => {
          outages.set(name, false);
          proxy.serves(name, ports);
        },
        down: () => outages.set(name, true),
      },
    };
    return new Machine(options, firstVersion);
  }

  #all(condition: (group: GroupParts) => boolean): boolean {
    return [...this.groups.values()].every(condition);
  }

  async #until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const timeoutAt = performance.now() + startMsMax;
    while (!(await condition())) {
      this.#options.signal.throwIfAborted();
      if (performance.now() > timeoutAt)
        throw new Error(`timed out after ${startMsMax / 1000} s waiting until ${what}`);
      await sleep(pollMs);
    }
  }
}

/**
 * The load generator's request timeout. The proxy counts a request as failed when the client
 * disconnects.
 */
const timeoutMs = 10_000;

/** Sends requests at a constant rate, without waiting for responses. */
class Load {
  readonly #inFlight = new Set<Promise<boolean>>();
  readonly #timer: NodeJS.Timeout;

  constructor(port: number, everyMs: number) {
    this.#timer = setInterval(() => {
      // Ignore the result: the proxy counts failures.
      const call: Promise<boolean> = get(port, '/', timeoutMs).then(
        () => this.#inFlight.delete(call),
        () => this.#inFlight.delete(call),
      );
      this.#inFlight.add(call);
    }, everyMs);
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#inFlight);
  }
}
