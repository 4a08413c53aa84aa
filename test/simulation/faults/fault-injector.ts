import { Random } from '../../../server/src/core/base/random.ts';
import { reliableNetwork } from '../../../server/testing/sim-network.ts';
import type { Coverage } from '../checks/coverage.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';
import {
  type AdaptiveFault,
  adaptiveFaultOf,
  adaptiveSeed,
  type Fault,
  type SimPlan,
} from '../plan.ts';
import { crashPoints } from './crash-points.ts';
import { DiskFaults } from './disk-faults.ts';
import { FaultPlanRunner } from './fault-plan-runner.ts';
import { LateFrames } from './late-frames.ts';

type RandomFault = Exclude<Fault, AdaptiveFault>;

const weights: Readonly<Record<RandomFault, number>> = {
  crash: 4,
  'crash point': 8,
  'power cut': 2,
  partition: 2,
  'one-way partition': 2,
  clog: 2,
  reset: 2,
  weather: 2,
  pause: 2,
  'stale leader': 3,
  transfer: 2,
  membership: 4,
  'failed sync': 1,
  'full disk': 1,
  'damaged disk': 1,
  'lost disk': 1,
  'old disk': 2,
};

const lots = Object.entries(weights).flatMap(([fault, weight]) =>
  Array.from({ length: weight }, () => fault as RandomFault),
);

/** Injects random faults. Never more disks are lost than the cluster tolerates. */
export class FaultInjector {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #coverage: Coverage;
  readonly #disks: DiskFaults;
  readonly #adaptive: FaultPlanRunner | LateFrames | undefined;
  readonly #without: readonly Fault[];
  /** Sends requests to a member that may have stale state. */
  readonly #sendRequests: (host: SimHost) => void;
  active = true;

  constructor(
    world: { cluster: SimCluster; random: Random; coverage: Coverage },
    plan: SimPlan,
    sendRequests: (host: SimHost) => void,
  ) {
    const { cluster, random, coverage } = world;
    this.#cluster = cluster;
    this.#random = random;
    this.#coverage = coverage;
    this.#sendRequests = sendRequests;
    this.#without = plan.without;
    this.#disks = new DiskFaults(cluster, random, coverage);
    this.#adaptive = this.#createAdaptive(plan);
    cluster.onDown = (host) => this.#restartLater(host);
  }

