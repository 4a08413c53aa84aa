import { Operator } from '@lockstep/reboot-coordinator';
import { hostLines } from '@lockstep/reboot-coordinator/internal/description';
import { openFleet, type TestFleet } from '../fleet.ts';
import { slowly } from '../operator-events.ts';
import { followStatus } from '../status-reader.ts';
import type { Chance, StormEvents } from '../storm-scene.ts';
import { Checker, type Rule } from './checker.ts';
import { type Service, type Setup, Tier } from './service.ts';

export interface ApplicationReport {
  /** The first violation of each rule. */
  readonly violations: ReadonlyMap<Rule, string>;
  readonly reached: ReadonlyMap<string, number>;
}

const minuteMs = 60_000;
const rounds = 12;
/** Longer than the longest pause of a host between two attempts. */
const patchedMsMax = 6 * 60 * minuteMs;

/**
 * Updates five web servers and three databases while their services, machines and detectors fail,
 * often during the drain of a neighbor. Then all faults end, and all hosts must get the last
 * update.
 */
export async function badDays(seed: number, chance: Chance): Promise<ApplicationReport> {
  const hostsCoordinate = chance.oneIn(3);
  const fleet = await openFleet({ seed, hostsCoordinate, heartbeatMs: 1_000 });
  try {
    const days = new BadDays(fleet, chance);
    await days.run();
    return { violations: days.checker.violations, reached: fleet.monitor.reached };
  } finally {
    await fleet.close();
  }
}

class BadDays {
  readonly checker: Checker;
  readonly #fleet: TestFleet;
  readonly #chance: Chance;
  readonly #tiers: readonly Tier[];
  readonly #operator: Operator;
  readonly #blind = new Set<Service>();
  /** When the last fault ends. */
  #calmAt = 0;
  #version = 1;

  constructor(fleet: TestFleet, chance: Chance) {
    this.#fleet = fleet;
    this.#chance = chance;
    this.checker = new Checker(fleet);
    this.#operator = new Operator(fleet.cluster.client(), { by: 'tester' });
    const setups = [setupOf('web', 5, 1 + chance.below(2), chance), setupOf('db', 3, 1, chance)];
    this.#tiers = setups.map((setup) => new Tier(fleet, setup, this.checker));
    fleet.checkConditions = (conditions) =>
      conditions.find((condition) => {
        const [name, what = ''] = condition.split('/');
        return !this.#tiers.find(({ setup }) => `key:${setup.name}` === name)?.isMet(what);
      });
  }

