import { Operator } from '@lockstep/reboot-coordinator';
import { openFleet } from '../fleet.ts';
import type { Chance } from '../storm-scene.ts';
import { Checker } from './checker.ts';
import { group, joined, otherGroups, policy, recipePolicy } from './first-steps.ts';
import {
  type Defect,
  kernelDefects,
  packageDefects,
  quietDefects,
  Server,
  type Setup,
  updateOf,
} from './server.ts';

const size = 3;
const minuteMs = 60_000;
/** Enough for several canary times, and a slot for each host. */
const rolloutMs = 6 * policy.canaryForMs;
/** After this time, a host that has come back has finished its soak. */
const soakedMs = minuteMs;

interface Update {
  readonly name: string;
  readonly version: string;
  /** As in `Server.updates`. */
  readonly id: string;
  /** The last good version. */
  readonly before: string;
}

type Events = Record<string, (first: Server, update: Update) => unknown>;

/**
 * Gives a fleet as `init` and `join` set it up a good update, or a bad update with its
 * correction, or both. Meanwhile an operator and an autoscaler are at work.
 */
export async function rollouts(
  seed: number,
  chance: Chance,
  isWholeFleet = false,
): Promise<{ violations: readonly string[]; reached: Record<string, number> }> {
  const flags = ['--install=apt', '--trial-boot', '--decommission-on-stop'].filter(() =>
    chance.oneIn(2),
  );
  const setUp = await joined(flags);
  const fleet = await openFleet({ seed, hostsCoordinate: true, heartbeatMs: 5_000 });
  try {
    const operator = new Operator(fleet.cluster.client(), { by: 'ann' });
    const story = new Rollouts(new Checker(fleet), chance, operator, setUp);
    for (const flag of flags) story.reach(flag);
    await story.run(isWholeFleet);
    return { violations: story.checker.violations, reached: story.reached };
  } finally {
    await fleet.close();
  }
}

class Rollouts {
  readonly checker: Checker;
  readonly reached: Record<string, number> = {};
  readonly #chance: Chance;
  readonly #operator: Operator;
  readonly #setUp: Setup;
  readonly #repository = new Map<string, string>();
  readonly #hotfixed = new Set<Server>();
  #releases = 1;
  #hosts = 0;
  #isWholeFleet = false;

  constructor(checker: Checker, chance: Chance, operator: Operator, setUp: Setup) {
    this.checker = checker;
    this.#chance = chance;
    this.#operator = operator;
    this.#setUp = setUp;
  }

  async run(isWholeFleet: boolean): Promise<void> {
    const { checker } = this;
    await this.#command((operator) => operator.setGroup(group, policy));
    if (this.#chance.oneIn(4)) {
      this.reach('a check of the group');
      await this.#command((operator) => operator.setGroup(group, { checks: ['tcp:127.0.0.1:80'] }));
    }
    for (let count = 0; count < size; count++) this.#add(group);
    if (isWholeFleet) await this.#addOtherGroups();
    await checker.watch(soakedMs);
    const [bad, good] = [() => this.#badUpdate(), () => this.#goodUpdate()];
    for (const round of this.#chance.pick([[bad], [bad], [bad], [good], [good], [good, bad]])) {
      if (checker.violations.length === 0) await round();
    }
  }

  async #addOtherGroups(): Promise<void> {
    this.reach('a whole fleet');
    this.#isWholeFleet = true;
    for (const [name, hosts] of Object.entries(otherGroups)) {
      await this.#command((operator) => operator.setGroup(name, recipePolicy(name)));
      for (let count = 0; count < hosts; count++) this.#add(name);
      if (hosts === 1) this.checker.soleGroups.add(name);
    }
  }

  reach(what: string): void {
    this.reached[what] = (this.reached[what] ?? 0) + 1;
  }

