import { Messenger } from '@lockstep/reboot-coordinator/node';
import { cuttableClient } from '../../../../../test/support/contests/contenders.ts';
import { present, type Version } from '../../../../../test/support/versions.ts';
import { openFleet } from '../fleet.ts';
import type { Chance } from '../storm-scene.ts';
import { Server } from '../updates/server.ts';
import { AlertChecker } from './checker.ts';

const minuteMs = 60_000;
const group = 'web';
const canaryForMs = 3 * minuteMs;
const options = { pollMs: 30_000, ttl: 30, checkEveryMs: 5_000, leaveWithinMs: minuteMs };

const groupSizes = { 'an outage': [1, 3, 12, 25, 50], 'repeated outages': [3, 4, 5] };

export interface IncidentOptions {
  readonly agents?: Version;
  /** Of the coordinator and the webhook's sender, which take turns if there are several. */
  readonly coordinators?: readonly Version[];
  /** By default, the seed chooses. */
  readonly story?: string;
  readonly size?: number;
}

/**
 * Plays one bad or merely unusual day on a group of 1 to 50 hosts, whose webhook gets only
 * incidents. The coordinator is replaced at any moment.
 */
export async function incidents(
  seed: number,
  chance: Chance,
  given: IncidentOptions = {},
): Promise<{ violations: readonly string[]; reached: Record<string, number> }> {
  const { agents = present, coordinators = [present] } = given;
  const fleet = await openFleet({ seed, versions: [agents], heartbeatMs: 5_000 });
  const day = new Day(new AlertChecker(fleet), chance, coordinators);
  try {
    fleet.killCoordinator(0);
    const names = Object.keys(day.stories);
    const story = given.story ?? names[seed % names.length];
    const sizes = groupSizes[story] ?? [1, 2, 3, 3, 5, 12];
    await day.play(story, given.size ?? chance.pick(sizes));
    return { violations: day.checker.violations, reached: day.reached };
  } finally {
    day.killCoordinator();
    await fleet.close();
  }
}

class Day {
  readonly checker: AlertChecker;
  readonly reached: Record<string, number> = {};
  killCoordinator = (): void => {};
  readonly #chance: Chance;
  readonly #versions: readonly Version[];
  #coordinators = 0;

  constructor(checker: AlertChecker, chance: Chance, versions: readonly Version[]) {
    this.checker = checker;
    this.#chance = chance;
    this.#versions = versions;
  }

  async play(story: string, size: number): Promise<void> {
    const { checker } = this;
    const { fleet } = checker;
    this.#reach(story);
    this.#reach(`a group of ${size}`);
    const limit = { count: Math.ceil(size / 4) };
    await fleet.group(group, { limit, canary: group, canaryForMs });
    await fleet.run(fleet.operator.setFleet({ notifyOn: 'incidents' }));
    await fleet.run(fleet.operator.setWebhooks(['https://chat.example/hook']));
    this.#replaceCoordinator();
    const hasTrials = this.#chance.oneIn(2);
    for (let count = 0; count < size; count++) this.#add(hasTrials);
    await checker.watch(minuteMs);
    await this.stories[story]();
    if (!(await checker.watch(4 * minuteMs, () => checker.open.size === 0)))
      checker.breaks('resolved', [...checker.open.values()][0].text);
  }

  readonly stories: Record<string, () => Promise<void>> = {
    'an outage': () => this.#outage(),
    'a canary that keeps crashing': () => this.#crashingCanary(),
    'a deploy during a slow boot': () => this.#deployDuringBoot(),
    'two deploys of a slow service': () => this.#twoDeploys(),
    'full disks': () => this.#fullDisks(),
    'a failed batch with a kernel': () => this.#failedBatch(),
    'repeated outages': () => this.#repeatedOutages(),
  };

