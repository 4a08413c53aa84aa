import { Operator } from '@lockstep/reboot-coordinator';
import { skipTime } from '../../../../../test/support/time/skip-time.ts';
import { brief, openFleet } from '../fleet.ts';
import type { Chance } from '../storm-scene.ts';
import { group, joined, otherGroups, policy, recipePolicy } from './first-steps.ts';
import { LivenessChecker } from './liveness-checker.ts';
import { type Defect, Server, type Setup, updateOf } from './server.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

/** The webhook messages that ask for an operator. */
const alarms = [
  'version blocked',
  'breaker open',
  'stands still',
  'quarantined',
  'failed',
  'cannot tell',
  'overdue',
];

export interface LivenessOptions {
  readonly weeks?: number;
  /** If false, every update is good and no host stays out of rotation, so nothing may alert. */
  readonly hasIncidents?: boolean;
  /** Adds load balancers, a worker and a database to the web servers. */
  readonly isWholeFleet?: boolean;
}

/**
 * Runs a fleet through weekly updates, daily deploys and routine work. The operator repairs hosts
 * that a bad update has broken, but never pauses or resumes anything.
 */
export async function liveness(
  seed: number,
  chance: Chance,
  { isWholeFleet = false, weeks = isWholeFleet ? 1 : 2, hasIncidents = true }: LivenessOptions = {},
): Promise<{ violations: readonly string[]; reached: Record<string, number> }> {
  const flags = ['--install=apt', '--trial-boot'].filter(() => chance.oneIn(2));
  const setUp = await joined(flags);
  const fleet = await openFleet({ seed, hostsCoordinate: true, heartbeatMs: 5_000 });
  try {
    const operator = new Operator(fleet.cluster.client(), { by: 'ann' });
    const story = new Routine(new LivenessChecker(fleet), chance, operator, setUp);
    for (const flag of flags) story.reach(flag);
    story.checker.isWholeFleet = isWholeFleet;
    await story.run(weeks, hasIncidents);
    return { violations: story.checker.violations, reached: story.reached };
  } finally {
    await fleet.close();
  }
}

class Routine {
  readonly checker: LivenessChecker;
  readonly reached: Record<string, number> = {};
  readonly #chance: Chance;
  readonly #operator: Operator;
  readonly #setUp: Setup;
  readonly #repository = new Map<string, string>();
  #releases = 1;
  #hosts = 0;
  #deployAt = 0;
  /** Chores extend deadlines, so their number must be bounded. */
  #choresLeft = 0;
  /**
   * Set while a kernel or package is blocked for good reason, so that a new host could not catch
   * up.
   */
  #hasIncident = false;

  constructor(checker: LivenessChecker, chance: Chance, operator: Operator, setUp: Setup) {
    this.checker = checker;
    this.#chance = chance;
    this.#operator = operator;
    this.#setUp = setUp;
  }

  reach(what: string): void {
    this.reached[what] = (this.reached[what] ?? 0) + 1;
  }

