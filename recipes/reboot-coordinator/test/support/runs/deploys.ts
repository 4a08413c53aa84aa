import { present, type Version } from '../../../../../test/support/versions.ts';
import { brief, openFleet } from '../fleet.ts';
import type { Chance } from '../storm-scene.ts';
import { group, joined, policy } from '../updates/first-steps.ts';
import { Server } from '../updates/server.ts';
import { Site } from '../updates/site.ts';
import type { Caller, Command } from './callers.ts';

const minuteMs = 60_000;

/**
 * Starts good and bad deploys on all hosts at once during a kernel rollout, and interrupts them.
 * Judges by the machines and by what the callers are told, not by the records.
 */
export async function deploys(
  seed: number,
  chance: Chance,
  coordinator: Version = present,
): Promise<{ violations: readonly string[]; reached: Record<string, number> }> {
  const setup = await joined(['--install=apt', '--trial-boot'].filter(() => chance.oneIn(2)));
  const fleet = await openFleet({ seed, heartbeatMs: 5_000 });
  try {
    fleet.killCoordinator(0);
    fleet.addCoordinator(undefined, coordinator);
    const site = new Site(fleet);
    await fleet.group(group, policy);
    for (const id of ['web-1', 'web-2', 'web-3'])
      site.servers.push(new Server(fleet, id, group, site, setup));
    const story = new Deploys(site, chance);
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

  constructor(site: Site, chance: Chance) {
    this.#site = site;
    this.#chance = chance;
  }

  async run(): Promise<void> {
    const site = this.#site;
    await site.fleet.pass(minuteMs);
    site.release('linux', 'v2');
    for (let round = 0; round < 3 && site.violations.length === 0; round++) {
      await site.fleet.pass(this.#chance.below(2 * minuteMs));
      await (this.#chance.oneIn(3) ? this.#badDeploy() : this.#goodDeploy());
    }
    await this.#until('the kernel reaches every host', () =>
      site.servers.every(({ machine, serves }) => serves && machine.running === 'v2'),
    );
    await site.fleet.until(
      ({ hosts, incidents }) => incidents.length === 0 && hosts.every(({ grant }) => !grant),
    );
    for (const { kind, reason } of await site.fleet.history())
      if (['version blocked', 'breaker open', 'quarantined'].includes(kind))
        site.violate(`${kind}: ${reason}`);
  }

  async #goodDeploy(): Promise<void> {
    const callers = this.#startAll(() => ({ ms: 20_000 }));
    const [server, caller] = this.#chance.pick([...callers]);
    // Strike before, during or after the command.
    await this.#until('a command starts', () =>
      [...callers.values()].some((one) => one.stage !== 'waiting' || one.isOver),
    );
    await this.#site.fleet.pass(this.#chance.below(minuteMs));
    await this.#pick(this.#accidents, ` (${caller.stage})`)(server, caller);
    await this.#finish(callers);
    // Nobody knows the exit code of a command whose caller was killed, so the deploy stops.
    const expected = caller.error === undefined ? ['done'] : ['done', 'rejected'];
    for (const [{ id }, { reply, isAbandoned }] of callers)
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

  readonly #mistakes: Record<string, (server: Server) => Command> = {
    'a command that fails': () => ({ error: 'exit code 1' }),
    'a service that does not start': (server) => ({
      does: () => Object.assign(server, { isDisturbed: true }),
    }),
    'a service that starts but fails a check': ({ machine }) => ({
      does: () => machine.failChecks('wrong schema'),
    }),
  };

  async #badDeploy(): Promise<void> {
    const site = this.#site;
    const callers = this.#startAll(this.#pick(this.#mistakes));
    await this.#finish(callers);
    const hit = [...callers].filter(([, { stage }]) => stage !== 'waiting');
    if (hit.length !== 1) return site.violate(`a bad deploy runs on ${hit.length} hosts`);
    const [[server, { reply, error }]] = hit;
    if (reply.kind !== (error === undefined ? 'failed' : 'done'))
      site.violate(`the caller of a bad deploy is told: ${reply.kind}`);
    if (error !== undefined) return;
    const other = site.servers.find((one) => one !== server).machine.runs.start();
    await site.fleet.pass(15_000);
    if (other.reply?.kind !== 'rejected') site.violate('a run is accepted while a host is broken');
    if (!server.isDrained) site.violate(`${server.id} is broken, but not drained`);
    const does = (): void => {
      server.isDisturbed = false;
      server.machine.failChecks(undefined);
    };
    if (this.#chance.oneIn(3)) {
      does();
      return void (await site.fleet.until(({ hosts }) =>
        hosts.every(({ state }) => state !== 'failed'),
      ));
    }
    const fix = this.#start(server, { does });
    await this.#until('the fix is deployed', () => fix.reply?.kind === 'done');
  }

  #startAll(commandFor: (server: Server) => Command): Map<Server, Caller> {
    const up = this.#site.servers.filter(({ machine }) => machine.isUp);
    return new Map(up.map((server) => [server, this.#start(server, commandFor(server))]));
  }

  #start(server: Server, command: Command): Caller {
    const site = this.#site;
    const does = (): void => {
      if (!server.isDrained) site.violate(`${server.id} runs a command without a drain`);
      for (const { id } of site.servers.filter((one) => one !== server && !one.serves))
        site.violate(`${server.id} runs a command while ${id} is down`);
      command.does?.();
    };
    return server.machine.runs.start({ ...command, does });
  }

  #finish(callers: ReadonlyMap<Server, Caller>): Promise<void> {
    return this.#until('every caller gets an answer', () =>
      [...callers.values()].every(({ isOver }) => isOver),
    );
  }

  async #until(what: string, isMet: () => boolean): Promise<void> {
    const { fleet } = this.#site;
    for (const end = fleet.cluster.now + 30 * minuteMs; !isMet(); await fleet.pass(2_000))
      if (fleet.cluster.now > end)
        throw new Error(`timed out until ${what}: ${brief(await fleet.status())}`);
  }

  #pick<Event>(events: Record<string, Event>, detail = ''): Event {
    const [name, event] = this.#chance.pick(Object.entries(events));
    this.reached[name + detail] = (this.reached[name + detail] ?? 0) + 1;
    return event;
  }
}
