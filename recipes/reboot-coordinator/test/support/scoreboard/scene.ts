import type { TestContext } from 'node:test';
import { type GroupPolicy, Operator } from '@lockstep/reboot-coordinator';
import type { Notification } from '@lockstep/reboot-coordinator/node';
import { skipTime } from '../../../../../test/support/time/skip-time.ts';
import { FleetClock } from '../../../src/store/fleet-clock.ts';
import { type Machine, startFleet, type TestFleet } from '../fleet.ts';
import { Server } from '../updates/server.ts';
import { Site } from '../updates/site.ts';

export const [second, minute, hour, day] = [1_000, 60_000, 3_600_000, 86_400_000];
export const shortCanary = { canaryForMs: 5 * minute };
export const noCanary = { canary: undefined, canaryForMs: undefined };
/** The simulation starts on Tuesday, January 1, so this window opens on its day 25. */
export const monthly = { windows: ['day 26 02:00-06:00'], ...shortCanary };
export const monthlyOpensAt = 25 * day + 2 * hour;

const agentDefaults = { pollMs: minute, ttl: 60 };

export type Scenario = (scene: Scene) => Promise<unknown>;

interface Message extends Notification {
  /** The time since midnight of the first day. */
  readonly ageMs: number;
  /** Whether the host that it names was out of service, or had a full disk. */
  readonly isHostBroken: boolean;
}

export async function startScene(t: TestContext, seed: number): Promise<Scene> {
  const scene = new Scene(await startFleet(t, { seed, hostsCoordinate: true, heartbeatMs: 5_000 }));
  // A process reads the store's clock only once a minute. Skipped time must reach all of them at
  // once, or an agent would record a reboot as having begun days ago.
  const { now } = FleetClock.prototype;
  FleetClock.prototype.now = () => Math.round(scene.fleet.cluster.clock.wall());
  t.after(() => Object.assign(FleetClock.prototype, { now }));
  await scene.act((operator) => operator.setFleet({ notifyOn: 'incidents' }));
  await scene.act((operator) => operator.setWebhooks(['https://chat.example/hook']));
  return scene;
}

/** A simulated fleet with the default timers, whose webhook gets only incidents. */
export class Scene {
  readonly fleet: TestFleet;
  readonly site: Site;
  /** Every message with a new ID. */
  readonly heard: Message[] = [];
  readonly #midnight: number;

