import type { MemberId } from '@lockstep/client/protocol';
import type { Raft } from '../../core/raft/raft.ts';
import type { Machine } from '../../core/state-machine.ts';
import type { DiskSpace } from '../background/disk-space.ts';
import type { MemberOptions } from '../options.ts';
import type { Links } from '../peers/links.ts';
import type { Health } from './health.ts';

interface StepDownContext {
  readonly options: MemberOptions;
  readonly raft: Raft;
  readonly machine: Machine;
  readonly links: Links;
  readonly health: Health;
  readonly disk: DiskSpace;
  readonly isCorrupt: boolean;
}

/**
 * Transfers leadership away from an unhealthy leader. The successor must be known to be healthier,
 * because a transfer blocks writes, and members with the same problem would pass leadership around
 * forever.
 */
export class StepDown {
  readonly #member: StepDownContext;
  /** The commit index at the previous tick. A follower that keeps up has reached it by now. */
  #committed = 0;
  #attempts = 0;
  #ticksUntilAttempt = 0;
  #ticksWithoutSuccessor = 0;

  constructor(member: StepDownContext) {
    this.#member = member;
  }

  /** True if this leader is unhealthy and no other member can take over. */
  get isStuck(): boolean {
    return this.#ticksWithoutSuccessor >= this.#member.options.raft.electionTicks;
  }

  tick(): void {
    const { raft, health, disk, isCorrupt } = this.#member;
    const leads = raft.role === 'leader';
    const isBroken = isCorrupt || health.disk.isOutpaced;
    if (leads && health.disk.isStalled) this.#testOtherDisks();
    if (leads && (isBroken || disk.isFull)) this.#transfer(this.#successors(isBroken));
    else this.#attempts = this.#ticksUntilAttempt = this.#ticksWithoutSuccessor = 0;
    this.#committed = raft.committed;
  }

  /**
   * Proposes an empty entry if the cluster is idle, to find out whether the other members can still
   * write.
   */
  #testOtherDisks(): void {
    const { raft } = this.#member;
    if (raft.progress?.get(raft.id)?.match === raft.lastIndex) raft.propose([new Uint8Array(0)], 0);
  }

  /**
   * Returns the voters that could take over, most up to date first.
   * @param isBroken if true, even a member with a full disk makes a better leader.
   */
  #successors(isBroken: boolean): MemberId[] {
    const { raft, links, machine, disk } = this.#member;
    const matchOf = (id: MemberId): number => raft.progress?.get(id)?.match ?? 0;
    const canLead = (id: MemberId): boolean =>
      links.isUp(id) && matchOf(id) >= this.#committed && !machine.alarms.hasFor(id, 'corrupt');
    const all = raft.membership.voters.filter(canLead).sort((a, b) => matchOf(b) - matchOf(a));
    const withSpace = all.filter((id) => disk.hasSpace(id));
    return withSpace.length === 0 && isBroken ? all : withSpace;
  }

  #transfer(successors: readonly MemberId[]): void {
    const { raft, options } = this.#member;
    const successor = successors[this.#attempts % successors.length];
    this.#ticksWithoutSuccessor = successor === undefined ? this.#ticksWithoutSuccessor + 1 : 0;
    if (--this.#ticksUntilAttempt > 0 || successor === undefined) return;
    this.#attempts++;
    // Wait two election timeouts between attempts: a failed transfer blocks writes for one, which
    // leaves the other for writes.
    this.#ticksUntilAttempt = 2 * options.raft.electionTicks;
    raft.transfer(successor);
  }
}
