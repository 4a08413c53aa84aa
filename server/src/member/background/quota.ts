import { errorTable, type MemberId } from '@lockstep/client/internal/protocol';
import type { LeaseTable } from '../../core/lease/lease-table.ts';
import { resultBytesMin } from '../../core/mvcc/store-txn.ts';
import type { Raft } from '../../core/raft/raft.ts';
import type { MemberOptions } from '../options.ts';
import type { Links } from '../peers/links.ts';
import { type Limit, majorityBytes, quorumBytes } from './quorum-capacity.ts';

export interface QuotaContext {
  readonly options: Pick<
    MemberOptions,
    'memberId' | 'quotaBytes' | 'stateBytesMax' | 'autoCompaction'
  >;
  readonly raft: Pick<Raft, 'membership'>;
  readonly links: Pick<Links, 'peer'>;
}

/** Estimated memory. */
export interface MemoryUse {
  /** The keys, their history and the leases. */
  readonly stateBytes: number;
  /** The part of `stateBytes` that no compaction can free: the existing keys and the leases. */
  readonly liveBytes: number;
  /** Compacted versions that backups and snapshots still need, in addition to `stateBytes`. */
  readonly retainedBytes: number;
}

/**
 *   available   writes are accepted
 *   reclaiming  history fills the quota; writes wait for the compaction that is discarding it
 *   exhausted   writes that add data are rejected
 */
export type QuotaStatus = 'available' | 'reclaiming' | 'exhausted';

/**
 * Data fits the quota if it takes at most this fraction, at which point the alarm clears. It is
 * below 1 so that the alarm doesn't flap.
 */
export const clearThreshold = 0.9;
const warnThreshold = 0.8;
/**
 * The share of the quota that one user's leases may take, since even a user without write
 * permission can create them.
 */
const userLeaseShareMax = 0.25;

/** The cluster's effective quota: the largest state size that a majority of the voters allows. */
export class Quota {
  readonly #member: QuotaContext;
  #limits: readonly Limit[];
  #effective: Limit;

  constructor(host: QuotaContext) {
    this.#member = host;
    this.#effective = { memberId: host.options.memberId, bytes: host.options.quotaBytes };
    this.#limits = [this.#effective];
  }

  get bytes(): number {
    return this.#effective.bytes;
  }

  /** The member whose quota applies. */
  get memberId(): MemberId {
    return this.#effective.memberId;
  }

  /** The quotas of the voters. */
  get limits(): readonly Limit[] {
    return this.#limits;
  }

