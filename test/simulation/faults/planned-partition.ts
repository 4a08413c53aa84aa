import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';

/** A partition that a fault plan controls; it persists when other faults heal the network. */
export class PlannedPartition {
  readonly #cluster: SimCluster;
  #groups: readonly (readonly SimHost[])[] = [];
  /** Additional links that are cut in one direction. */
  #oneWay: (readonly [from: SimHost, to: SimHost])[] = [];
  #isActive = false;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Allows messages only within each group; hosts outside of all groups are isolated. */
  divide(...groups: readonly (readonly SimHost[])[]): void {
    this.#groups = groups;
    this.#oneWay = [];
    this.#isActive = true;
    this.#cluster.network.heal();
    this.restore();
    const words = groups.map((group) => group.map(({ name }) => name).join('')).join(' | ');
    this.#cluster.log(`partition: ${words}`);
  }

  cutOneWay(to: SimHost, from: SimHost): void {
    this.#oneWay.push([from, to]);
    this.restore();
    this.#cluster.log(`the link from ${from.name} to ${to.name} is cut`);
  }

  /** Cuts the links again after another fault has healed the network. */
  restore(): void {
    if (!this.#isActive) return;
    const { hosts, network } = this.#cluster;
    for (const from of hosts) {
      const group = this.#groups.find((one) => one.includes(from)) ?? [];
      for (const to of hosts) {
        if (from !== to && !group.includes(to)) network.cut(from.address, to.address);
      }
    }
    for (const [from, to] of this.#oneWay) network.cut(from.address, to.address);
  }

  end(): void {
    if (!this.#isActive) return;
    this.#isActive = false;
    this.#cluster.network.heal();
    this.#cluster.log('the network is healed');
  }
}
