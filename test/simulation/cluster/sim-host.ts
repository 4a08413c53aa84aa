import type { Build } from '../../../server/src/core/cluster/cluster-version.ts';
import type { Member } from '../../../server/src/member/member.ts';
import type { SimDisk } from '../../../server/testing/sim-disk.ts';
import type { SimClock } from '../../../server/testing/sim-time.ts';
import type { CrashPlan } from '../faults/crash-points.ts';

/** A simulated machine, whose disk survives its processes. */
export interface SimHost {
  readonly name: string;
  readonly address: string;
  readonly memberId: string;
  /** False for hosts that are added after the start of the cluster. */
  readonly founding: boolean;
  /** The build that the next process runs. */
  build: Build;
  disk: SimDisk;
  clock: SimClock;
  /** Undefined while the host is down. */
  member: Member | undefined;
  /** Incremented at each start, so that callbacks of earlier processes can be ignored. */
  life: number;
  paused: boolean;
  pausedAt: number;
  resumedAt: number;
  crashPlan: CrashPlan;
  /** Errors that earlier faults may cause, and the last life in which each may occur. */
  readonly mayFail: { readonly why: RegExp; readonly untilLife: number }[];
  /** Called when the process has stopped because of such an error. */
  failed: (() => void) | undefined;
  /** True from the start until the member runs or has failed. */
  isStarting: boolean;
  /** The disk is lost or damaged, so the member must be replaced. */
  isLost: boolean;
  /** The member's last index before its disk was rolled back; 0 if it never was. */
  hadIndex: number;
}
