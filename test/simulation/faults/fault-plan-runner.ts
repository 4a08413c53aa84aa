import type { Random } from '../../../server/src/core/base/random.ts';
import type { Coverage } from '../checks/coverage.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';
import type { AdaptiveFault } from '../plan.ts';
import type { FaultPlan, FaultPlanWorld } from './fault-plan.ts';
import { FigureEight } from './figure-eight.ts';
import { PlannedPartition } from './planned-partition.ts';
import { SplitChange } from './split-change.ts';

/** A step that takes longer is abandoned. */
const stepMsMax = 8_000;

export type PlannedFault = Exclude<AdaptiveFault, 'late frames'>;

const makers: Readonly<
  Record<PlannedFault, (world: FaultPlanWorld, leader: SimHost) => FaultPlan>
> = {
  'old term': (world, leader) => new FigureEight(world, leader),
  'split change': (world, leader) => new SplitChange(world, leader),
};

/** Runs one fault plan again and again, in addition to random faults. */
export class FaultPlanRunner {
  readonly #world: FaultPlanWorld;
  readonly #partition: PlannedPartition;
  readonly #fault: PlannedFault;
  #plan: FaultPlan | undefined;
  #since = 0;
  #active = true;

  constructor(
    world: { cluster: SimCluster; random: Random; coverage: Coverage },
    sendRequests: (host: SimHost) => void,
    fault: PlannedFault,
  ) {
    this.#partition = new PlannedPartition(world.cluster);
    this.#world = { ...world, partition: this.#partition, sendRequests };
    this.#fault = fault;
  }

  start(): void {
    this.#world.cluster.onStep = () => this.#look();
    this.#next();
  }

  #next(): void {
    const { cluster, random } = this.#world;
    cluster.time.after(300 + random.below(1_500), () => {
      if (!this.#active) return;
      const { leader } = cluster;
      const plan = leader === undefined ? undefined : makers[this.#fault](this.#world, leader);
      if (plan?.begin() !== true) return this.#next();
      this.#plan = plan;
      this.#since = cluster.time.now;
    });
  }

  #look(): void {
    if (this.#plan === undefined) return;
    const { cluster } = this.#world;
    const step = this.#plan.check();
    if (step === 'advanced') this.#since = cluster.time.now;
    if (step !== 'finished' && cluster.time.now - this.#since < stepMsMax) return;
    this.#plan = undefined;
    this.#partition.end();
    this.#next();
  }

  /** Restores the partition after another fault has healed the network. */
  networkHealed(): void {
    if (this.#plan !== undefined) this.#partition.restore();
  }

  end(): void {
    this.#active = false;
    this.#plan = undefined;
    this.#partition.end();
  }
}