  start(): void {
    if (!this.#without.includes('weather')) this.#setNetworkFaults();
    this.#next();
    this.#adaptive?.start();
  }

  #createAdaptive({ seed, without }: SimPlan): FaultPlanRunner | LateFrames | undefined {
    const fault = adaptiveFaultOf(seed);
    if (fault === undefined || without.includes(fault)) return undefined;
    const random = new Random(adaptiveSeed(seed));
    const world = { cluster: this.#cluster, random, coverage: this.#coverage };
    return fault === 'late frames'
      ? new LateFrames(world, this.#sendRequests)
      : new FaultPlanRunner(world, this.#sendRequests, fault);
  }

  #setNetworkFaults(): void {
    const random = this.#random;
    this.#cluster.network.faults = {
      lossOneIn: random.pick([0, 0, 200, 30]),
      breakOneIn: random.pick([0, 0, 500]),
      duplicateOneIn: random.pick([0, 100, 20]),
      delayMsMin: 1,
      delayMsMax: random.pick([1, 5, 60]),
      reorder: random.oneIn(3),
    };
  }

  #next(): void {
    this.#cluster.time.after(300 + this.#random.below(2_500), () => {
      if (!this.active) return;
      this.#inject();
      this.#next();
    });
  }

  #inject(): void {
    const hosts = this.#cluster.hosts.filter(
      ({ founding, isLost, life }) => !isLost && (founding || life > 0),
    );
    const { leader } = this.#cluster;
    const picked = this.#random.pick(hosts);
    const host = this.#random.oneIn(4) ? (leader ?? picked) : picked;
    const fault = this.#random.pick(lots);
    // Excluded faults are picked too, so that the rest of the run changes as little as possible.
    if (!this.#without.includes(fault)) this.#faults[fault](host);
  }

  readonly #faults: Readonly<Record<RandomFault, (host: SimHost) => void>> = {
    crash: (host) => this.#crash(host),
    'crash point': (host) => {
      const point = this.#random.pick(crashPoints);
      const passes = this.#random.pick([0, 0, 1, 3]);
      // Let the process reach a rare crash point before another one is armed.
      if (host.crashPlan.isArmed && this.#random.oneIn(2)) return;
      host.crashPlan.arm(point, passes);
      this.#cluster.log(`${host.name} will crash ${point}`);
    },
    'power cut': () => this.#powerCut(),
    partition: () => this.#partition(),
    'one-way partition': () => this.#cutOneWay(),
    clog: () => this.#clog(),
    reset: ({ name, address }) => {
      this.#cluster.network.reset(address);
      this.#cluster.log(`the connections of ${name} are reset`);
    },
    weather: () => {
      this.#healNetwork();
      this.#setNetworkFaults();
    },
    pause: (host) => this.#pause(host),
    'stale leader': () => this.#staleLeader(),
    transfer: (host) => this.#transfer(host),
    membership: () => this.#membership(),
    'failed sync': (host) => this.#disks.failSync(host),
    'full disk': (host) => this.#disks.fill(host),
    'damaged disk': (host) => this.#disks.flipBit(host),
    'lost disk': (host) => this.#disks.lose(host),
    'old disk': (host) => this.#disks.setBack(host),
  };

  #crash(host: SimHost): void {
    if (host.member === undefined || host.paused) return;
    const leads = host.member.raft.role === 'leader';
    this.#coverage.reach(leads ? 'leader crashed' : 'follower crashed');
    this.#cluster.crash(host);
  }

  /** Crashes all members at once; they restart shortly after each other. */
  #powerCut(): void {
    for (const host of this.#cluster.running) this.#cluster.crash(host);
    this.#coverage.reach('power cut of all members');
  }

  /** Restarts a process some time after it has stopped for any reason. */
  #restartLater(host: SimHost): void {
    const isSoon = this.#cluster.running.length === 0;
    this.#cluster.time.after(50 + this.#random.below(isSoon ? 300 : 4_000), () => {
      if (host.member !== undefined || host.isLost || host.isStarting) return;
      this.#coverage.reach('restarted from disk');
      this.#cluster.start(host);
    });
  }

  #partition(): void {
    const { hosts, network } = this.#cluster;
    const side = new Set(hosts.filter(() => this.#random.oneIn(2)));
    for (const from of hosts) {
      for (const to of hosts) {
        if (side.has(from) !== side.has(to)) network.cut(from.address, to.address);
      }
    }
    this.#coverage.reach('network partition');
    this.#cluster.log(`partition: ${[...side].map(({ name }) => name).join('')} | the rest`);
    this.#healLater();
  }

  #cutOneWay(): void {
    const { hosts, network } = this.#cluster;
    const from = this.#random.pick(hosts);
    const to = this.#random.pick(hosts);
    network.cut(from.address, to.address);
    this.#coverage.reach('one-way partition');
    this.#cluster.log(`the link from ${from.name} to ${to.name} is cut`);
    this.#healLater();
  }

  /** Delays the links of some members one after the other, and releases them in another order. */
  #clog(): void {
    const { hosts, network, time } = this.#cluster;
    const some = hosts.filter(() => this.#random.oneIn(2));
    for (const { name, address } of some) {
      const others = hosts.filter((other) => other.address !== address);
      time.after(this.#random.below(1_000), () => {
        for (const other of others) network.clog(address, other.address);
        this.#cluster.log(`messages from ${name} are delayed`);
      });
      time.after(1_000 + this.#random.below(3_000), () => {
        for (const other of others) network.unclog(address, other.address);
        this.#coverage.reach('links delayed and released in another order');
        this.#cluster.log(`delayed messages from ${name} are delivered`);
      });
    }
  }

  #healLater(): void {
    this.#cluster.time.after(200 + this.#random.below(6_000), () => {
      this.#healNetwork();
      this.#cluster.log('the network is healed');
    });
  }

  #healNetwork(): void {
    this.#cluster.network.heal();
    if (this.#adaptive instanceof FaultPlanRunner) this.#adaptive.networkHealed();
  }

  #pause(host: SimHost): void {
    if (host.member === undefined || host.paused) return;
    this.#coverage.reach('process paused');
    const { life } = host;
    this.#cluster.pause(host);
    this.#cluster.time.after(100 + this.#random.below(this.#random.pick([1_400, 30_000])), () => {
      if (host.life === life && host.paused) this.#cluster.resume(host);
    });
  }

  /**
   * Pauses a leader until another member is elected, resumes the old leader in a partition, and
   * sends requests while its role is still leader.
   */
  #staleLeader(): void {
    const { leader, network, hosts, time } = this.#cluster;
    if (leader?.member === undefined) return;
    const { life } = leader;
    const others = hosts.filter((host) => host !== leader);
    this.#cluster.pause(leader);
    time.after(1_500 + this.#random.below(2_500), () => {
      if (leader.life !== life || !leader.paused) return;
      const receives = this.#random.oneIn(2);
      for (const { address } of others) {
        network.cut(leader.address, address);
        if (!receives) network.cut(address, leader.address);
      }
      this.#cluster.resume(leader);
      this.#coverage.reach('paused leader replaced');
      this.#sendRequests(leader);
      this.#healLater();
    });
  }

  #transfer(target: SimHost): void {
    const leader = this.#cluster.leader;
    if (leader?.member === undefined || leader === target) return;
    leader.member.moveLeader(target.memberId, (error) => {
      this.#cluster.log(`transfer to ${target.name}: ${error ?? 'done'}`);
      if (error === undefined) this.#coverage.reach('leadership transferred');
    });
  }

  /**
   * Adds the spare member as a learner, promotes it in exchange for another voter, or demotes it
   * again.
   */
  #membership(): void {
    const { leader, hosts } = this.#cluster;
    const spare = hosts.find(({ founding, isLost }) => !founding && !isLost);
    // The member that replaced a lost one must stay a voter.
    if (spare === undefined || leader?.member === undefined || hosts.some(({ isLost }) => isLost))
      return;
    const { membership } = leader.member.raft;
    const { memberId } = spare;
    if (membership.learners.includes(memberId)) {
      // Adding one voter and demoting another in one change needs a joint configuration.
      const out = this.#random.pick(membership.voters.filter((id) => id !== memberId));
      const exchange = [
        { action: 'addVoter', member: memberId },
        { action: 'addLearner', member: out },
      ] as const;
      const single = [{ action: 'addVoter', member: memberId }] as const;
      if (this.#cluster.change(this.#random.oneIn(2) ? exchange : single) !== undefined) return;
      this.#coverage.reach('learner promoted');
    } else if (membership.voters.includes(memberId)) {
      // Make the founders voters again, and the spare member a learner.
      const founders = hosts.filter(({ founding }) => founding);
      const back = founders.map((host) => ({ action: 'addVoter', member: host.memberId }) as const);
      const away = { action: 'addLearner', member: memberId } as const;
      if (this.#cluster.change([...back, away]) === undefined)
        this.#coverage.reach('member removed');
    } else if (
      this.#cluster.change([{ action: 'addLearner', member: memberId }], spare) === undefined
    ) {
      this.#coverage.reach('learner added');
      if (spare.member === undefined && !spare.isStarting) this.#cluster.start(spare);
    }
  }

  /** Stops all faults; from now on the cluster must make progress. */
  heal(): void {
    this.active = false;
    this.#adaptive?.end();
    this.#cluster.network.faults = { ...reliableNetwork };
    this.#cluster.network.heal();
    this.#disks.heal();
    for (const host of this.#cluster.hosts) {
      host.crashPlan.disarm();
      if (host.paused) this.#cluster.resume(host);
    }
  }
}