  async run(): Promise<void> {
    const fleet = this.#fleet;
    const chance = this.#chance;
    for (const { setup } of this.#tiers) {
      const conditions = setup.conditions.map((what) => `key:${setup.name}/${what}`);
      const limit = { count: setup.limit };
      await fleet.group(setup.name, { limit, conditions, overdueAfterMs: 10 * minuteMs });
    }
    await this.#pass(minuteMs);
    for (let round = 0; round < rounds; round++) {
      const tier = chance.pick(this.#tiers);
      if (round % 4 === 0) this.#update();
      if (chance.oneIn(2)) this.#trouble(tier, chance.pick(tier.services));
      else this.#troubleInDrain(tier);
      await this.#pass(5_000 + chance.below(5 * minuteMs));
      if (chance.oneIn(4)) await this.#followStatus();
    }
    for (const tier of this.#tiers) tier.onDrain = undefined;
    do await this.#pass(2 * minuteMs);
    while (fleet.cluster.now < this.#calmAt);
    this.#update();
    await this.#awaitPatched();
  }

  #update(): void {
    this.#version++;
    for (const { habits } of this.#fleet.machines.values()) habits.installed = `v${this.#version}`;
  }

  #troubleInDrain(tier: Tier): void {
    tier.onDrain = (drained) => {
      tier.onDrain = undefined;
      const other = this.#chance.pick(tier.services.filter((service) => service !== drained));
      this.#fleet.monitor.reach('trouble during a drain');
      this.#fleet.cluster.clock.after(this.#chance.below(tier.setup.drainMs), () =>
        this.#trouble(tier, other),
      );
    };
  }

  #trouble(tier: Tier, service: Service): void {
    const { cluster, monitor } = this.#fleet;
    const ms = this.#chance.oneIn(8) ? 25 * minuteMs : 10_000 + this.#chance.below(5 * minuteMs);
    this.#calmAt = Math.max(this.#calmAt, cluster.now + ms);
    const atEnd = (end: () => unknown): unknown => cluster.clock.after(ms, end);
    const events = { ...this.#faults(service, ms, atEnd), ...this.#operatorActions(tier, atEnd) };
    const [name, run] = this.#chance.pick(Object.entries(events));
    monitor.reach(name);
    void run();
  }

  #faults(service: Service, ms: number, atEnd: (end: () => unknown) => unknown): StormEvents {
    const { machine, tier } = service;
    const breakService = (): void => {
      service.setBroken(true);
      atEnd(() => service.setBroken(false));
    };
    return {
      'a service that dies': breakService,
      'another service that dies': breakService,
      'a machine that dies': () => service.crash(ms),
      'an agent that dies': () => {
        machine.killAgent();
        atEnd(() => machine.isUp && !machine.hasAgent && machine.startAgent());
      },
      'a broken detector': () => {
        this.#blind.add(service);
        machine.need({ needed: 'unknown', why: 'the repository does not answer' });
        atEnd(() => this.#blind.delete(service) && machine.need(undefined));
      },
      'a backup': () => {
        tier.troubleAt = this.#fleet.cluster.now;
        tier.backupSince ??= tier.troubleAt;
        atEnd(() => {
          tier.backupSince = undefined;
        });
      },
    };
  }

  #operatorActions(tier: Tier, atEnd: (end: () => unknown) => unknown): StormEvents {
    const { cluster } = this.#fleet;
    const operator = this.#operator;
    const { name: group, limit } = tier.setup;
    const stop = async (kind: 'blackout' | 'pause', begin: Order, end: Order): Promise<void> => {
      if (tier.stoppedSince.has(kind)) return;
      await begin();
      tier.stoppedSince.set(kind, cluster.now);
      atEnd(() => tier.stoppedSince.delete(kind) && end());
    };
    return {
      'a blackout': () =>
        stop(
          'blackout',
          () => operator.setGroup(group, { blackouts: ['daily 00:00-24:00'] }),
          () => operator.setGroup(group, { blackouts: [] }),
        ),
      'a pause': () =>
        stop(
          'pause',
          () => operator.pause({ group }, 'a doubt'),
          () => operator.resume({ group }),
        ),
      'a limit without its percent sign': async () => {
        await operator.setGroup(group, { limit: { count: 25 } }, slowly);
        atEnd(() => operator.setGroup(group, { limit: { count: limit } }, slowly));
      },
    };
  }

  async #pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= minuteMs) {
      await this.#fleet.pass(Math.min(left, minuteMs));
      await this.checker.checkMessages(this.#tiers, this.#blind);
    }
  }

  /** Resolves whatever is waiting for an operator, such as a halted rollout. */
  async #followStatus(): Promise<void> {
    const fleet = this.#fleet;
    if (this.#tiers.some(({ stoppedSince }) => stoppedSince.has('pause'))) return;
    const reader = { isLost: () => false, verbs: ['resume'] };
    await fleet.run(followStatus(fleet.operator, await fleet.status(), reader));
  }

  async #awaitPatched(): Promise<void> {
    const fleet = this.#fleet;
    const services = this.#tiers.flatMap((tier) => tier.services);
    const end = fleet.cluster.now + patchedMsMax;
    while (services.some(({ needsReboot, outSince }) => needsReboot || outSince !== undefined)) {
      if (fleet.cluster.now > end) {
        const { hosts, at } = await fleet.status();
        const lines = hosts.flatMap((host) => hostLines(host, at));
        return this.checker.violate(
          'the fleet was not patched after all faults had ended',
          lines.join('\n'),
        );
      }
      await this.#followStatus();
      await this.#pass(3 * minuteMs);
    }
  }
}

type Order = () => Promise<unknown>;

function setupOf(name: string, size: number, limit: number, chance: Chance): Setup {
  return {
    name,
    size,
    limit,
    check: chance.pick(['own', 'own', 'all']),
    drain: chance.pick(['balancer', 'stop']),
    drainMs: 1_000 + chance.below(minuteMs),
    startMs: chance.below(30_000),
    conditions: chance.pick([[], ['idle'], ['idle', 'whole']]),
  };
}
