import type { SimHost } from '../cluster/sim-host.ts';
import { type FaultPlan, type FaultPlanWorld, majorityOf, votersOf } from './fault-plan.ts';

const splitMs = 5_000;

interface Change {
  readonly joining: SimHost;
  readonly out: SimHost;
  readonly index: number;
}

type Step = ReturnType<FaultPlan['check']>;

/**
 * A joint configuration that only a majority of the new voters has in its log, while a majority of
 * the old voters elects another leader. In half of the cases the leader of the change crashes too,
 * so that the new voters need an election.
 */
export class SplitChange implements FaultPlan {
  readonly #world: FaultPlanWorld;
  readonly #leader: SimHost;
  #step: () => Step = () => this.#awaitLearner();
  #retryAt = 0;

  constructor(world: FaultPlanWorld, leader: SimHost) {
    this.#world = world;
    this.#leader = leader;
  }

  begin(): boolean {
    const { cluster } = this.#world;
    const voters = votersOf(cluster);
    // Do not start after a member was lost: this fault could demote its replacement.
    return (
      voters !== undefined && voters.length >= 3 && !cluster.hosts.some(({ isLost }) => isLost)
    );
  }

  check(): Step {
    return this.#step();
  }

  /** Waits until the new voter is a learner and has the log. */
  #awaitLearner(): Step {
    const { cluster } = this.#world;
    const { member } = this.#leader;
    const voters = votersOf(cluster);
    if (cluster.leader !== this.#leader || member === undefined) return 'finished';
    if (voters === undefined || cluster.time.now < this.#retryAt) return 'waiting';
    const { raft } = member;
    const joining = cluster.hosts.find(({ memberId }) =>
      raft.membership.learners.includes(memberId),
    );
    this.#retryAt = cluster.time.now + 300;
    if (joining === undefined) return this.#addLearner();
    const out = this.#world.random.pick(voters.filter((host) => host !== this.#leader));
    const refused = cluster.change([
      { action: 'addVoter', member: joining.memberId },
      { action: 'addLearner', member: out.memberId },
    ]);
    if (refused !== undefined) return 'waiting';
    const { lastIndex: index } = raft;
    this.#step = () => this.#awaitCommit(voters, { joining, out, index });
    return 'advanced';
  }

  /** Waits until the joint configuration is committed, which the leader learns first. */
  #awaitCommit(voters: readonly SimHost[], change: Change): Step {
    const { member } = this.#leader;
    if (member?.raft.role !== 'leader') return 'finished';
    if (member.raft.committed < change.index) return 'waiting';
    return this.#split(voters, change);
  }

  #addLearner(): Step {
    const { cluster } = this.#world;
    const spare = cluster.hosts.find(({ founding }) => !founding);
    if (spare === undefined) return 'finished';
    cluster.change([{ action: 'addLearner', member: spare.memberId }], spare);
    if (spare.member === undefined && !spare.isStarting) cluster.start(spare);
    return 'waiting';
  }

  #split(voters: readonly SimHost[], { joining, out, index }: Change): Step {
    const { cluster, partition, sendRequests, random } = this.#world;
    const both = voters.filter((host) => host !== this.#leader && host !== out);
    const fresh = [this.#leader, joining, ...both.slice(0, majorityOf(voters) - 2)];
    const old = voters.filter((host) => !fresh.includes(host));
    const term = this.#leader.member?.raft.term ?? 0;
    const until = cluster.time.now + splitMs;
    partition.divide(fresh, old);
    sendRequests(this.#leader);
    let crashesLeader = random.oneIn(2);
    let isSplit = false;
    this.#step = () => {
      const isReplicated = joining.member?.raft.termAt(index) === term;
      const elected = old.find(
        ({ member }) => (member?.raft.term ?? 0) > term && member?.raft.role === 'leader',
      );
      if (
        isReplicated &&
        crashesLeader &&
        this.#leader.member !== undefined &&
        !this.#leader.paused
      ) {
        crashesLeader = false;
        cluster.crash(this.#leader);
      }
      if (isReplicated && elected !== undefined && !isSplit) {
        isSplit = true;
        this.#world.coverage.reach('joint change replicated to half of its voters');
        sendRequests(elected);
      }
      return cluster.time.now < until ? 'waiting' : 'finished';
    };
    return 'advanced';
  }
}