  async run(weeks: number, hasIncidents: boolean): Promise<void> {
    const { checker } = this;
    if (!hasIncidents) delete this.#chores['a long maintenance'];
    await this.#createFleet();
    for (let week = 0; week < weeks && checker.violations.length === 0; week++) {
      const startedAt = checker.now;
      this.#choresLeft = 2;
      const isGood = !(hasIncidents && this.#chance.oneIn(4));
      await this.#oneOf(isGood ? this.#goodWeeks : this.#badWeeks);
      await this.#rollOut();
      await this.#checkAlerts(startedAt, isGood);
      // Nothing is pending, so deploys during the rest of the week would not affect any update.
      await this.#skip(Math.max(0, startedAt + 7 * dayMs - checker.now - 2 * dayMs));
      if (this.#chance.oneIn(2)) await this.#rebootByHand();
      await this.#skip(Math.max(0, startedAt + 7 * dayMs - checker.now));
    }
  }

  async #createFleet(): Promise<void> {
    const { checker } = this;
    checker.periodMs = this.#chance.pick([hourMs, 48 * hourMs]);
    checker.canaryGroup = this.#chance.oneIn(3) && !checker.isWholeFleet ? 'early' : undefined;
    this.reach(`a canary period of ${checker.periodMs / hourMs} h`);
    const { canaryGroup: canary = group, periodMs: canaryForMs } = checker;
    if (canary !== group) {
      this.reach('a separate canary group');
      const { limit, overdueAfterMs } = policy;
      await checker.fleet.run(this.#operator.setGroup(canary, { limit, overdueAfterMs }));
    }
    await checker.fleet.run(this.#operator.setGroup(group, { ...policy, canary, canaryForMs }));
    for (const name of [canary, group, group]) this.#add(name);
    for (const [name, hosts] of checker.isWholeFleet ? Object.entries(otherGroups) : []) {
      this.reach(`the group ${name}`);
      await checker.fleet.run(this.#operator.setGroup(name, recipePolicy(name, canaryForMs)));
      for (let count = 0; count < hosts; count++) this.#add(name);
    }
    await this.#pass(minuteMs);
  }

  readonly #goodWeeks: Record<string, () => unknown> = {
    'a kernel': () => this.#release('linux'),
    'a library': () => this.#release(this.#library),
    'overlapping updates': async () => {
      this.#release(this.#chance.pick(['linux', this.#library]));
      await this.#live(this.checker.periodMs / 2);
      this.checker.extend(this.#testMs);
      this.#release(this.#chance.pick(['linux', this.#library]));
    },
  };

  readonly #badWeeks: Record<string, () => unknown> = {
    'a bad kernel': () => this.#badUpdate('linux'),
    'a bad package in a batch': () =>
      this.#badUpdate(this.#setUp.installs && !this.checker.isWholeFleet ? 'nginx' : 'linux'),
    // A power failure looks like a crash, so it blocks a kernel that every host already runs.
    'a power failure after a kernel update': async () => {
      this.#release('linux');
      await this.#rollOut();
      this.#hasIncident = true;
      this.#chance.pick(this.checker.servers).machine.crash();
      await this.#settle();
      this.#release(this.#library);
      await this.#rollOut();
      this.#release('linux');
      this.#hasIncident = false;
    },
  };

  /** Without `--install`, a library update is an unnamed need for a reboot. */
  get #library(): string {
    return this.#setUp.installs ? 'libx' : 'libc';
  }

  async #badUpdate(name: string): Promise<void> {
    const { checker } = this;
    const before = this.#repository.get(name) ?? (name === 'linux' ? 'v1' : '1');
    // An earlier update may still be in its canary period on the last host that got it.
    await this.#live(checker.periodMs);
    this.#hasIncident = true;
    const bad = this.#release(name, this.#chance.pick(['breaks the service', 'leaks memory']));
    if (name !== 'linux') this.#release(this.#library);
    await this.#settle();
    await this.#pass(6 * minuteMs);
    for (const server of checker.servers.filter(({ updates }) => updates.includes(bad))) {
      this.reach('a repair');
      server.goBackTo(name, before);
      if (name === 'linux') server.machine.shutDown(20_000);
    }
    await this.#settle();
    checker.extend(this.#testMs);
    await this.#live(dayMs);
    // An early fix replaces the bad package, which would hide a block that ends too soon.
    if (name !== 'linux' && this.#chance.oneIn(2)) {
      this.reach('a fix that arrives after the rest of its batch');
      await this.#rollOut();
    }
    this.#repository.set(name, before);
    this.#release(name);
    // Only the host that failed can clear the other packages of its batch.
    await this.#rollOut();
    this.#hasIncident = false;
  }

  /** One canary period, which ends up to a day late here because time advances in steps. */
  get #testMs(): number {
    const { periodMs, isWholeFleet } = this.checker;
    // In a whole fleet, the first host's period is followed by each group's own.
    return (isWholeFleet ? 2 : 1) * (periodMs + Math.min(periodMs, dayMs) + hourMs);
  }

  /** An update may have to wait for one canary period in progress, and then for its own. */
  #release(name: string, defect?: Defect): string {
    const version = `${name === 'linux' ? 'v' : ''}${++this.#releases}`;
    this.reach(defect === undefined ? 'good updates' : 'bad updates');
    this.#repository.set(name, version);
    this.checker.release(name, version, defect);
    if (defect === undefined) this.checker.expect(name, version, 2 * this.#testMs);
    else this.checker.forget(name);
    return updateOf(`${name}=${version}`);
  }

  async #rollOut(): Promise<void> {
    const { checker } = this;
    await this.#settle();
    while (checker.isPending && checker.violations.length === 0) await this.#step(dayMs);
  }

