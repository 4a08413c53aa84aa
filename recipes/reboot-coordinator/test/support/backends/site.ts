/** Simulated machines that run the real `Service` behind models of HAProxy. */
import { pause } from '@lockstep/client';
import type { Version } from '../../../../../test/support/versions.ts';
import { documentedResult } from '../../../src/agent/check-outcome.ts';
import { BalancedService, type Dependencies } from '../../../src/balancer/balanced-service.ts';
import { parseServers } from '../../../src/balancer/stats-page.ts';
import type { Machine, TestFleet } from '../fleet.ts';
import { HaproxyModel, type ServerLine } from './haproxy-model.ts';
import type { Topology } from './topologies.ts';

/** Services keep running for a moment after the reboot command. */
const shutdownMs = 6_000;

export class SiteHost {
  readonly name: string;
  readonly address: string;
  /** Both are undefined outside the fleet. */
  machine: Machine | undefined;
  service: BalancedService | undefined;
  /** Whether its application or its HAProxy has crashed. */
  isBroken = false;
  /** How long its requests last after a drain begins. */
  drainMs = 0;
  busyUntil = 0;
  runsUntil = 0;

  constructor(name: string, address: string) {
    this.name = name;
    this.address = address;
  }
}

export interface Line extends ServerLine {
  readonly host: SiteHost;
  /** For example a replica, in a backend that routes to the primary. */
  readonly isAlwaysDown: boolean;
}

export class Site {
  readonly fleet: TestFleet;
  readonly topology: Topology;
  readonly lines: readonly Line[];
  readonly balancers: ReadonlyMap<SiteHost, HaproxyModel>;
  onDrain = (_: SiteHost): void => {};
  onReboot = (_: SiteHost): void => {};
  readonly #hosts = new Map<string, SiteHost>();

  constructor(fleet: TestFleet, topology: Topology) {
    this.fleet = fleet;
    this.topology = topology;
    this.lines = Object.entries(topology.backends).flatMap(([backend, servers]) =>
      servers.map((text) => this.#lineOf(backend, text)),
    );
    const { balancers = ['balancer'] } = topology;
    this.balancers = new Map(balancers.map((name) => [this.host(name), this.#newModel()]));
  }

  get members(): SiteHost[] {
    return [...this.#hosts.values()].filter(({ machine }) => machine !== undefined);
  }

  get pages(): string[] {
    return [...this.balancers.keys()].map(({ address }) => `http://${address}:8404/`);
  }

  host(name: string): SiteHost {
    const host = this.#hosts.get(name) ?? new SiteHost(name, `10.0.0.${this.#hosts.size + 1}`);
    this.#hosts.set(name, host);
    return host;
  }

  works(host: SiteHost): boolean {
    const isUp = host.machine?.isUp !== false || this.fleet.cluster.now < host.runsUntil;
    return isUp && !host.isBroken;
  }

  /** Starts an agent on the host, wired as `LinuxHost` wires it. */
  join(host: SiteHost, group: string, version: Version): void {
    const { cluster } = this.fleet;
    const machine = this.fleet.add(host.name, { group, pollMs: 30_000, ttl: 60 }, version);
    const serves = this.topology.unaware?.includes(group) !== true;
    let isDrained = false;
    let onChange = (): void => {};
    const start = (): BalancedService =>
      new BalancedService({
        served: serves ? { host: '127.0.0.1', port: 8080 } : undefined,
        agentCheck: serves ? { port: 2382 } : undefined,
        healthPort: undefined,
        ...{ hasDrainCommand: false, drainMs: 600_000, isDrained },
        notes: { has: () => false, keep: async () => {} },
        ...{ log: () => {}, onChange: () => onChange() },
        dependencies: this.#dependenciesOf(host),
      });
    let service = start();
    Object.assign(host, { machine, service });
    machine.habits.comesUp = () => {
      service = start();
      host.service = service;
    };
    machine.habits.goesDown = () => {
      host.runsUntil = cluster.now + shutdownMs;
      this.onReboot(host);
    };
    Object.assign(machine, {
      abilities: async () => ({ knowsTarget: true, hasChecks: true, askedBy: service.askedBy }),
      watchNeed: async (callback) => {
        onChange = callback;
      },
      setBalancers: (pages, name) => service.setPages(pages, name),
      backends: (pages, signal) => service.backends(pages, signal),
      whyOnlyBalancer: (groups, signal) => service.whyOnlyBalancer(groups, signal),
      otherBalancers: (groups, signal) => service.otherBalancers(groups, signal),
      inRotation: async (signal, isDecisive) =>
        documentedResult(await service.rotation(signal, isDecisive)),
      obstacle: (signal) => service.obstacle(signal),
      check: async (_, signal) =>
        serves && host.isBroken
          ? { isGreen: false, why: 'connection refused' }
          : documentedResult(await service.check({ env: {}, timeoutMs: 1_000, signal })),
      drain: async (_facts, _signal, onWait, canceled) => {
        if (!serves) return { isDone: true };
        if (!isDrained) this.onDrain(host);
        isDrained = true;
        host.busyUntil = cluster.now + host.drainMs;
        return service.drain(canceled, onWait);
      },
      undrain: (_, signal) => {
        isDrained = false;
        return service.undrain(signal);
      },
    });
  }

  #lineOf(backend: string, text: string): Line {
    const [server = '', ...words] = text.split(' ');
    const [name = '', port = '8080'] = server.split(':');
    const host = this.host(name);
    return {
      ...{ backend, name: `${name}-${port}`, host, address: host.address, port: Number(port) },
      isBackup: words.includes('backup'),
      hasAgentCheck: !words.includes('no-agent-check'),
      isAlwaysDown: words.includes('down'),
    };
  }

  #newModel(): HaproxyModel {
    return new HaproxyModel(this.lines, {
      isHealthy: ({ host, isAlwaysDown }: Line) => this.works(host) && !isAlwaysDown,
      agentWeight: ({ host: { machine, service } }: Line) =>
        machine?.hasAgent ? (service?.isServing ? 1 : 0) : undefined,
      openRequests: ({ host }: Line) => (this.fleet.cluster.now < host.busyUntil ? 1 : 0),
    });
  }

  #dependenciesOf(host: SiteHost): Dependencies {
    const { clock } = this.fleet.cluster;
    return {
      time: { now: () => clock.now(), pause: (ms, signal) => pause(clock, ms, signal) },
      addresses: () => ['127.0.0.1', host.address],
      resolve: async (name) => [name],
      isListening: async () => this.balancers.has(host) && this.works(host),
      accepts: async () => this.works(host),
      connections: async () => [],
      containerConnections: async () => [],
      read: async (page) => {
        const from = new URL(page).hostname;
        for (const [balancer, model] of this.balancers) {
          if (balancer.address === from && this.works(balancer))
            return { kind: 'read', from, rows: parseServers(model.csv()) };
        }
        return { kind: 'unreadable', why: `cannot read ${page}: connection refused` };
      },
    };
  }
}
