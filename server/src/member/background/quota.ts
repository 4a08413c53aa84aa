import { errorTable, type MemberId } from '@lockstep/client/protocol';
import type { LeaseTable } from '../../core/lease/lease-table.ts';
import type { Raft } from '../../core/raft/raft.ts';
import type { MemberOptions } from '../options.ts';
import type { Links } from '../peers/links.ts';

type MemberQuota = Pick<MemberOptions, 'memberId' | 'quotaBytes'>;

export interface QuotaHost {
  readonly options: MemberQuota;
  readonly raft: Pick<Raft, 'membership'>;
  readonly links: Pick<Links, 'peer'>;
}

export interface QuotaState {
  /** Estimated memory of the keys, their history and the leases. */
  readonly stateBytes: number;
  readonly alarmed: boolean;
}

/** The alarm is cleared below the quota, so that it does not toggle with every write. */
export const clearedAt = 0.9;
const warnedAt = 0.8;
/** The part of the quota for the leases of one user, who may have no permission to write keys. */
const leasesOfUserMax = 0.25;

/**
 * The limit of the state: the smallest quota among this member and the voters, because each member
 * holds the whole state.
 */
export class Quota {
  readonly #host: QuotaHost;
  #smallest: MemberQuota;

  constructor(host: QuotaHost) {
    this.#host = host;
    this.#smallest = host.options;
  }

  get bytes(): number {
    return this.#smallest.quotaBytes;
  }

  /** The member whose quota applies. */
  get memberId(): MemberId {
    return this.#smallest.memberId;
  }

  tick(): void {
    this.#smallest = this.#host.options;
    for (const memberId of this.#host.raft.membership.voters) {
      const quotaBytes = this.#reportedBy(memberId);
      if (quotaBytes < this.bytes) this.#smallest = { memberId, quotaBytes };
    }
  }

  #reportedBy(memberId: MemberId): number {
    return this.#host.links.peer(memberId)?.quotaBytes ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the alarm change to propose. The leader repeats the proposal until it is applied. */
  decide({ stateBytes, alarmed }: QuotaState): 'raise' | 'clear' | undefined {
    if (!alarmed) return stateBytes >= this.bytes ? 'raise' : undefined;
    return stateBytes <= clearedAt * this.bytes ? 'clear' : undefined;
  }

  /** Returns true if a vote for this learner would lower the quota so far that writes stop. */
  isTooSmall(learner: MemberId, stateBytes: number): boolean {
    const bytes = this.#reportedBy(learner);
    return bytes < this.bytes && bytes <= stateBytes;
  }

  problems(stateBytes: number, nameOf: (memberId: MemberId) => string): string[] {
    const learners = this.#host.raft.membership.learners
      .filter((id) => this.isTooSmall(id, stateBytes))
      .map(
        (id) =>
          `member ${nameOf(id)} stays a learner, because the state takes ${mebibytes(stateBytes)} MiB ` +
          `and its quota is ${mebibytes(this.#reportedBy(id))} MiB: restart it with more memory or a higher quota`,
      );
    if (stateBytes < warnedAt * this.bytes) return learners;
    return [this.#warning(stateBytes, nameOf(this.memberId)), ...learners];
  }

  #warning(stateBytes: number, name: string): string {
    const percent = Math.floor((100 * stateBytes) / this.bytes);
    const amount = `the state takes ${mebibytes(stateBytes)} MiB, ${percent} % of the quota of member ${name}, ${mebibytes(this.bytes)} MiB`;
    return stateBytes >= this.bytes
      ? `${amount}: writes that need room are refused until keys are deleted and history is compacted`
      : `${amount}: at 100 % writes that need room are refused; delete keys, compact history or raise the quota`;
  }

  /**
   * Returns true if a proposal must be refused at once. The alarm refuses writes only after it is applied;
   * until then, proposals in flight could exceed the quota.
   */
  refuses(needsRoom: boolean, stateBytes: number): boolean {
    return needsRoom && stateBytes >= this.bytes;
  }

  /** Returns a message if the leases of a user take so much memory that the user may not grant more. */
  leaseRefusal(leases: Pick<LeaseTable, 'bytesOf'>, user = ''): string | undefined {
    const most = leasesOfUserMax * this.bytes;
    if (user === '' || leases.bytesOf(user) < most) return undefined;
    return `${errorTable.no_space.text}; the leases of user ${user} take ${mebibytes(most)} MiB, the most for one user: revoke leases`;
  }
}

export function mebibytes(bytes: number): string {
  return (bytes / (1024 * 1024)).toFixed(1);
}