  async #goodUpdate(): Promise<void> {
    const update = this.#release(this.#anyPackage());
    if (this.#isWholeFleet && this.#setUp.installs && this.#chance.oneIn(2)) await this.#fillDisk();
    const first = await this.#firstWith(update);
    await this.checker.watch(soakedMs + this.#chance.below(2 * minuteMs));
    if (first !== undefined) await this.#oneOf(this.#mishaps, first, update);
    await this.checker.expectEverywhere(update.id, 'goesOn', rolloutMs);
  }

  /** The first installation fails on a full disk, and the operator only frees up space. */
  async #fillDisk(): Promise<void> {
    const { checker } = this;
    this.reach('a full disk');
    checker.fullDisks.next = 1;
    await checker.watch(rolloutMs, () => checker.fullDisks.next === 0);
    await checker.watch(minuteMs + this.#chance.below(5 * minuteMs));
    for (const server of checker.fullDisks.servers) server.freeDiskSpace();
  }

  /** None of these says anything about the update. */
  readonly #mishaps: Events = {
    'a short red': async (first) => {
      first.isDisturbed = true;
      await this.checker.watch(this.#verifyWithinMs / 2);
      first.isDisturbed = false;
    },
    'a repair': (first) =>
      this.#whilePaused(first, async () => {
        first.isDisturbed = true;
        await this.checker.watch(2 * this.#verifyWithinMs);
        if (this.#chance.oneIn(2)) first.machine.shutDown(minuteMs);
        first.isDisturbed = false;
        await this.checker.watch(2 * minuteMs);
      }),
    'a scale-in of the canary': (first) => this.#terminate(first),
    'a scale-in of any host': () => this.#terminate(this.#chance.pick(this.checker.servers)),
  };

  async #badUpdate(): Promise<void> {
    const { checker } = this;
    // Each group tests packages independently, so a bad one may reach one host in each.
    const name = this.#isWholeFleet ? 'linux' : this.#anyPackage();
    const defects = name === 'linux' ? [...kernelDefects, undefined] : packageDefects;
    const defect = this.#chance.pick([...defects, ...quietDefects, 'leaks memory'] as const);
    this.reach(`a ${name === 'linux' ? 'kernel' : 'package'} that ${defect ?? 'is slow'}`);
    const update = this.#release(name, defect);
    if (defect === undefined) await this.#rollBackSlow(update);
    else await this.#awaitFlaw(update);
    await this.#oneOf(this.#routines);
    await checker.watch(policy.canaryForMs + 2 * minuteMs);
    if (this.#chance.oneIn(4)) {
      this.reach('a resume of the update');
      await this.#resume(update);
      if (defect === undefined) await this.#firstWith(update);
      else await this.#awaitFlaw(update);
    }
    this.#repository.set(name, update.before);
    await checker.expectEverywhere(this.#release(name).id, 'corrected', rolloutMs);
  }

  /** All checks pass, but the operator does not like the kernel. */
  async #rollBackSlow(update: Update): Promise<void> {
    const first = await this.#firstWith(update);
    if (first === undefined) return;
    await this.checker.watch(soakedMs + this.#chance.below(2 * minuteMs));
    if (this.#chance.oneIn(3)) await this.#repair(first, update);
    else {
      this.reach('a rollback by an order');
      first.goBackTo(update.name, update.before);
      await this.#command((operator) => operator.now(first.id));
      await this.checker.watch(rolloutMs, () => first.machine.running !== update.id);
    }
    this.checker.shows(update.id);
  }

  /** Waits until the flaw shows, and then until no host suffers from it any more. */
  async #awaitFlaw(update: Update): Promise<void> {
    const { checker } = this;
    await checker.watch(rolloutMs, () => checker.shown.has(update.id));
    await checker.watch(40_000);
    const isHit = (one: Server): boolean =>
      one.updates.includes(update.id) || !one.machine.habits.returns;
    const first = checker.servers.find(isHit);
    if (first === undefined) return;
    const isUnhealthy = first.isReachable && !first.works;
    if (isUnhealthy && this.#isWholeFleet && this.#chance.oneIn(2))
      await this.#hotfix(first, update);
    else if (isUnhealthy) await this.#oneOf(this.#reactions, first, update);
    // By now the host has failed, has stayed unhealthy, or is overdue.
    await checker.watch(first.isReachable ? 2 * this.#verifyWithinMs : this.#overdueMs);
    for (const server of checker.servers.filter(isHit)) {
      if (server.serves || this.#chance.oneIn(2)) await this.#repair(server, update);
      else await this.#replace(server, update);
    }
  }

  /**
   * The operator starts a hotfix, perhaps after canceling one. It may work, but the update stays
   * bad.
   */
  async #hotfix(server: Server, { id }: Update): Promise<void> {
    const { checker } = this;
    if (this.#chance.oneIn(3)) {
      this.reach('a canceled hotfix');
      const canceled = server.machine.runs.start();
      await checker.watch(this.#chance.below(20_000));
      canceled.isAbandoned = true;
    }
    const works = checker.defects.get(id) === 'breaks the service' && this.#chance.oneIn(2);
    this.reach(works ? 'a hotfix that works' : 'a hotfix that does not help');
    const does = () => Object.assign(server, { hasWorkaround: works });
    this.#hotfixed.add(server);
    const hotfix = server.machine.runs.start({ does });
    await checker.watch(rolloutMs, () => hotfix.isOver || hotfix.isAbandoned);
  }

  /** What may happen to an unhealthy host before `verifyWithinMs` has passed. */
  readonly #reactions: Events = {
    'a red host that is left alone': () => {},
    'a red host that is replaced at once': (first, update) => this.#replace(first, update),
    'a red host that is rebooted by hand': async (first) => {
      first.machine.shutDown(90_000);
      await this.checker.watch(2 * minuteMs);
    },
  };

  /** None of these unblocks an update. */
  readonly #routines: Record<string, () => unknown> = {
    'no command': () => {},
    'a resume of the group': () => this.#command((operator) => operator.resume({ group })),
    'a pause and a resume of the fleet': async () => {
      await this.#command((operator) => operator.pause('fleet', 'a moment'));
      await this.#command((operator) => operator.resume('fleet'));
    },
    'an order': () => this.#requestReboot(),
    'a resume of the group, and an order': async () => {
      await this.#command((operator) => operator.resume({ group }));
      await this.#requestReboot();
    },
  };

  async #requestReboot(): Promise<void> {
    const server = this.#chance.pick(this.checker.servers);
    await this.checker.watch(rolloutMs, () => server.serves);
    // The command refuses a host that has not joined yet, or still holds a slot.
    await this.checker.fleet.until(({ hosts }) =>
      hosts.some(({ id, slot }) => id === server.id && slot === undefined),
    );
    await this.#command((operator) => operator.now(server.id));
    if (this.#setUp.hasTrials) await this.checker.expectReboot(server, rolloutMs);
  }

  /** The operator finds the blocked version's name in `status`. */
  async #resume({ id }: Update): Promise<void> {
    const { blockedVersions = [] } = await this.#command((operator) => operator.reader.status());
    this.checker.shown.delete(id);
    for (const { version } of blockedVersions)
      await this.#command((operator) => operator.resume({ version }));
  }

  #repair(server: Server, { name, before }: Update): Promise<void> {
    this.reach('a rollback by hand');
    return this.#whilePaused(server, async () => {
      server.goBackTo(name, before);
      server.hasWorkaround = false;
      if (name === 'linux') server.machine.shutDown(20_000);
      await this.checker.watch(2 * minuteMs);
    });
  }

  async #whilePaused({ id }: Server, work: () => Promise<void>): Promise<void> {
    this.checker.paused.add(id);
    await this.#command((operator) => operator.pause({ host: id }, 'a repair'));
    await work();
    await this.#command((operator) => operator.resume({ host: id }));
  }

  /** The new host comes from an old image. */
  async #replace(server: Server, { id }: Update): Promise<void> {
    this.reach('a replaced host');
    await this.#terminate(server);
    this.#add(server.group);
    // A host that has failed in a slot keeps it, so it cannot leave.
    const hasSlot = this.checker.defects.get(id) !== 'leaks memory' || this.#hotfixed.has(server);
    if (!hasSlot || !this.#setUp.options.decommissionOnStop) return;
    await this.checker.watch(this.#overdueMs);
    await this.#command((operator) => operator.decommission(server.id, 'it is gone'));
  }

  /** Without `--decommission-on-stop`, a hook of the autoscaler removes the host. */
  async #terminate(server: Server): Promise<void> {
    const { servers, fleet } = this.checker;
    server.machine.shutDown(0);
    server.machine.remove();
    servers.splice(servers.indexOf(server), 1);
    if (!this.#setUp.options.decommissionOnStop)
      await this.#command((operator) => operator.decommission(server.id, 'terminated'));
    fleet.machines.delete(server.id);
  }

  #add(group: string): void {
    const { checker } = this;
    const server = new Server(
      checker.fleet,
      `${group}-${++this.#hosts}`,
      group,
      checker,
      this.#setUp,
    );
    for (const [name, version] of this.#repository) server.offer(name, version);
    checker.servers.push(server);
  }

  /** Lockstep can block packages other than the kernel only if it installs them. */
  #anyPackage(): string {
    return this.#setUp.installs && this.#chance.oneIn(2) ? 'nginx' : 'linux';
  }

  #release(name: string, defect?: Defect): Update {
    const prefix = name === 'linux' ? 'v' : '';
    const version = `${prefix}${++this.#releases}`;
    const before = this.#repository.get(name) ?? `${prefix}1`;
    this.#repository.set(name, version);
    const leadMs = this.#isWholeFleet ? this.#chance.pick([0, 30_000, 3 * minuteMs]) : 0;
    this.checker.release(name, version, defect, leadMs);
    return { name, version, before, id: updateOf(`${name}=${version}`) };
  }

  async #firstWith({ id }: Update): Promise<Server | undefined> {
    const first = (): Server | undefined =>
      this.checker.servers.find(({ updates, serves }) => serves && updates.includes(id));
    await this.checker.watch(rolloutMs, () => first() !== undefined);
    return first();
  }

  async #oneOf<Given extends unknown[]>(
    events: Record<string, (...given: Given) => unknown>,
    ...given: Given
  ): Promise<void> {
    const [name, happen] = this.#chance.pick(Object.entries(events));
    this.reach(name);
    await happen(...given);
  }

  #command<Result>(give: (operator: Operator) => Promise<Result>): Promise<Result> {
    return this.checker.fleet.run(give(this.#operator));
  }

  get #verifyWithinMs(): number {
    return this.#setUp.options.verifyWithinMs ?? 0;
  }

  /** After this time, a host that has not come back is overdue. */
  get #overdueMs(): number {
    return policy.overdueAfterMs + minuteMs;
  }
}
