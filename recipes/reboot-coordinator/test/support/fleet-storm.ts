import { hostLines } from '@lockstep/reboot-coordinator/internal/description';
import type { FleetStatus } from '@lockstep/reboot-coordinator/internal/policy';
import type { Version } from '../../../../test/support/versions.ts';
import { absenceEvents } from './absence-events.ts';
import { clockEvents, setWrongClockOfCoordinator } from './clock-events.ts';
import { brief, type Machine, openFleet, type TestFleet } from './fleet.ts';
import { ProgressMonitor } from './fleet-progress.ts';
import { machineEvents, repair } from './machine-events.ts';
import { operatorEvents, slowly } from './operator-events.ts';
import { followStatus } from './status-reader.ts';
import { type Chance, type StormEvents, StormScene, stormGroups } from './storm-scene.ts';

export interface StormReport {
  readonly revisions: number;
  readonly grants: number;
  /** How often each fault was injected, and each kind of history entry written. */
  readonly reached: ReadonlyMap<string, number>;
}

/** In the messages of agents that were refused. */
const refusals = [
  'belongs to another machine',
  'its hardware is different',
  'it was already running before the reboot',
  'another running machine has ID',
  'was decommissioned',
];
/** Situations that many seeds must reach, in addition to the faults. */
const situations = [
  ...refusals.map(refusalText),
  'a reboot command that failed',
  'a grant while another host was out of service',
  'a host with red checks that uses up a slot',
  'a slot released by a clone that cannot be told from the host',
  'decommissioned',
  'a coordinator with a wrong clock',
  'a grant soon after an order that raised a limit',
  'a planned reboot of a system container',
  'a removed host that returned',
  'a removed host that returned during its pause',
];
const rounds = 75;
const always = 'daily 00:00-24:00';

/**
 * Runs a fleet through random faults and operations: killed agents, coordinators and members,
 * partitions, wrong clocks, cloned machines, lost state directories, undeclared groups, refused
 * reboots, reboot loops, rollbacks, failing checks, hosts that leave and return, policy changes and
 * typos. The monitors check every revision. Afterward all faults end, an operator runs the commands
 * and fixes the clocks that the status names, and every host must reach the last version.
 * @param versions of agents and coordinators, assigned round-robin.
 * @throws if a rule is violated or the fleet does not settle.
 */
export async function storm(
  seed: number,
  chance: Chance,
  versions?: readonly Version[],
): Promise<StormReport> {
  const hostsCoordinate = chance.oneIn(2);
  const fleet = await openFleet({ seed, members: 3, versions, hostsCoordinate });
  fleet.monitor.checksRaises = true;
  try {
    return await new Storm(fleet, chance).run();
  } finally {
    await fleet.close();
  }
}

class Storm {
  readonly #fleet: TestFleet;
  readonly #chance: Chance;
  readonly #scene: StormScene;
  readonly #progress: ProgressMonitor;
  readonly #events: StormEvents;
  readonly #reached = new Map<string, number>(situations.map((what) => [what, 0]));
  #version = 1;
  #lostSecrets = 0;
  #isCutMember = false;

  constructor(fleet: TestFleet, chance: Chance) {
    this.#fleet = fleet;
    this.#chance = chance;
    this.#scene = new StormScene(fleet, chance);
    this.#progress = new ProgressMonitor(fleet);
    this.#events = {
      ...this.#faults,
      ...machineEvents(this.#scene),
      ...clockEvents(this.#scene),
      ...operatorEvents(this.#scene),
      ...absenceEvents(this.#scene),
    };
  }

  async run(): Promise<StormReport> {
    const fleet = this.#fleet;
    if (!fleet.hostsCoordinate) {
      fleet.addCoordinator();
      fleet.addCoordinator();
    }
    for (const name of stormGroups) await this.#addGroup(name);
    for (let round = 0; round < rounds; round++) {
      await this.#injectFault();
      if (this.#chance.oneIn(4)) this.#superviseAgents();
      await this.#pass(1_000 + this.#chance.below(20_000));
    }
    await this.#heal();
    for (const [what, times] of fleet.monitor.reached) this.#reach(what, times);
    const grants = await this.#count();
    return { revisions: fleet.monitor.revisions, grants, reached: this.#reached };
  }

  async #addGroup(group: string): Promise<void> {
    const chance = this.#chance;
    await this.#fleet.group(group, {
      limit: { count: 1 + chance.below(2) },
      soakMs: chance.below(10) * 1000,
      overdueAfterMs: 180_000,
      breakAfter: 3,
      bootsMax: 2,
      ...(chance.oneIn(2) && { windows: [always] }),
      ...(chance.oneIn(2) && { decommissionAfterMs: 120_000 }),
    });
    for (let number = 1; number <= 4; number++) {
      const { habits } = this.#fleet.add(`${group}-${number}`, {
        group,
        zone: `rack-${number % 3}`,
        credential: 'secret',
        verifyWithinMs: 60_000,
        leaveWithinMs: 60_000,
        decommissionOnStop: true,
      });
      habits.downMs = 5_000 + chance.below(60_000);
      habits.container = chance.pick([
        'no',
        'no',
        'with the uptime of the machine below',
        'with an uptime of its own',
      ]);
    }
  }

