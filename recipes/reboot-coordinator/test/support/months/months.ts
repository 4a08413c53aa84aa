import { Operator } from '@lockstep/reboot-coordinator';
import { skipTime } from '../../../../../test/support/time/skip-time.ts';
import { brief, openFleet, type TestFleet } from '../fleet.ts';
import { slowly } from '../operator-events.ts';
import type { Chance, StormEvents } from '../storm-scene.ts';
import { Checker, canaryForMs } from './checker.ts';
import { dayMs, defects, hourMs, Server } from './server.ts';

const sizes = { early: 2, web: 3, db: 3 };
const groups = Object.keys(sizes);
const rounds = 12;

/**
 * Runs a fleet through some months of good and bad versions, with an operator who is slow and has
 * routines. Afterwards a good version must reach every host.
 */
export async function months(seed: number, chance: Chance): Promise<Checker> {
  const fleet = await openFleet({ seed, hostsCoordinate: true, heartbeatMs: 1_000 });
  try {
    return await new Months(fleet, chance).run();
  } finally {
    await fleet.close();
  }
}

class Months {
  readonly #fleet: TestFleet;
  readonly #chance: Chance;
  readonly #operator: Operator;
  readonly #checker: Checker;
  #newest = 'v1';
  #isBalancerAway = false;
  /** The machine that has sent the last message. */
  #sender = 'early-1';

  constructor(fleet: TestFleet, chance: Chance) {
    this.#fleet = fleet;
    this.#chance = chance;
    this.#operator = new Operator(fleet.cluster.client(), { by: 'ann' });
    this.#checker = new Checker(fleet);
  }

