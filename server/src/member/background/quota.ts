import { errorTable } from '@lockstep/client/protocol';
import type { LeaseTable } from '../../core/lease/lease-table.ts';

export interface QuotaOptions {
  readonly quotaBytes: number;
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

export class Quota {
  readonly quotaBytes: number;

  constructor({ quotaBytes }: QuotaOptions) {
    this.quotaBytes = quotaBytes;
  }

  /** Returns the alarm change to propose. The leader repeats the proposal until it is applied. */
  decide({ stateBytes, alarmed }: QuotaState): 'raise' | 'clear' | undefined {
    if (!alarmed) return stateBytes >= this.quotaBytes ? 'raise' : undefined;
    return stateBytes <= clearedAt * this.quotaBytes ? 'clear' : undefined;
  }

  /** Returns a warning for the status and the log if the state exceeds four fifths of the quota. */
  warning(stateBytes: number): string | undefined {
    if (stateBytes < warnedAt * this.quotaBytes) return undefined;
    const percent = Math.floor((100 * stateBytes) / this.quotaBytes);
    const amount = `the state takes ${mebibytes(stateBytes)} MiB, ${percent} % of its quota of ${mebibytes(this.quotaBytes)} MiB`;
    return stateBytes >= this.quotaBytes
      ? `${amount}: writes that need room are refused until keys are deleted and history is compacted`
      : `${amount}: at 100 % writes that need room are refused; delete keys, compact history or raise the quota`;
  }

  /**
   * Returns true if a proposal must be refused at once. The alarm refuses writes only after it is applied;
   * until then, proposals in flight could exceed the quota.
   */
  refuses(needsRoom: boolean, stateBytes: number): boolean {
    return needsRoom && stateBytes >= this.quotaBytes;
  }

  /** Returns a message if the leases of a user take so much memory that the user may not grant more. */
  leaseRefusal(leases: Pick<LeaseTable, 'bytesOf'>, user = ''): string | undefined {
    const most = leasesOfUserMax * this.quotaBytes;
    if (user === '' || leases.bytesOf(user) < most) return undefined;
    return `${errorTable.no_space.text}; the leases of user ${user} take ${mebibytes(most)} MiB, the most for one user: revoke leases`;
  }
}

export function mebibytes(bytes: number): string {
  return (bytes / (1024 * 1024)).toFixed(1);
}
