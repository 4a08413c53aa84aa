import type { Raft } from '../../../server/src/core/raft/raft.ts';
import type { SimHost } from '../cluster/sim-host.ts';
import { type FaultPlan, type FaultPlanWorld, majorityOf, votersOf } from './fault-plan.ts';

/** Enough for messages to arrive and become durable. */
const answersMs = 100;

type Step = ReturnType<FaultPlan['check']>;

/**
 * Figure 8 of the Raft paper. A leader is partitioned with uncommitted entries; its successor is
 * partitioned before it replicates its first entry. The first leader is elected again, replicates
 * its old entries to a majority but none of its new term, and is partitioned again. Then the
 * successor is elected again. Each time the partition leaves the intended winner in a bare majority
 * in which its log is the most up to date.
 */
export class FigureEight implements FaultPlan {
  readonly #world: FaultPlanWorld;
  readonly #first: SimHost;
  #voters: SimHost[] = [];
  #successor: SimHost | undefined;
  /** The voters that form a bare majority with either leader. */
  #rest: SimHost[] = [];
  /** Members of that majority that still lack the old entries. */
  #without: SimHost[] = [];
  #term = 0;
  #cutAt = 0;
  #step: () => Step = () => this.#awaitSuccessor();

  constructor(world: FaultPlanWorld, first: SimHost) {
    this.#world = world;
    this.#first = first;
  }

  begin(): boolean {
    const voters = votersOf(this.#world.cluster) ?? [];
    if (voters.length < 3 || !voters.includes(this.#first)) return false;
    if (voters.some(({ member, paused }) => member === undefined || paused)) return false;
    this.#voters = voters;
    this.#term = this.#first.member?.raft.term ?? 0;
    this.#world.partition.divide(
      [this.#first],
      this.#world.cluster.hosts.filter((host) => host !== this.#first),
    );
    this.#world.sendRequests(this.#first);
    return true;
  }

  check(): Step {
    return this.#step();
  }

  /** Waits for the successor and partitions it as soon as it is elected. */
  #awaitSuccessor(): Step {
    const old = this.#first.member?.raft;
    const successor = this.#voters.find((host) => this.#leads(host, this.#term));
    if (old === undefined || successor === undefined) return 'waiting';
    const others = this.#voters.filter((host) => host !== this.#first && host !== successor);
    const isOwn = others.every((host) => !hasEntry(host, old, old.lastIndex));
    if (!isOwn || old.termAt(old.lastIndex) !== this.#term) return 'finished';
    this.#successor = successor;
    this.#rest = others.slice(0, majorityOf(this.#voters) - 1);
    this.#without = [...this.#rest];
    this.#term = successor.member?.raft.term ?? 0;
    this.#world.partition.divide([successor], [this.#first, ...this.#rest]);
    this.#step = () => this.#replicateOld();
    return 'advanced';
  }

  /**
   * Waits until the old entries are replicated to the majority. Each member that has them gets no
   * further messages from the leader, but its replies still arrive.
   */
  #replicateOld(): Step {
    const { partition, cluster } = this.#world;
    const raft = this.#first.member?.raft;
    if (raft === undefined || !this.#leads(this.#first, this.#term)) return 'waiting';
    const last = lastOfEarlierTerms(raft);
    for (const host of this.#without.filter((one) => hasEntry(one, raft, last))) {
      this.#without = this.#without.filter((one) => one !== host);
      partition.cutOneWay(host, this.#first);
    }
    if (this.#without.length > 0) return 'waiting';
    this.#term = raft.term;
    this.#cutAt = cluster.time.now + answersMs;
    this.#step = () => this.#cutAgain();
    return 'advanced';
  }

  #cutAgain(): Step {
    const { partition, cluster, random } = this.#world;
    const successor = this.#successor as SimHost;
    if (cluster.time.now < this.#cutAt) return 'waiting';
    partition.divide([this.#first], [successor, ...this.#rest]);
    if (random.oneIn(2) && this.#first.member !== undefined && !this.#first.paused) {
      cluster.crash(this.#first);
    }
    this.#step = () => this.#awaitReturn(successor);
    return 'advanced';
  }

  #awaitReturn(successor: SimHost): Step {
    const raft = successor.member?.raft;
    if (raft === undefined || !this.#leads(successor, this.#term)) return 'waiting';
    if (raft.termAt(raft.committed) !== raft.term) return 'waiting';
    this.#world.coverage.reach('entry of an old term replicated and replaced');
    return 'finished';
  }

  #leads({ member, paused }: SimHost, after: number): boolean {
    return (
      member !== undefined && !paused && member.raft.role === 'leader' && member.raft.term > after
    );
  }
}

/** Returns whether the log of a host has the same entry at `index` as the leader's. */
function hasEntry({ member }: SimHost, leader: Raft, index: number): boolean {
  return member !== undefined && member.raft.termAt(index) === leader.termAt(index);
}

function lastOfEarlierTerms(raft: Raft): number {
  let index = raft.lastIndex;
  while (index >= raft.firstIndex && raft.termAt(index) === raft.term) index--;
  return index;
}