  async run(): Promise<Checker> {
    await this.#setUp();
    for (let round = 0; round < rounds; round++) {
      const [name, happen] = this.#chance.pick(Object.entries(this.#events));
      this.#checker.reach(name);
      await happen();
      await this.#settle();
      this.#checker.checkHeard();
      await this.#skip(this.#chance.pick([6 * hourMs, 26 * hourMs, 5 * dayMs, 15 * dayMs]));
    }
    if (this.#checker.violations.size === 0) await this.#finish();
    return this.#checker;
  }

  async #setUp(): Promise<void> {
    const [fleet, chance] = [this.#fleet, this.#chance];
    for (const [group, size] of Object.entries(sizes)) {
      const kind = group === 'early' ? 'none' : chance.pick(['none', 'early', 'own']);
      const canary = { early: 'early', own: group }[kind];
      if (canary !== undefined) this.#checker.canaries.set(group, canary);
      // As from a script, so nobody confirms the limit.
      const limit = { count: chance.pick([1, 1, 2, size]) };
      const policy = { limit, soakMs: 5_000, overdueAfterMs: 90_000, canary, canaryForMs };
      await fleet.run(this.#operator.setGroup(group, policy, slowly));
    }
    await fleet.run(this.#operator.setWebhooks(['https://chat.example/hooks/1']));
    fleet.onMessage = (message, sender) => {
      this.#sender = sender;
      this.#checker.hear(message);
    };
    for (const [group, size] of Object.entries(sizes))
      for (let count = 0; count < size; count++) this.#add(group);
    await fleet.pass(30_000);
  }

  #add(group: string): Server {
    const { servers } = this.#checker;
    const number = servers.filter((one) => one.group === group).length + 1;
    const server = new Server(this.#fleet, `${group}-${number}`, group, this.#checker);
    server.machine.habits.undrains = () =>
      this.#isBalancerAway ? { isDone: false, why: 'refused' } : { isDone: true };
    servers.push(server);
    return server;
  }

  get #servers(): Server[] {
    return this.#checker.servers.filter(({ isGone }) => !isGone);
  }

  #release(defect?: (typeof defects)[number]): void {
    const { releases } = this.#checker;
    const name = `v${releases.size + 2}`;
    releases.set(name, { name, defect, showsAfterMs: (2 + this.#chance.below(18)) * hourMs });
    this.#newest = name;
    for (const server of this.#servers) server.install(name);
  }

  readonly #events: StormEvents = {
    'a good update': () => this.#release(),
    'a bad update': () => this.#release(this.#chance.pick(defects)),
    'another bad update': () => this.#release(this.#chance.pick(defects)),
    'a good update while the balancer is away': async () => {
      this.#release();
      this.#isBalancerAway = true;
      await this.#fleet.pass(this.#chance.pick([70_000, 200_000]));
      this.#isBalancerAway = false;
    },
    'a good update during a maintenance': async () => {
      const server = this.#chance.pick(this.#servers);
      const isGood = this.#checker.releaseOf(server.machine.running).defect === undefined;
      if (!isGood || !server.machine.isInService) return;
      // An unhealthy canary looks like a bad update, so the manual recommends a pause.
      const scope = this.#isInCanaryPeriod(server) ? { host: server.id } : undefined;
      if (scope) await this.#fleet.run(this.#operator.pause(scope, 'a maintenance'));
      server.setMaintenance(true);
      await this.#fleet.pass(30_000);
      this.#release();
      await this.#settle();
      if (server.isUnderMaintenance) server.setMaintenance(false);
      if (scope === undefined) return;
      await this.#fleet.pass(30_000);
      await this.#fleet.run(this.#operator.resume(scope));
    },
    'a rollback': () => this.#rollBack(),
    'a rollback, and a resume of all groups': async () => {
      await this.#rollBack();
      await this.#liftHalts();
    },
    'a routine pause': async () => {
      const scope = this.#chance.oneIn(3) ? 'fleet' : { group: this.#chance.pick(groups) };
      await this.#fleet.run(this.#operator.pause(scope, 'a reload'));
      await this.#fleet.run(this.#operator.resume(scope));
    },
    'a replaced host': () => this.#replace(this.#chance.pick(this.#servers)),
    'the sender of messages dies': () =>
      this.#replace(this.#servers.find(({ id }) => id === this.#sender)),
    'nothing happens': () => {},
  };

  #isInCanaryPeriod(server: Server): boolean {
    const { running } = server.machine;
    const isCanary = [...this.#checker.canaries.values()].includes(server.group);
    return (
      isCanary && this.#checker.releases.has(running) && server.healthyMsOn(running) < canaryForMs
    );
  }

  async #rollBack(): Promise<void> {
    this.#checker.forgetRecent();
    for (const server of this.#servers) server.rollBackIfBad();
    await this.#settle();
  }

  async #liftHalts(): Promise<void> {
    for (const group of groups) {
      await this.#fleet.run(this.#operator.resume({ group }));
      this.#checker.haltLifted(group);
    }
  }

  /** The new host comes from an old image. */
  async #replace(server: Server | undefined): Promise<void> {
    if (server === undefined) return;
    this.#checker.forgetRecent();
    server.remove();
    this.#add(server.group).install(this.#newest);
    await this.#fleet.run(this.#operator.decommission(server.id, 'replaced'));
    this.#fleet.machines.delete(server.id);
  }

  /** Runs until no record has changed for longer than a poll, and no host is on its way. */
  async #settle(): Promise<void> {
    const fleet = this.#fleet;
    const isOnItsWay = ({ grant, state }: { grant?: unknown; state: string }): boolean =>
      grant !== undefined && state !== 'failed' && state !== 'overdue';
    for (let time = 0; time < 40; time++) {
      const { grantedAt, released } = fleet.monitor;
      const releases = released.length;
      await fleet.pass(45_000);
      const isQuiet = fleet.monitor.grantedAt === grantedAt && released.length === releases;
      if (isQuiet && ![...fleet.monitor.recorded.hosts.values()].some(isOnItsWay)) return;
    }
    throw new Error(`the fleet does not come to rest: ${brief(await fleet.status())}`);
  }

  /** Skips time in which nothing happens, but at most until a flaw shows. */
  async #skip(ms: number): Promise<void> {
    const fleet = this.#fleet;
    const { cluster, client } = fleet;
    const untilDefect = Math.min(
      ...this.#servers.map(({ failsAt }) => failsAt - cluster.clock.wall()),
    );
    // No host may get a slot before its agent has read the new time, which it does once a minute.
    const key = fleet.monitor.recorded.keys.fleetPause;
    await fleet.run(client.put(key, JSON.stringify({ by: 'the simulation', reason: '', at: 0 })));
    skipTime(cluster, Math.max(0, Math.min(ms, untilDefect)));
    await fleet.pass(61_000);
    for (const server of this.#servers) server.showFlawIfDue();
    await fleet.run(client.delete(key));
    await this.#settle();
  }

  async #finish(): Promise<void> {
    for (let days = 0; days < 8; days++) {
      // Hosts may move to a bad version before the good one arrives.
      if (days < 2) {
        await this.#rollBack();
        this.#release();
        await this.#settle();
        await this.#liftHalts();
      }
      await this.#skip(26 * hourMs);
      if (
        this.#servers.every(
          ({ machine }) => machine.running === this.#newest && machine.isInService,
        )
      )
        return;
    }
    throw new Error(
      `${this.#newest} does not reach all hosts: ${brief(await this.#fleet.status())}`,
    );
  }
}
