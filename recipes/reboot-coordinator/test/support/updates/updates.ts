import { initialPolicy } from '../../../../../test/support/reboot-setup.ts';
import { brief, openFleet } from '../fleet.ts';
import type { Chance } from '../storm-scene.ts';
import { kernelDefects, packageDefects, type Server } from './server.ts';
import { Site } from './site.ts';

const rounds = 3;

/**
 * Gives a fleet good and bad packages and kernels, with an accident during each rollout. Afterward
 * an operator makes the repairs that can't be automatic, and a good kernel must reach every host.
 */
export async function updates(
  seed: number,
  chance: Chance,
): Promise<{ violations: readonly string[]; reached: Record<string, number> }> {
  const fleet = await openFleet({ seed, hostsCoordinate: true, heartbeatMs: 1_000 });
  try {
    const story = new Story(new Site(fleet), chance);
    await story.run();
    return { violations: story.site.violations, reached: story.reached };
  } finally {
    await fleet.close();
  }
}

class Story {
  readonly site: Site;
  readonly reached: Record<string, number> = {};
  readonly #chance: Chance;
  #version = 1;

  constructor(site: Site, chance: Chance) {
    this.site = site;
    this.#chance = chance;
  }

  async run(): Promise<void> {
    const { site } = this;
    const own = { ...initialPolicy('web'), canaryForMs: 30_000 };
    site.hasOwnUpdates = true;
    await site.addGroup('web', 3, this.#chance.oneIn(2) ? own : {});
    await site.addGroup('db', 2, { breakAfter: 1 });
    for (let round = 0; round < rounds; round++) {
      await (this.#chance.oneIn(2) ? this.#newKernel() : this.#newPackage());
      await this.#repair();
    }
    const last = `v${++this.#version}`;
    site.release('linux', last);
    await site.fleet.until(
      ({ hosts }) => hosts.every((one) => one.version === last && !one.slot),
      3_600_000,
    );
    for (const { id, loader, isDrained } of site.servers)
      if (loader.kept !== last || isDrained)
        site.violate(`${id} has not kept ${last}, or is drained`);
  }

  async #newKernel(): Promise<void> {
    const { site } = this;
    const [version, defect] = [
      `v${++this.#version}`,
      this.#chance.pick([undefined, ...kernelDefects]),
    ];
    this.#reach(`a kernel that ${defect ?? 'works'}`);
    site.release('linux', version, defect);
    await this.#rollOut();
    if (defect === undefined) return;
    // The first hosts of two groups may go at the same time.
    const groups = (site.booted.get(version) ?? []).map(({ group }) => group);
    if (new Set(groups).size < groups.length)
      site.violate(`${groups} have booted ${version}, which ${defect}`);
    for (const { id, machine, isDrained } of site.servers) {
      if (machine.running === version || isDrained)
        site.violate(
          `${id} has not left ${version}, which ${defect}: ${brief(await site.fleet.status())}`,
        );
    }
    const isTold = (await site.told('version blocked')).some((row) => row.version === version);
    if (groups.length > 0 && !isTold) site.violate(`nobody is told of ${version}`);
  }

  async #newPackage(): Promise<void> {
    const { site } = this;
    const [version, defect] = [
      `${++this.#version}`,
      this.#chance.pick([undefined, ...packageDefects]),
    ];
    this.#reach(`a package that ${defect ?? 'works'}`);
    const isTight = defect === 'has a script that fails' && this.#version % 2 === 0;
    for (const server of site.servers) server.isDiskTight = isTight;
    site.release('nginx', version, defect);
    await this.#rollOut();
    const tried = ({ id }: Server): boolean =>
      site.acts.some((act) => act.startsWith(`${id} `) && act.includes(`nginx=${version}`));
    if (defect !== undefined && site.servers.every(tried))
      site.violate(`every host has tried nginx=${version}, which ${defect}`);
    const broken = site.servers.filter(({ works }) => !works);
    if (new Set(broken.map(({ group }) => group)).size < broken.length)
      site.violate(`nginx=${version} has broken ${broken.map(({ id }) => id)}`);
    for (const { id, isDrained, works } of site.servers)
      if (isDrained === works) site.violate(`${id} is ${works ? 'drained' : 'broken and serves'}`);
  }

  async #rollOut(): Promise<void> {
    const { site } = this;
    await site.fleet.pass(15_000 + this.#chance.below(120_000));
    const server = this.#chance.pick(
      site.servers.filter((one) => one.isDrained).concat(site.servers.slice(0, 1)),
    );
    const [name, happen] = this.#chance.pick(Object.entries(this.#accidents));
    this.#reach(`${name}${server.isInstalling ? ' during an installation' : ''}`);
    await happen(server);
    await site.settle();
  }

  readonly #accidents: Record<string, (server: Server) => unknown> = {
    'no accident': () => {},
    'a killed agent': ({ machine }) => {
      if (!machine.isConnected) return;
      machine.killAgent();
      machine.startAgent();
    },
    'a power failure': ({ machine }) => machine.isUp && machine.crash(),
    'a store that is away': async () => {
      const { cluster } = this.site.fleet;
      cluster.cutClients('all', 'refused');
      await cluster.advance(50_000);
      cluster.restoreClients();
    },
    'a pause': async () => {
      const { fleet } = this.site;
      await fleet.run(fleet.operator.pause('fleet', 'a moment'));
      await fleet.pass(60_000);
      await fleet.run(fleet.operator.resume('fleet'));
    },
  };

  /** Withdraws bad packages and resumes halted groups. A bad kernel stays installed and blocked. */
  async #repair(): Promise<void> {
    const { fleet, servers, defects } = this.site;
    for (const { offered, installed } of servers) {
      for (const packages of [offered, installed])
        if (defects.has(`nginx=${packages.get('nginx')}`)) packages.delete('nginx');
      if (!offered.has('nginx')) installed.delete('nginx');
    }
    await fleet.pass(60_000);
    const { hosts, blockedVersions = [] } = await fleet.status();
    // A power failure during a trial boot blocks even a good kernel.
    for (const { version } of blockedVersions.filter((one) => !defects.has(one.version)))
      await fleet.run(fleet.operator.resume({ version }));
    for (const { id } of hosts.filter(({ isQuarantined }) => isQuarantined))
      await fleet.run(fleet.operator.resume({ host: id }));
    await fleet.run(fleet.operator.resume('fleet'));
    await this.site.settle();
  }

  #reach(what: string): void {
    this.reached[what] = (this.reached[what] ?? 0) + 1;
  }
}
