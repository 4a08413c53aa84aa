import { Members } from '@lockstep/client';
import { present, type Version } from '../../../../../test/support/versions.ts';
import { brief, openFleet } from '../fleet.ts';
import type { Chance } from '../storm-scene.ts';
import { group, joined, policy, recipePolicy } from '../updates/first-steps.ts';
import { Server, type Setup } from '../updates/server.ts';
import { Site } from '../updates/site.ts';
import type { Caller, Command } from './callers.ts';
import { putBehindNginx } from './nginx-pollers.ts';
import { Pipeline } from './pipeline.ts';

const minuteMs = 60_000;
/** Less than the time that the checks get to pass. */
const takeoverMsMax = 50_000;

/**
 * Starts good and bad deploys on all web hosts during a kernel rollout. The operator cancels,
 * retries and fixes them at any moment, and replaces hosts. Judges by the machines and by what the
 * callers are told, not by the records.
 */
export async function deploys(
  seed: number,
  chance: Chance,
  coordinator: Version = present,
): Promise<{ violations: readonly string[]; reached: Record<string, number> }> {
  const setup = await joined(['--install=apt', '--trial-boot'].filter(() => chance.oneIn(2)));
  const members = chance.pick([1, 1, 3]);
  // Slow heartbeats make the simulation faster, but a membership change needs a few in time.
  const fleet = await openFleet({ seed, members, heartbeatMs: members > 1 ? 2_000 : 5_000 });
  try {
    fleet.killCoordinator(0);
    fleet.addCoordinator(undefined, coordinator);
    const site = new Site(fleet);
    await fleet.group(group, policy);
    await fleet.group('lb', recipePolicy('lb'));
    site.soleGroups.add('lb');
    const story = new Deploys(site, chance, setup);
    await story.run();
    return { violations: site.violations, reached: story.reached };
  } finally {
    await fleet.close();
  }
}

class Deploys {
  readonly reached: Record<string, number> = {};
  readonly #site: Site;
  readonly #chance: Chance;
  readonly #setup: Setup;
  #hosts = 0;

  constructor(site: Site, chance: Chance, setup: Setup) {
    this.#site = site;
    this.#chance = chance;
    this.#setup = setup;
  }

  async run(): Promise<void> {
    const site = this.#site;
    const { members } = site.fleet.cluster;
    this.#add('lb');
    // The members of a larger store run on the web hosts.
    for (const at of [0, 1, 2]) this.#add(group, members.length > 1 ? members[at].name : undefined);
    await site.fleet.pass(minuteMs);
    site.release('linux', 'v2', undefined, this.#chance.pick([0, 2 * minuteMs]));
    for (let round = 0; round < 3 && site.violations.length === 0; round++) {
      await site.fleet.pass(this.#chance.below(2 * minuteMs));
      await this.#pick(this.#rounds)();
    }
    if (site.violations.length > 0) return;
    await this.#until('the kernel reaches every host', () =>
      site.servers.every(({ machine, serves }) => serves && machine.running === 'v2'),
    );
    await site.fleet.until(
      ({ hosts, incidents }) => incidents.length === 0 && hosts.every(({ slot }) => !slot),
    );
    for (const { kind, reason } of await site.fleet.history())
      if (['version blocked', 'breaker open', 'quarantined'].includes(kind))
        site.violate(`${kind}: ${reason}`);
  }

  readonly #rounds: Record<string, () => Promise<void>> = {
    'a good deploy': () => this.#goodDeploy(),
    'a canceled deploy': () => this.#canceledDeploy(),
    'a bad deploy': () => this.#badDeploy(),
    'a bad deploy and a bad fix': () => this.#badDeploy(true),
    'a replaced host': () => this.#replaceHost(),
  };

