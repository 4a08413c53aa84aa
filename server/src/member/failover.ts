import type { Raft } from '../core/raft/raft.ts';
import type { Cancel, Clock } from '../io-interfaces.ts';
import type { Links } from './peers/links.ts';
import type { Peer } from './peers/outgoing-link.ts';

/**
 * The delay between followers' election attempts. It exceeds a pre-vote's round trip within a data
 * center.
 */
const staggerMs = 10;

export interface FailoverContext {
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
  readonly #member: FailoverContext;
  readonly #clock: Clock;
  #stop: Cancel = () => {};

  constructor(host: FailoverContext, clock: Clock) {
    this.#member = host;
    this.#clock = clock;
  }

  linkLost(peer: Peer): void {
    // Redial the leader to see whether it is gone. This is deferred, in case the link closed
    // because this member is shutting down.
    if (peer.id === this.#member.raft.leader)
      this.#clock.defer(() => {
        if (this.#member.running) this.#member.links.peer(peer.id)?.dialNow();
      });
  }

  /** Called when a dial has failed, or a member has closed its link. */
  check(memberId: string): void {
    const { raft, links, running } = this.#member;
    if (running && memberId === raft.leader && links.isGone(memberId)) this.#startEarlyElection();
  }

  /**
   * Starts an early election if the leader is about to time out. Must be called before Raft's tick.
   */
  tick(): void {
    if (this.#member.raft.isLeaderOverdue) this.#startEarlyElection();
  }

  #startEarlyElection(): void {
    const { raft } = this.#member;
    raft.leaderGone();
    const step = (): void => {
      if (!raft.earlyStep(this.#member.termMin())) this.#stop();
      this.#member.wakeUp();
    };
    this.#stop();
    this.#stop = this.#clock.every(staggerMs, step);
    step();
  }

  close(): void {
    this.#stop();
  }
}
