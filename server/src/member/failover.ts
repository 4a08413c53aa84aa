import type { Raft } from '../core/raft/raft.ts';
import type { Cancel, Clock } from '../ports.ts';
import type { Links } from './peers/links.ts';
import type { Peer } from './peers/peer.ts';

/**
 * The delay between followers' election attempts. It exceeds a pre-vote's round trip within a data
 * center.
 */
const staggerMs = 10;

export interface FailoverHost {
  readonly raft: Raft;
  readonly links: Links;
  readonly running: boolean;
  termMin(): number;
  wakeUp(): void;
}

/**
 * Starts an election as soon as the leader's process exits. A closed connection alone proves
 * nothing, since proxies and firewalls reset them, so the leader must also refuse a new one. A
 * frozen leader or a network partition closes nothing, and costs one election timeout.
 */
export class Failover {
  readonly #host: FailoverHost;
  readonly #clock: Clock;
  #stop: Cancel = () => {};

  constructor(host: FailoverHost, clock: Clock) {
    this.#host = host;
    this.#clock = clock;
  }

  linkLost(peer: Peer): void {
    // Redial the leader to see whether it is gone. This is deferred, in case the link closed
    // because this member is shutting down.
    if (peer.id === this.#host.raft.leader)
      this.#clock.defer(() => {
        if (this.#host.running) this.#host.links.peer(peer.id)?.dialNow();
      });
  }

  /** Called when a dial has failed, or a member has closed its link. */
  check(memberId: string): void {
    const { raft, links, running } = this.#host;
    if (running && memberId === raft.leader && links.isGone(memberId)) this.#startEarlyElection();
  }

  /**
   * Starts an early election if the leader is about to time out. Must be called before Raft's tick.
   */
  tick(): void {
    if (this.#host.raft.isLeaderOverdue) this.#startEarlyElection();
  }

  #startEarlyElection(): void {
    const { raft } = this.#host;
    raft.leaderGone();
    const step = (): void => {
      if (!raft.earlyStep(this.#host.termMin())) this.#stop();
      this.#host.wakeUp();
    };
    this.#stop();
    this.#stop = this.#clock.every(staggerMs, step);
    step();
  }

  close(): void {
    this.#stop();
  }
}