  constructor(fleet: TestFleet) {
    this.fleet = fleet;
    this.site = new Site(fleet);
    this.#midnight = Math.floor(fleet.cluster.clock.wall() / day) * day;
    fleet.onMessage = (message) => {
      if (this.heard.some(({ id }) => id === message.id)) return;
      const isHostBroken =
        fleet.machines.get(message.host)?.isInService === false ||
        this.site.servers.some(({ id, isDiskFull }) => id === message.host && isDiskFull);
      this.heard.push({ ...message, ageMs: this.#ageMs, isHostBroken });
    };
  }

  get #ageMs(): number {
    return this.fleet.cluster.clock.wall() - this.#midnight;
  }

  /** Runs a command with a new operator, who knows the current time. */
  act<Result>(command: (operator: Operator) => Promise<Result>): Promise<Result> {
    return this.fleet.run(command(new Operator(this.fleet.client, { by: 'tester' })));
  }

  set(group: string, change: Partial<GroupPolicy>): Promise<unknown> {
    return this.act((operator) => operator.setGroup(group, change));
  }

  pause(scope: Parameters<Operator['pause']>[0]): Promise<unknown> {
    return this.act((operator) => operator.pause(scope, 'a test'));
  }

  resume(scope: Parameters<Operator['resume']>[0]): Promise<unknown> {
    return this.act((operator) => operator.resume(scope));
  }

  async liftBlocks(): Promise<void> {
    for (const { version } of (await this.fleet.status()).blockedVersions)
      await this.resume({ version });
  }

  /** Adds the group `web`, which is its own canary, as after `reboot init`. */
  web(policy: Partial<GroupPolicy> = {}, size = 3): Promise<Machine[]> {
    return this.group('web', { canary: 'web', canaryForMs: hour, ...policy }, size);
  }

  async group(name: string, policy: Partial<GroupPolicy> = {}, size = 1): Promise<Machine[]> {
    await this.set(name, { limit: { count: 1 }, ...policy });
    const hosts = Array.from({ length: size }, (_, at) => this.join(`${name}-${at + 1}`, name));
    await this.pass(2 * minute);
    return hosts;
  }

  /** Adds the group `web`, and the group `early` as its canary. */
  async followers({ size = 1, ofCanary = {}, ofFollowers = {} } = {}) {
    const web = await this.web({ ...shortCanary, ...ofFollowers });
    const early = await this.group('early', ofCanary, size);
    await this.set('web', { canary: 'early' });
    return { web, early };
  }

  /** Adds the group `web`, with hosts that have packages and a boot loader. */
  servers(setup: { installs: boolean; hasTrials: boolean }): Promise<Server[]> {
    return this.serverGroup('web', 3, { canary: 'web', ...shortCanary }, setup);
  }

  async serverGroup(
    name: string,
    size: number,
    policy: Partial<GroupPolicy>,
    { installs = true, hasTrials = false } = {},
  ): Promise<Server[]> {
    const { fleet, site } = this;
    await this.set(name, { limit: { count: 1 }, ...policy });
    const setup = { options: agentDefaults, installs, hasTrials };
    const added = Array.from(
      { length: size },
      (_, at) => new Server(fleet, `${name}-${at + 1}`, name, site, setup),
    );
    site.servers.push(...added);
    await this.pass(2 * minute);
    return added;
  }

  join(id: string, group = 'web'): Machine {
    const machine = this.fleet.add(id, { ...agentDefaults, group });
    return Object.assign(machine, {
      nextVersion: async () => ({ target: machine.habits.installed }),
    });
  }

  /** Installs a kernel, and lets time pass: by default, enough for the agents to see it. */
  install(version: string, hosts: readonly Machine[], thenMs = 3 * minute): Promise<void> {
    for (const { habits } of hosts) habits.installed = version;
    return this.pass(thenMs);
  }

  switchOff(machine: Machine, thenMs: number): Promise<void> {
    machine.habits.returns = false;
    machine.shutDown(0);
    return this.pass(thenMs);
  }

  switchOn(machine: Machine, thenMs: number): Promise<void> {
    machine.habits.returns = true;
    machine.boot();
    return this.pass(thenMs);
  }

  /** Restarts one agent after another, and with them the coordinator. */
  async restartAgents(hosts: readonly Machine[], apartMs: number): Promise<void> {
    for (const machine of hosts) {
      machine.stopAgent();
      await this.pass(3 * second);
      machine.startAgent();
      await this.pass(apartMs);
    }
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= minute) await this.fleet.pass(Math.min(left, minute));
  }

  async until(isMet: () => unknown): Promise<void> {
    for (let left = hour; !isMet(); left -= second) {
      if (left <= 0) throw new Error(`not met within an hour: ${isMet}`);
      await this.pass(second);
    }
  }

  /** Jumps to a time since midnight of the first day, and then lets some time pass. */
  skipTo(ageMs: number, thenMs = 2 * minute): Promise<void> {
    skipTime(this.fleet.cluster, Math.max(0, ageMs - this.#ageMs));
    return this.pass(thenMs);
  }

  /** Visits the morning of each of these days. */
  async days(...days: readonly number[]): Promise<void> {
    for (const count of days) await this.skipTo(count * day + 8 * hour);
  }

  async hours(...hours: readonly number[]): Promise<void> {
    for (const count of hours) await this.skipTo(count * hour, 4 * minute);
  }

  /** Returns the scene's row of the scoreboard. */
  async score(): Promise<[alerts: string, resolved: number, outcome: string]> {
    const alerts = this.heard.filter(({ kind }) => kind !== 'resolved');
    const { blockedVersions } = await this.fleet.status();
    const versions = [...this.fleet.machines.values()].map(({ id, running }) => {
      const packages = this.site.servers.find((one) => one.id === id)?.updates.slice(1) ?? [];
      return packages.toSorted().join('+') || running;
    });
    const blocked = blockedVersions.map(({ version }) => `; ${version} blocked`);
    return [
      counted(alerts.map(({ kind, ageMs }) => `${kind}${ageText(ageMs)}`)),
      this.heard.length - alerts.length,
      counted(versions.toSorted()) + blocked.join(''),
    ];
  }
}

function counted(all: readonly string[]): string {
  const countOf = (text: string): number => all.filter((one) => one === text).length;
  return [...new Set(all)].map((text) => `${countOf(text)} ${text}`).join(', ');
}

/** Coarse enough not to depend on the seed. */
function ageText(ms: number): string {
  if (ms < 3 * hour) return '';
  return ms < 4 * day ? ` @${Math.floor(ms / hour)}h` : ` @${Math.floor(ms / day)}d`;
}