  async #goodDeploy(): Promise<void> {
    const pipeline = await this.#start(() => ({ ms: 20_000 }));
    const [server, caller] = this.#chance.pick([...pipeline.callers]);
    // Strike before, during or after the command.
    await this.#until('a command starts', () => pipeline.reached.length > 0 || pipeline.isOver);
    await this.#site.fleet.pass(this.#chance.below(minuteMs));
    await this.#pick(this.#accidents, ` (${caller.stage})`)(server, caller);
    await this.#until('every caller gets an answer', () => pipeline.isOver);
    // Nobody knows the exit code of a command whose caller was killed, so the deploy stops.
    const expected = caller.error === undefined ? ['done'] : ['done', 'rejected'];
    for (const [{ id }, { reply, isAbandoned }] of pipeline.callers)
      if (!isAbandoned && !expected.includes(reply.kind))
        this.#site.violate(`a good deploy fails on ${id}: ${reply.why}`);
  }

  readonly #accidents: Record<string, (server: Server, caller: Caller) => unknown> = {
    'no accident': () => {},
    'a killed caller': (_, caller) => {
      caller.isAbandoned = true;
    },
    'a killed agent': ({ machine }) => {
      if (!machine.isConnected) return;
      machine.killAgent();
      machine.startAgent();
    },
    'a store outage': async () => {
      const { cluster } = this.#site.fleet;
      // On a trial boot, an outage is mistaken for a bad kernel.
      if (this.#site.servers.some(({ loader }) => loader.trial !== undefined)) return;
      cluster.cutClients('all', 'refused');
      await cluster.advance(this.#chance.pick([20_000, 2 * minuteMs]));
      cluster.restoreClients();
    },
    'a reboot inside the command': ({ machine }, { stage }) =>
      stage === 'started' && machine.shutDown(20_000),
  };

  /** The operator cancels at any moment, and retries once no command is running. */
  async #canceledDeploy(): Promise<void> {
    const { fleet } = this.#site;
    const pipeline = await this.#start(() => ({ ms: 20_000 }));
    await fleet.pass(this.#chance.below(2 * minuteMs));
    pipeline.cancel();
    await this.#until('no command runs', () =>
      this.#web.every(({ machine }) => !machine.runs.isRunning),
    );
    // Without its caller, an agent only knows when it noticed the exit.
    await fleet.pass(6_000 + this.#chance.below(minuteMs));
    await this.#recover(() => ({}));
  }

  readonly #mistakes: Record<string, (server: Server) => Command> = {
    'a command that fails': () => ({ error: 'exit code 1' }),
    'a command that fails halfway': (server) => ({
      error: 'exit code 1',
      does: () => Object.assign(server, { isDisturbed: true }),
    }),
    'a service that does not start': (server) => ({
      does: () => Object.assign(server, { isDisturbed: true }),
    }),
    'a service that starts but fails a check': ({ machine }) => ({
      does: () => machine.failChecks('wrong schema'),
    }),
  };

  async #badDeploy(hasBadFix = false): Promise<void> {
    const site = this.#site;
    const mistake = this.#pick(this.#mistakes);
    const bad = [await this.#startBad(mistake)];
    const [hit] = bad[0].reached;
    const isBroken = !hit.works || !hit.machine.isInService;
    if (hasBadFix && isBroken) bad.push(await this.#startBad(mistake));
    const fix = await this.#recover((server) => ({
      does: () => {
        server.isDisturbed = false;
        server.machine.failChecks(undefined);
      },
    }));
    const { submittedAt, startedAt } = fix.callers.get(hit) ?? {};
    if (isBroken && !(startedAt - submittedAt < takeoverMsMax))
      site.violate(`the fix waits ${startedAt - submittedAt} ms on ${hit.id}, which is broken`);
    for (const pipeline of bad) {
      const ids = pipeline.reached.map(({ id }) => id);
      if (String(ids) !== hit.id) site.violate(`a bad deploy runs on ${ids}`);
      const { reply, isAbandoned } = pipeline.callers.get(hit);
      if (!isAbandoned && reply.kind !== (isBroken ? 'failed' : 'done'))
        site.violate(`the caller of a bad deploy is told: ${reply.kind}`);
    }
  }

  /** Returns at any moment after the command has exited, perhaps after canceling the deploy. */
  async #startBad(mistake: (server: Server) => Command): Promise<Pipeline> {
    const { fleet } = this.#site;
    // A host that is rebooting would miss this deploy, and become the first to get the next one.
    await this.#until('all hosts are up', () => this.#web.every(({ machine }) => machine.isUp));
    const pipeline = await this.#start(mistake);
    await this.#until('the bad command exits', () => pipeline.hasExited);
    const delayMs = this.#chance.pick([0, 10_000, 45_000, 70_000, 3 * minuteMs]);
    this.#count(`a fix after ${delayMs / 1_000} s`);
    await fleet.pass(1_000 + delayMs);
    if (delayMs > 0 && this.#chance.oneIn(3)) pipeline.cancel();
    return pipeline;
  }

  /** Replaces a healthy host, which may be the load balancer or run a store member. */
  async #replaceHost(): Promise<void> {
    const { fleet, servers } = this.#site;
    const old = this.#chance.pick([servers.find((one) => one.group === 'lb'), ...this.#web]);
    await fleet.until(({ hosts }) => hosts.every(({ slot }) => !slot), 30 * minuteMs);
    const { member } = old.setUp.options;
    this.#count(`a replaced ${member ? 'store member' : `${old.group} host`}`);
    old.machine.shutDown(0);
    old.machine.remove();
    servers.splice(servers.indexOf(old), 1);
    await fleet.run(fleet.operator.decommission(old.id, 'it was replaced'));
    fleet.machines.delete(old.id);
    this.#add(old.group, member && (await this.#replaceMember(member))).offer('linux', 'v2');
    await fleet.pass(minuteMs + this.#chance.below(2 * minuteMs));
    await this.#recover(() => ({}));
  }

  /** Returns the name of the new member. */
  async #replaceMember(old: string): Promise<string> {
    const { fleet } = this.#site;
    const { cluster } = fleet;
    const name = `${old}2`;
    const members = new Members(fleet.client);
    const { memberId } = (await fleet.run(members.list())).find((one) => one.name === old);
    await cluster.stop(old);
    await fleet.pass(minuteMs);
    await fleet.run(members.replace(memberId, cluster.peerAddress(name)));
    cluster.join(name);
    return name;
  }

  /** Reruns a deploy on all hosts until it succeeds, which must take one command. */
  async #recover(commandFor: (server: Server) => Command): Promise<Pipeline> {
    const first = await this.#start(commandFor, this.#chance.pick([0, 10_000]));
    this.#count('recoveries');
    for (let pipeline = first, commands = 1; ; commands++) {
      this.#count('commands to recover');
      await this.#until('every caller gets an answer', () => pipeline.isOver);
      const failed = [...pipeline.callers].filter(
        ([, { reply, isAbandoned }]) => !isAbandoned && reply.kind !== 'done',
      );
      if (failed.length === 0 || commands === 3) return first;
      for (const [{ id }, { reply }] of failed)
        this.#site.violate(`attempt ${commands} to recover fails on ${id}: ${reply.why}`);
      pipeline = await this.#start(commandFor);
    }
  }

  get #web(): Server[] {
    return this.#site.servers.filter((server) => server.group === group);
  }

  #add(name: string, member?: string): Server {
    const site = this.#site;
    const id = `${name}-${++this.#hosts}`;
    const setup = { ...this.#setup, options: { ...this.#setup.options, member } };
    const server = new Server(site.fleet, id, name, site, setup);
    site.servers.push(server);
    if (name === group) putBehindNginx(site, server);
    return server;
  }

  #start(commandFor: (server: Server) => Command, gapMs = 0): Promise<Pipeline> {
    return Pipeline.start(this.#site, this.#web, commandFor, { chance: this.#chance, gapMs });
  }

  async #until(what: string, isMet: () => boolean): Promise<void> {
    const { fleet } = this.#site;
    for (const end = fleet.cluster.now + 30 * minuteMs; !isMet(); await fleet.pass(2_000))
      if (fleet.cluster.now > end)
        throw new Error(`timed out until ${what}: ${brief(await fleet.status())}`);
  }

  #pick<Event>(events: Record<string, Event>, detail = ''): Event {
    const [name, event] = this.#chance.pick(Object.entries(events));
    this.#count(name + detail);
    return event;
  }

  #count(what: string): void {
    this.reached[what] = (this.reached[what] ?? 0) + 1;
  }
}