  /**
   * The quota that triggers discarding history. With two voters it is the larger one, although the
   * smaller one stops writes.
   */
  get historyBytes(): number {
    return majorityBytes(this.#limits);
  }

  /**
   * Refreshes the quotas that the voters reported. A voter that hasn't reported is assumed to have
   * the largest.
   */
  update(): void {
    const { options, raft } = this.#member;
    const own = { memberId: options.memberId, bytes: options.quotaBytes };
    const reported = raft.membership.voters.map((memberId) =>
      memberId === own.memberId ? own : { memberId, bytes: this.#reportedBy(memberId) },
    );
    const known = [own, ...reported].filter(({ bytes }) => bytes < Infinity);
    const largest = Math.max(...known.map(({ bytes }) => bytes));
    this.#limits = reported.map((one) => ({ ...one, bytes: Math.min(one.bytes, largest) }));
    const applied = quorumBytes(this.#limits);
    this.#effective = known.find(({ bytes }) => bytes === applied) ?? own;
  }

  #reportedBy(memberId: MemberId): number {
    return this.#member.links.peer(memberId)?.quotaBytes ?? Infinity;
  }

  /** Returns the alarm change to propose. The leader repeats the proposal until it is applied. */
  decide(use: MemoryUse, alarmed: boolean): 'raise' | 'clear' | undefined {
    if (!alarmed) return this.status(use) === 'exhausted' ? 'raise' : undefined;
    return this.#lastingBytes(use) <= clearThreshold * this.bytes ? 'clear' : undefined;
  }

  /**
   * Writes check this as well as the alarm, which takes effect only once applied. Until then,
   * in-flight proposals could exceed the quota.
   */
  status(use: MemoryUse): QuotaStatus {
    if (use.stateBytes + this.overflowBytes(use) < this.bytes) return 'available';
    return this.#lastingBytes(use) <= clearThreshold * this.bytes ? 'reclaiming' : 'exhausted';
  }

  /** Returns how much of the quota stays in use without an operator's help. */
  #lastingBytes(use: MemoryUse): number {
    const discardsHistory =
      this.#member.options.autoCompaction.mode !== 'off' && this.historyBytes <= this.bytes;
    return (discardsHistory ? use.liveBytes : use.stateBytes) + this.overflowBytes(use);
  }

  /**
   * Returns the retained bytes that count toward the quota, because they don't fit into the memory
   * that this member has beyond it.
   */
  overflowBytes({ retainedBytes }: MemoryUse): number {
    const { stateBytesMax = Infinity } = this.#member.options;
    return Math.max(0, retainedBytes - Math.max(0, stateBytesMax - this.bytes));
  }

  /** Returns the memory that is left for backups and for the log that a lagging member needs. */
  spareBytes({ stateBytes, retainedBytes }: MemoryUse): number {
    const { stateBytesMax = Infinity } = this.#member.options;
    return stateBytesMax - stateBytes - retainedBytes;
  }

  /**
   * Returns the memory that the result of one request may take. That is more than is spare, because
   * a result is short-lived, and always enough for a single range.
   */
  resultBytesMax(use: MemoryUse): number {
    const { stateBytesMax = Infinity } = this.#member.options;
    return Math.max(this.spareBytes(use) + stateBytesMax / 5, use.stateBytes / 4, resultBytesMin);
  }

  /** Returns true if the state is within the cluster's quota but exceeds the learner's. */
  isTooSmall(learner: MemberId, stateBytes: number): boolean {
    const bytes = this.#reportedBy(learner);
    return bytes < this.bytes && bytes <= stateBytes;
  }

  problems(stateBytes: number, nameOf: (memberId: MemberId) => string): string[] {
    const learners = this.#member.raft.membership.learners
      .filter((id) => this.isTooSmall(id, stateBytes))
      .map(
        (id) =>
          `member ${nameOf(id)} cannot be promoted from learner because the store ` +
          `uses ${mebibytes(stateBytes)} MiB and the member's quota is ` +
          `${mebibytes(this.#reportedBy(id))} MiB; restart it with more memory or a higher quota`,
      );
    if (stateBytes < warnThreshold * this.bytes)
      return [...this.#ownProblems(stateBytes), ...learners];
    return [this.#warning(stateBytes, nameOf(this.memberId)), ...learners];
  }

  #ownProblems(stateBytes: number): string[] {
    const { quotaBytes } = this.#member.options;
    if (stateBytes < quotaBytes) return [];
    return [
      `the store uses ${mebibytes(stateBytes)} MiB, which exceeds this member's ` +
        `quota of ${mebibytes(quotaBytes)} MiB. The member will stop if it runs ` +
        'out of memory, so give it the same quota and memory as the other members',
    ];
  }

  /**
   * Returns an error message if the state has outgrown this member's memory while the cluster's
   * quota still allows it.
   */
  reasonToStop(stateBytes: number): string | undefined {
    const { quotaBytes, stateBytesMax = Infinity } = this.#member.options;
    if (quotaBytes >= this.bytes || stateBytes < Math.max(quotaBytes, stateBytesMax))
      return undefined;
    return (
      `the store uses ${mebibytes(stateBytes)} MiB, but this member only has ` +
      `enough memory for ${mebibytes(stateBytesMax)} MiB. No acknowledged writes ` +
      'were lost. Give it as much memory as the other members, then restart it'
    );
  }

  #warning(stateBytes: number, name: string): string {
    const percent = Math.floor((100 * stateBytes) / this.bytes);
    const amount = `the store uses ${mebibytes(stateBytes)} MiB, ${percent}% of the ${mebibytes(this.bytes)} MiB quota on member ${name}`;
    const hint = 'Run "lockstep usage" to see which folders are the largest';
    return stateBytes >= this.bytes
      ? `${amount}. Writes that add data are rejected until you raise the quota, or delete keys and compact the history. ${hint}`
      : `${amount}. At 100%, writes that add data will be rejected; delete keys, compact the history or raise the quota. ${hint}`;
  }

  /**
   * Returns a message if the leases of a user take so much memory that the user may not grant more.
   */
  leaseRefusal(leases: Pick<LeaseTable, 'bytesOf'>, user = ''): string | undefined {
    const most = userLeaseShareMax * this.bytes;
    if (user === '' || leases.bytesOf(user) < most) return undefined;
    return `${errorTable.no_space.text}; user ${user} has reached the per-user limit of ${mebibytes(most)} MiB for leases. Revoke some leases`;
  }
}

export function mebibytes(bytes: number): string {
  return (bytes / (1024 * 1024)).toFixed(1);
}