  async #live(ms: number): Promise<void> {
    await this.#settle();
    for (const end = this.checker.now + ms; this.checker.now < end;)
      await this.#step(end - this.checker.now);
  }

  /** Does the work that is due, then advances by at most this time. */
  async #step(maxMs: number): Promise<void> {
    const { checker } = this;
    if (checker.now >= this.#deployAt) {
      this.#deployAt = checker.now + dayMs;
      await this.#deploy();
      if (this.#chance.oneIn(2) && this.#choresLeft-- > 0) await this.#oneOf(this.#chores);
    }
    const stepMs = checker.isPending ? checker.periodMs : dayMs;
    await this.#skip(Math.max(0, Math.min(maxMs, stepMs, this.#deployAt - checker.now)));
    checker.checkDeadlines();
  }

  /** Takes the hosts out of rotation and restarts their service. */
  async #deploy(): Promise<void> {
    const servers = [...this.checker.servers];
    if (this.checker.isWholeFleet && this.#chance.oneIn(2)) return this.#deployWithRuns();
    this.reach('a deploy');
    for (const server of servers) server.isInMaintenance = true;
    await this.#pass(15_000);
    for (const server of servers) server.isDisturbed = true;
    await this.#pass(25_000);
    for (const server of servers) server.isDisturbed = server.isInMaintenance = false;
    await this.#pass(50_000);
  }

  async #deployWithRuns(): Promise<void> {
    this.reach('a deploy with reboot run');
    const callers = this.checker.servers.map(({ machine }) => machine.runs.start());
    await this.#settle();
    for (const { reply } of callers.filter((one) => one.reply?.kind !== 'done' && !one.isAbandoned))
      this.checker.violate(`a deploy has not finished: ${JSON.stringify(reply)}`);
  }

  readonly #chores: Record<string, () => unknown> = {
    'a reboot by hand during a rollout': () => this.#rebootByHand(),
    'a long maintenance': async () => {
      const server = this.#chance.pick(this.checker.servers);
      const ms = this.checker.periodMs / 2;
      await this.#settle();
      // Another host would rightly raise an alarm if it had to wait for this long.
      this.#excused.push(this.checker.now);
      server.isInMaintenance = true;
      await this.#pass(20_000);
      await this.#skip(ms);
      server.isInMaintenance = false;
      this.checker.extend(ms);
    },
    'a replaced host': async () => {
      if (this.#hasIncident) return;
      const { servers, fleet } = this.checker;
      await this.#settle();
      const server = this.#chance.pick(servers);
      server.machine.shutDown(0);
      server.machine.remove();
      servers.splice(servers.indexOf(server), 1);
      await this.#pass(5_000);
      await fleet.run(this.#operator.decommission(server.id, 'terminated'));
      fleet.machines.delete(server.id);
      this.#add(server.group);
      this.checker.extend(2 * this.#testMs);
    },
  };

  /** When a host was taken out of rotation for hours. */
  readonly #excused: number[] = [];

  /** A host with a newer kernel installed is left to its agent. */
  async #rebootByHand(): Promise<void> {
    await this.#settle();
    const { machine, nextKernel, setUp } = this.#chance.pick(this.checker.servers);
    if (nextKernel !== machine.running && !setUp.hasTrials) return;
    this.reach('a reboot by hand');
    machine.shutDown(20_000);
    await this.#settle();
  }

  async #checkAlerts(since: number, isGood: boolean): Promise<void> {
    const { checker } = this;
    if (checker.violations.length > 0) return;
    await this.#settle();
    const status = await checker.fleet.run(this.#operator.reader.status());
    for (const { problems = [] } of [status, ...status.groups, ...status.hosts]) {
      for (const { kind, why } of problems.filter(({ needsPerson }) => needsPerson))
        checker.breaks('quiet', `${kind}: ${why}`);
    }
    const raised = (await checker.fleet.history()).filter(
      ({ kind, at }) => at >= since && alarms.includes(kind),
    );
    const hadMaintenance = this.#excused.some((at) => at >= since);
    for (const { kind, reason } of raised) {
      this.reach(`the alarm "${kind}"`);
      if (isGood && !(hadMaintenance && ['stands still', 'cannot tell'].includes(kind)))
        checker.breaks('noFalseAlarm', `${kind}: ${reason}`);
    }
  }

  /** The new host comes from an old image. */
  #add(name: string): void {
    const { checker } = this;
    const server = new Server(
      checker.fleet,
      `${name}-${++this.#hosts}`,
      name,
      checker,
      this.#setUp,
    );
    for (const [what, version] of this.#repository) server.offer(what, version);
    checker.servers.push(server);
  }

  async #pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 15_000) {
      await this.checker.fleet.pass(Math.min(left, 15_000));
      this.checker.sample();
    }
  }

  /** Runs until every agent has polled once more, and no host is in the middle of a reboot. */
  async #settle(): Promise<void> {
    const { fleet } = this.checker;
    const isBusy = (): boolean =>
      [...fleet.monitor.recorded.hosts.values()].some(
        ({ grant, state }) => grant !== undefined && (state !== 'failed' || grant.isFallingBack),
      );
    for (let quiet = 0, round = 0; quiet < 5; round++) {
      if (round === 400) throw new Error(`the fleet never settles: ${brief(await fleet.status())}`);
      await this.#pass(15_000);
      quiet = isBusy() ? 0 : quiet + 1;
    }
  }

  /** Skips time in which nothing happens. */
  async #skip(ms: number): Promise<void> {
    const { fleet } = this.checker;
    await this.#settle();
    // No host may get a slot before its agent has read the new time, which it does once a minute.
    const key = fleet.monitor.recorded.keys.fleetPause;
    const pause = JSON.stringify({ by: 'the simulation', reason: '', at: 0 });
    await fleet.run(fleet.client.put(key, pause));
    skipTime(fleet.cluster, ms);
    await this.#pass(61_000);
    await fleet.run(fleet.client.delete(key));
    await this.#settle();
  }

  async #oneOf(events: Record<string, () => unknown>): Promise<void> {
    const [name, happen] = this.#chance.pick(Object.entries(events));
    this.reach(name);
    await happen();
  }
}
