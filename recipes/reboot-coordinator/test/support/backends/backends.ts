import { present, type Version } from '../../../../../test/support/versions.ts';
import { brief, openFleet } from '../fleet.ts';
import type { Chance } from '../storm-scene.ts';
import { Checker } from './checker.ts';
import { Site } from './site.ts';
import { type TopologyName, topologies } from './topologies.ts';

export interface Plan {
  /** By default, the seed chooses. */
  readonly topology?: TopologyName;
  readonly coordinator?: Version;
  /** Assigned to the hosts in turn. */
  readonly agents?: readonly Version[];
}

const minuteMs = 60_000;
/** Enough for the growing pauses between a host's attempts. */
const rolloutMsMax = 180 * minuteMs;

/**
 * Rolls out two updates behind HAProxy, with limits that may let every host go at once. During the
 * second, a server or a load balancer is out of service for some minutes.
 */
export async function backends(
  seed: number,
  chance: Chance,
  plan: Plan = {},
): Promise<{ violations: readonly string[]; reached: Record<string, number> }> {
  const names = Object.keys(topologies) as TopologyName[];
  const { topology = names[seed % names.length] ?? 'one group' } = plan;
  const { coordinator = present, agents = [present] } = plan;
  const fleet = await openFleet({ seed, versions: [coordinator, ...agents], heartbeatMs: 5_000 });
  try {
    const story = new Story(new Site(fleet, topologies[topology](chance)), chance);
    await story.setUp(agents);
    await story.run();
    return { violations: story.checker.violations, reached: { [topology]: 1, ...story.reached } };
  } finally {
    await fleet.close();
  }
}

class Story {
  readonly checker: Checker;
  readonly reached: Record<string, number> = {};
  readonly #site: Site;
  readonly #chance: Chance;

  constructor(site: Site, chance: Chance) {
    this.#site = site;
    this.#chance = chance;
    this.checker = new Checker(site);
  }

  async setUp(versions: readonly Version[]): Promise<void> {
    const [site, chance] = [this.#site, this.#chance];
    const { groups, unaware = [] } = site.topology;
    let turn = chance.below(versions.length);
    for (const [group, names] of Object.entries(groups)) {
      const limit = { count: chance.oneIn(3) ? 1 : names.length };
      const pages = unaware.includes(group) ? {} : { balancers: site.pages };
      await site.fleet.group(group, { limit, ...pages });
      for (const name of names)
        site.join(site.host(name), group, versions[turn++ % versions.length] ?? present);
    }
    await site.fleet.pass(minuteMs);
  }

  async run(): Promise<void> {
    const { fleet } = this.#site;
    this.#release('v2');
    await this.#expectEverywhere('v2', true);
    if (this.checker.violations.length > 0) return;
    const isEarly = this.#chance.oneIn(2);
    if (!isEarly) this.#release('v3');
    await fleet.pass(this.#chance.below(90_000));
    const repair = this.#accident();
    if (isEarly) {
      await fleet.pass(20_000);
      this.#release('v3');
    }
    await fleet.pass(4 * minuteMs);
    repair();
    await this.#expectEverywhere('v3', false);
  }

  #release(version: string): void {
    const { members, fleet } = this.#site;
    for (const host of members) {
      host.drainMs = this.#chance.pick([0, 0, 10_000, 70_000]);
      fleet.cluster.clock.after(this.#chance.pick([0, 0, 0, 40_000]), () => {
        if (host.machine !== undefined) host.machine.habits.installed = version;
      });
    }
  }

  /** Returns the function that ends it. */
  #accident(): () => void {
    const { lines, balancers } = this.#site;
    const line = this.#chance.pick(lines);
    const hasPair = balancers.size > 1;
    const kind = this.#chance.pick(hasPair ? ['HAProxy stops'] : ['maint', 'drain', 'a crash']);
    this.reached[kind] = 1;
    this.checker.noteAccident();
    if (kind === 'maint' || kind === 'drain') {
      const set = (state: 'maint' | 'drain' | 'ready'): void => {
        for (const model of balancers.values()) model.setState(line, state);
      };
      set(kind);
      return () => set('ready');
    }
    const host = hasPair ? this.#chance.pick([...balancers.keys()]) : line.host;
    host.isBroken = true;
    return () => {
      host.isBroken = false;
    };
  }

  /** @param isCalm whether nothing goes wrong meanwhile. */
  async #expectEverywhere(version: string, isCalm: boolean): Promise<void> {
    const { fleet, members, balancers } = this.#site;
    const [only] = balancers.size === 1 ? members.filter((host) => balancers.has(host)) : [];
    const outdated = () => members.filter(({ machine }) => machine?.running !== version);
    const records = () => [...fleet.monitor.recorded.hosts.values()];
    const end = fleet.cluster.now + rolloutMsMax;
    this.checker.requested.clear();
    while (outdated().length > 0 || records().some(({ grant }) => grant !== undefined)) {
      if (fleet.cluster.now > end)
        return this.checker.breaks('finishes', brief(await fleet.status()));
      await fleet.pass(10_000);
      const reason = records().find(({ request }) => request?.gaveBack)?.request?.gaveBack;
      if (reason !== undefined && isCalm) return this.checker.breaks('ordinary', reason);
      const isOnlyLeft = only !== undefined && outdated().length === 1 && outdated()[0] === only;
      if (isOnlyLeft && !this.checker.requested.has(only)) {
        this.checker.requested.add(only);
        await fleet.run(fleet.operator.now(only.name));
      }
    }
  }
}