  async #pass(ms: number): Promise<void> {
    await this.#fleet.pass(ms);
    if (!this.#fleet.hostsCoordinate) return;
    const isWhole = !this.#isCutMember && this.#fleet.cluster.members.every(({ isUp }) => isUp);
    await this.#progress.check(isWhole);
  }

  async #injectFault(): Promise<void> {
    const [name, run] = this.#chance.pick(Object.entries(this.#events));
    this.#reach(name);
    await run();
  }

  #reach(what: string, times = 1): void {
    this.#reached.set(what, (this.#reached.get(what) ?? 0) + times);
  }

  readonly #faults: StormEvents = {
    'an update': () => {
      this.#version++;
      for (const { habits } of this.#machines) {
        if (!this.#chance.oneIn(4)) habits.installed = `v${this.#version}`;
      }
    },
    'another update': () => this.#faults['an update']?.(),
    'an agent killed': () => this.#machine.killAgent(),
    'agents started': () => this.#startAgents(),
    'a partitioned host': () => this.#machine.cutOff(true),
    'hosts reconnected': () => {
      for (const machine of this.#machines) machine.cutOff(false);
    },
    'a coordinator killed': async () => {
      if (this.#fleet.hostsCoordinate)
        return (await this.#fleet.coordinatingMachine())?.killAgent();
      this.#fleet.killCoordinator(this.#chance.below(this.#fleet.coordinators.length));
      this.#fleet.addCoordinator();
    },
    'a partitioned coordinator': async () => {
      if (this.#fleet.hostsCoordinate)
        return (await this.#fleet.coordinatingMachine())?.cutOff(true);
      const at = this.#chance.below(this.#fleet.coordinators.length);
      this.#fleet.coordinators[at]?.own.cutOff(this.#chance.oneIn(2));
    },
    'a member killed': () => {
      const { cluster } = this.#fleet;
      const { name } = this.#chance.pick(cluster.members);
      cluster.kill(name);
      cluster.clock.after(5_000 + this.#chance.below(30_000), () => cluster.restart(name));
    },
    'a partition': () => {
      const { cluster } = this.#fleet;
      if (this.#isCutMember) cluster.heal();
      else cluster.partition([this.#chance.pick(cluster.members).name]);
      this.#isCutMember = !this.#isCutMember;
    },
    'a cloned machine': () => this.#clone(this.#machine),
    'a clone of a host that is down': () => {
      const down = this.#machines.filter(({ isUp }) => !isUp);
      this.#clone(this.#chance.pick(down.length > 0 ? down : this.#machines));
    },
    'a clone that starts its agent when the host goes down': () => {
      const machine = this.#machine;
      const twin = this.#clone(machine);
      twin.killAgent();
      machine.habits.goesDown = () => {
        machine.habits.goesDown = () => {};
        if (twin.isUp) twin.startAgent();
      };
    },
    'a lost state directory': () => {
      const machine = this.#machine;
      machine.credential = `secret ${++this.#lostSecrets}`;
      // Otherwise, the agent reads the new secret after the next boot.
      if (!machine.isUp || this.#chance.oneIn(2)) return;
      machine.killAgent();
      machine.startAgent();
    },
    'a decommission of lost hosts': () => this.#followStatus(['decommission', 'release']),
    'an undeclared group': () => {
      const machine = this.#machine;
      machine.group = this.#chance.oneIn(2) ? 'wbe' : this.#scene.group;
    },
  };

  get #machines(): readonly Machine[] {
    return this.#scene.machines;
  }

  get #machine(): Machine {
    return this.#scene.machine;
  }

  #startAgents(): void {
    for (const machine of this.#machines)
      if (machine.isUp && !machine.hasAgent) machine.startAgent();
  }

  /** Adds a machine with the same id, which is removed after some minutes. */
  #clone({ id, credential, habits }: Machine): Machine {
    const { twins, cluster } = this.#fleet;
    const hasSecret = this.#chance.oneIn(2);
    const secret = hasSecret && credential !== undefined ? credential : `clone ${twins.length}`;
    const twin = this.#fleet.twin(
      id,
      { group: this.#scene.group, credential: secret },
      this.#chance.oneIn(2) ? id : undefined,
    );
    twin.habits.container = habits.container;
    cluster.clock.after(60_000 + this.#chance.below(240_000), () => twin.remove());
    return twin;
  }

  /** Restarts the agents that were refused, as systemd does. */
  #superviseAgents(): void {
    for (const machine of [...this.#machines, ...this.#fleet.twins]) {
      const refusal = refusals.find((text) => String(machine.agentEnd).includes(text));
      if (refusal !== undefined) this.#reach(refusalText(refusal));
      machine.superviseAgent();
    }
  }

  /** Runs the commands that the status suggests, optionally only those listed. */
  async #followStatus(verbs?: readonly string[]): Promise<void> {
    const fleet = this.#fleet;
    const status = await fleet.status();
    for (const { clock } of await this.#progress.namedClocks()) clock.aheadMs = 0;
    const isLost = (id: string): boolean => {
      const machine = fleet.machines.get(id);
      return machine?.isUp === true && String(machine.agentEnd).includes('another machine');
    };
    const commands = await fleet.run(followStatus(fleet.operator, status, { isLost, verbs }));
    for (const command of commands) this.#reach(command.replace(/ [\w.-]+$/, ' ...'));
  }

  /** Ends all faults, except that the clocks of some hosts are wrong. */
  async #heal(): Promise<void> {
    const fleet = this.#fleet;
    const { cluster } = fleet;
    cluster.heal();
    this.#isCutMember = false;
    for (const { own } of fleet.coordinators) own.cutOff(false);
    for (const twin of fleet.twins) twin.remove();
    await fleet.pass(60_000);
    for (const machine of this.#machines) {
      repair(machine);
      machine.cutOff(false);
      machine.group = undefined;
    }
    // Restart agents whose hook still hangs, as an operator would.
    for (const machine of this.#machines) machine.killAgent();
    await fleet.pass(90_000);
    this.#startAgents();
    if (!fleet.hostsCoordinate) fleet.addCoordinator();
    await this.#healClocks();
    await this.#correctPolicies();
    this.#version++;
    for (const { habits } of this.#machines) habits.installed = `v${this.#version}`;
    await this.#settle(`v${this.#version}`);
  }

  async #healClocks(): Promise<void> {
    const { cluster, monitor } = this.#fleet;
    cluster.jumpWallClock(monitor.wallMs - cluster.clock.wall());
    if (this.#chance.oneIn(2)) await setWrongClockOfCoordinator(this.#scene);
  }

  async #correctPolicies(): Promise<void> {
    const { operator } = this.#fleet;
    for (const name of stormGroups) {
      const limit = { count: 1 + this.#chance.below(2) };
      await this.#fleet.run(
        operator.setGroup(name, { limit, writeOff: undefined, windows: [always] }, slowly),
      );
    }
    await this.#fleet.run(
      operator.setFleet({ limit: undefined, zoneLimit: undefined, writeOff: undefined }, slowly),
    );
  }

  /** Waits until all hosts run the version. An operator runs the commands that the status names. */
  async #settle(version: string): Promise<void> {
    const fleet = this.#fleet;
    const end = fleet.cluster.now + 7_200_000;
    for (;;) {
      for (let time = 0; time < 6; time++) await this.#pass(5_000);
      const status = await fleet.status();
      const isThere = status.hosts.every(
        ({ version: runs, slot }) => runs === version && slot === undefined,
      );
      if (isThere && status.hosts.length === this.#machines.length) break;
      if (fleet.cluster.now > end) throw new Error(this.#standstill(status, version));
      await this.#followStatus();
      this.#superviseAgents();
    }
    fleet.monitor.assertDepartures();
  }

  #standstill(status: FleetStatus, version: string): string {
    const hosts = status.hosts.filter((host) => host.version !== version);
    const lines = hosts.flatMap((host) => {
      const { isUp, agentEnd } = this.#fleet.machines.get(host.id) ?? {};
      const end = isUp === false ? 'the machine is down' : `its agent: ${agentEnd ?? 'runs'}`;
      return [...hostLines(host, status.at), `  (${end})`];
    });
    return [`the fleet did not settle: ${brief(status)}`, ...lines].join('\n');
  }

  async #count(): Promise<number> {
    const history = await this.#fleet.history();
    for (const { kind, reason = '' } of history) {
      this.#reach(kind);
      if (reason.startsWith('the reboot command failed'))
        this.#reach('a reboot command that failed');
    }
    return this.#reached.get('granted') ?? 0;
  }
}

function refusalText(text: string): string {
  return `an agent refused: ${text}`;
}