  /** Each returns the repair. */
  readonly #faults: Record<string, (server: Server) => () => void> = {
    'failing checks': ({ machine }) => {
      machine.failChecks('HTTP 503');
      return () => machine.failChecks(undefined);
    },
    'stopped agents': ({ machine }) => {
      machine.killAgent();
      return () => machine.startAgent();
    },
    'a lost load balancer': ({ machine: { habits } }) => {
      habits.obstacle = { cause: 'no-balancer', why: 'no health checks received' };
      return () => Object.assign(habits, { obstacle: undefined });
    },
  };

  /** The hosts recover in batches. Those that were reported by name may well come first. */
  async #outage(): Promise<void> {
    const { checker } = this;
    const [name, fail] = this.#chance.pick(Object.entries(this.#faults));
    this.#reach(name);
    const hit = this.#some(checker.servers, this.#chance.pick([1, 0.9, 0.3]));
    const repairs = new Map(hit.map((server) => [server, fail(server)]));
    await this.#live(14 * minuteMs);
    if (this.#alerts.length > 10 && this.#coordinators === 1)
      checker.breaks('few', `${this.#alerts.length} alerts for ${name}`);
    const named = hit.filter(({ id }) => this.#alerts.some(({ host }) => host === id));
    for (const batch of [this.#chance.oneIn(2) ? named : this.#some(hit, 0.5), hit]) {
      for (const server of batch) {
        repairs.get(server)?.();
        repairs.delete(server);
      }
      await this.#live(repairs.size > 0 ? 5 * minuteMs : minuteMs);
    }
  }

  /** One host holds a package back throughout, and another waits for its window. */
  async #repeatedOutages(): Promise<void> {
    const { checker } = this;
    const { fleet } = checker;
    const [{ machine: holder }, waiter, victim] = checker.servers;
    const { needsReboot } = holder;
    holder.needsReboot = async () => ({ needed: 'no', outdated: 'a package is held back' });
    await fleet.run(fleet.operator.setGroup(group, { windows: ['2031-01-01 02:00-06:00'] }));
    waiter.offer('linux', 'v2');
    await checker.watch(3 * minuteMs);
    const fail = this.#faults[this.#chance.pick(['failing checks', 'stopped agents'])];
    const ofOutage = () => [...checker.open.values()].find(({ host }) => host !== holder.id);
    for (let count = 0; count < 2; count++) {
      const repair = fail(victim);
      await this.#live(15 * minuteMs);
      repair();
      await checker.watch(4 * minuteMs);
      if (ofOutage() !== undefined) checker.breaks('resolved', ofOutage().text);
    }
    holder.needsReboot = needsReboot;
  }

  async #crashingCanary(): Promise<void> {
    const { checker } = this;
    const { fleet } = checker;
    const canary = await this.#rebootCanary();
    await this.#untilReleased(canary);
    let dueAt = checker.now + 3 * canaryForMs;
    let isCrashing = true;
    const [how, crash] = this.#chance.pick(Object.entries(this.#crashes));
    this.#reach(how);
    const keepCrashing = () =>
      fleet.cluster.clock.after(75_000, () => {
        if (!isCrashing) return;
        if (!canary.isDrained) crash(canary);
        keepCrashing();
      });
    keepCrashing();
    await checker.watch(2 * minuteMs);
    dueAt += await this.#chance.pick([async () => 0, () => this.#pauseFor(canary, 5 * minuteMs)])();
    const alert = () => this.#alerts.find(({ text }) => text.includes('canary period'));
    await checker.watch(dueAt + 3 * minuteMs - checker.now, alert);
    if (alert() === undefined) checker.breaks('canary', `no alert for ${how}`);
    else if (alert().heardAt < dueAt - minuteMs) checker.breaks('canary', 'the alert is early');
    else if (how === 'a crashing service' && !alert().text.includes('500'))
      checker.breaks('canary', `the alert lacks the last failure: ${alert().text}`);
    await this.#live(5 * minuteMs);
    if (
      checker.heard.some(({ kind }) => kind === 'resolved') ||
      this.#alerts.length > this.#coordinators
    )
      checker.breaks('few', this.#heardText);
    isCrashing = false;
    await this.#expectEverywhere('v2', 'blame');
  }

  readonly #crashes: Record<string, (server: Server) => void> = {
    'a crashing service': (server) => this.#disturb(server, 20_000),
    'a crashing agent': ({ machine }) => {
      machine.killAgent();
      machine.startAgent();
    },
  };

  /** Returns the length of the pause. */
  async #pauseFor({ id }: Server, ms: number): Promise<number> {
    const { fleet } = this.checker;
    const scope = this.#chance.pick([{ host: id }, { group }]);
    this.#reach('a pause during the canary period');
    await fleet.run(fleet.operator.pause(scope, 'a repair'));
    await this.checker.watch(ms);
    await fleet.run(fleet.operator.resume(scope));
    return ms;
  }

  async #deployDuringBoot(): Promise<void> {
    const startMs = this.#chance.pick([80_000, 140_000, 5 * minuteMs]);
    const slowBoot = (server) => () => this.#disturb(server, startMs);
    for (const server of this.checker.servers) server.machine.habits.comesUp = slowBoot(server);
    await this.#rebootCanary();
    for (const { machine } of this.checker.servers) machine.habits.comesUp = () => {};
    await this.checker.watch(this.#chance.below(minuteMs));
    await this.#expectSuccess(this.#deploy(0));
    await this.#expectEverywhere('v2', 'blame');
    if (this.checker.heard.length > 0) this.checker.breaks('few', this.#heardText);
  }

  /** The second deploy may supersede the first, which is no reason to call anybody. */
  async #twoDeploys(): Promise<void> {
    const startMs = this.#chance.pick([45_000, 80_000, 140_000]);
    const first = this.#deploy(startMs);
    await this.checker.watch(minuteMs, () => first.some(({ stage }) => stage === 'exited'));
    await this.checker.watch(5_000 + this.#chance.below(minuteMs));
    await this.#expectSuccess(this.#deploy(startMs));
    if (first.some(({ reply }) => reply.kind === 'failed')) this.#reach('a superseded run');
    if (this.checker.heard.length > 0) this.checker.breaks('few', this.#heardText);
  }

  async #fullDisks(): Promise<void> {
    const { checker } = this;
    const full = this.#some(checker.servers, this.#chance.pick([1, 0.6]));
    for (const server of full) server.isDiskFull = true;
    checker.release('linux', 'v2');
    const others = checker.servers.filter((server) => !full.includes(server));
    await this.#live(15 * minuteMs);
    if (full.length === 1) await this.#expectEverywhere('v2', 'disks', others);
    // Hosts that hold slots at the same time can't learn from each other.
    if (checker.doomed.length > 1 + Math.ceil(checker.servers.length / 4))
      checker.breaks('disks', `${checker.doomed.length} hosts have tried on a full disk`);
    for (const server of full) server.freeDiskSpace();
    if (full.length > 1) await this.#liftBlocks();
    await this.#expectEverywhere('v2', 'disks');
  }

  /** The block is named after the packages. A newer kernel ends it, or the operator does. */
  async #failedBatch(): Promise<void> {
    const { checker } = this;
    checker.release('linux', 'v2');
    checker.release('nginx', '2', 'has a script that fails');
    await this.#live(20 * minuteMs);
    if (checker.booted.has('v2')) checker.breaks('kernel', `${checker.booted.get('v2')[0].id}`);
    checker.release('nginx', '3');
    if (this.#chance.oneIn(2)) {
      this.#reach('a newer kernel');
      checker.release('linux', 'v3');
      return this.#expectEverywhere('v3', 'kernel');
    }
    await this.#liftBlocks();
    await this.#expectEverywhere('v2', 'kernel');
  }

  async #liftBlocks(): Promise<void> {
    const { fleet } = this.checker;
    for (const { version } of (await fleet.status()).blockedVersions)
      await fleet.run(fleet.operator.resume({ version }));
  }

  async #rebootCanary(): Promise<Server> {
    const { checker } = this;
    checker.release('linux', 'v2');
    await checker.watch(10 * minuteMs, () => checker.booted.has('v2'));
    return checker.booted.get('v2')[0];
  }

  async #untilReleased({ id }: Server): Promise<void> {
    const { hosts } = this.checker.fleet.monitor.recorded;
    await this.checker.watch(10 * minuteMs, () => hosts.get(id).grant === undefined);
  }

  #deploy(startMs: number) {
    return this.checker.servers.map((server) =>
      server.machine.runs.start({ ms: 2_000, does: () => this.#disturb(server, startMs) }),
    );
  }

  async #expectSuccess(callers): Promise<void> {
    await this.checker.watch(60 * minuteMs, () => callers.every(({ isOver }) => isOver));
    const failed = callers.find(({ reply, isAbandoned }) => !isAbandoned && reply.kind !== 'done');
    if (failed !== undefined) this.checker.breaks('deploys', JSON.stringify(failed.reply));
  }

  async #expectEverywhere(kernel: string, rule, servers = this.checker.servers): Promise<void> {
    const missing = () =>
      servers.filter(({ machine, serves }) => !serves || machine.running !== kernel);
    if (!(await this.checker.watch(30 * minuteMs, () => missing().length === 0)))
      this.checker.breaks(rule, `${kernel} does not reach ${missing().map(({ id }) => id)}`);
  }

  readonly #upAt = new Map<Server, number>();

  /** Restarts the service, which takes this long to come back. */
  #disturb(server: Server, ms: number): void {
    const upAt = this.checker.now + ms;
    this.#upAt.set(server, upAt);
    server.isDisturbed = true;
    this.checker.fleet.cluster.clock.after(ms, () => {
      server.isDisturbed &&= this.#upAt.get(server) !== upAt;
    });
  }

  /** Lets time pass, and perhaps replaces the coordinator meanwhile. */
  async #live(ms: number): Promise<void> {
    const firstMs = this.#chance.below(ms);
    await this.checker.watch(firstMs);
    if (this.#chance.oneIn(3) || this.#versions.length > 1) this.#replaceCoordinator();
    await this.checker.watch(ms - firstMs);
  }

  #replaceCoordinator(): void {
    const { checker } = this;
    this.killCoordinator();
    this.#reach('coordinators');
    const version = this.#versions[this.#coordinators++ % this.#versions.length];
    const { client, cutOff } = cuttableClient(checker.fleet.cluster, undefined, version);
    const identity = `coordinator-${this.#coordinators}`;
    const post = async (_, message) => void checker.hear(message);
    const messenger = new (version.rebootNode?.Messenger ?? Messenger)(client, { identity, post });
    const over = new AbortController();
    version.rebootCoordinator
      .coordinate(client, { identity, messenger, signal: over.signal })
      .catch((error) => over.signal.aborted || checker.violate(String(error)));
    this.killCoordinator = () => {
      cutOff(true);
      over.abort();
      client.close({ drainMs: 0 }).catch(() => {});
    };
  }

  #add(hasTrials: boolean): void {
    const { checker } = this;
    const id = `${group}-${checker.servers.length + 1}`;
    const setup = { options, installs: true, hasTrials };
    checker.servers.push(new Server(checker.fleet, id, group, checker, setup));
  }

  /** Returns about this share of the servers, and at least one. */
  #some(servers: readonly Server[], share: number): Server[] {
    const some = servers.filter(() => this.#chance.below(100) < 100 * share);
    return some.length > 0 ? some : [this.#chance.pick(servers)];
  }

  get #alerts() {
    return this.checker.heard.filter(({ kind }) => kind !== 'resolved');
  }

  get #heardText(): string {
    return this.checker.heard.map(({ text }) => text).join(' | ');
  }

  #reach(what: string): void {
    this.reached[what] = (this.reached[what] ?? 0) + 1;
  }
}
