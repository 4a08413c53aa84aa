import { describeUnhealthy, type UnhealthyReason } from '@lockstep/client/internal/base';
import type { Raft } from '../../core/raft/raft.ts';
import { noMember } from '../../core/raft/types.ts';
import type { WatchDispatcher } from '../../core/watch/watch-dispatcher.ts';
import { blocksProgress } from '../../unhealthy-reasons.ts';
import type { DiskSpace } from '../background/disk-space.ts';
import type { EventLogger } from '../event-logger.ts';
import type { LeaderTracker } from '../leader-tracker.ts';
import type { Links } from '../peers/links.ts';
import { DiskMonitor, type DiskMonitorContext } from './disk-monitor.ts';
import { ReadProbe, type ReadProbeContext } from './read-probe.ts';

interface HealthContext extends DiskMonitorContext, ReadProbeContext {
  readonly raft: Raft;
  readonly links: Links;
  readonly watchDispatcher: WatchDispatcher;
  readonly leaderTracker: LeaderTracker;
  readonly disk: DiskSpace;
  readonly isCorrupt: boolean;
  readonly isAwaitingData: boolean;
}

const reportedElsewhere: readonly UnhealthyReason[] = [
  'corrupt',
  'disk_full',
  'no_data',
  'no_leader',
];

/**
 * The one answer to "can this member serve?", for clients, health checks, `status` and the metrics.
 */
export class Health {
  readonly disk: DiskMonitor;
  /** Set while the member writes to files that were deleted or moved. */
  areFilesMissing = false;
  readonly #member: HealthContext;
  readonly #probe: ReadProbe;
  readonly #reports: EventLogger;
  /**
   * How long the member may lack a responsive leader and still be healthy: enough for an ordinary
   * election.
   */
  readonly #graceTicks: number;
  #unansweredTicks = 0;
  #committed = 0;
  #uncommittedTicks = 0;
  #ticks = 0;
  #announced: UnhealthyReason | undefined;
  #reported: UnhealthyReason | undefined;

  constructor(member: HealthContext, reports: EventLogger) {
    this.disk = new DiskMonitor(member);
    this.#probe = new ReadProbe(member);
    this.#member = member;
    this.#reports = reports;
    this.#graceTicks = 2 * member.options.raft.electionTicks;
  }

  /**
   * Why the member is unhealthy; undefined if it is healthy. Root causes take precedence over their
   * symptoms.
   */
  get reason(): UnhealthyReason | undefined {
    const { isCorrupt, isAwaitingData, raft, leaderTracker, disk, options } = this.#member;
    if (isCorrupt) return 'corrupt';
    if (this.disk.isStalled) return 'disk_stalled';
    if (isAwaitingData) return 'no_data';
    if (this.#probe.isCatchingUp) return 'catching_up';
    if (raft.leader === noMember && leaderTracker.leaderlessTicks >= this.#graceTicks)
      return 'no_leader';
    if (this.#unansweredTicks >= this.#graceTicks || this.#uncommittedTicks >= options.callTicks)
      return 'no_quorum';
    if (this.#probe.isStuck) return 'no_quorum';
    if (this.areFilesMissing) return 'files_missing';
    // A full disk is only unhealthy if a majority still has space. If most disks are full, the
    // members must stay in rotation so that clients can delete keys.
    return disk.isFull && disk.isTooSmall(options.memberId) ? 'disk_full' : undefined;
  }

  /**
   * True if an open watch would wrongly suggest that nothing has changed. False while no member can
   * write, since nothing can change.
   */
  get mayMissChanges(): boolean {
    const { raft, links } = this.#member;
    if (!blocksProgress(this.reason) || raft.role === 'leader') return false;
    const isAnswered = this.#unansweredTicks < this.#graceTicks;
    const isLeaderStuck = isAnswered && blocksProgress(links.peer(raft.leader)?.unhealthy);
    return this.#member.isAwaitingData || !isLeaderStuck;
  }

  /** True if every voter has lost its files, so that no write would survive a restart. */
  get areAllFilesMissing(): boolean {
    const { raft, links } = this.#member;
    const { voters } = raft.membership;
    const hasLostFiles = (id: string): boolean =>
      id === raft.id ? this.areFilesMissing : links.peer(id)?.unhealthy === 'files_missing';
    return voters.length > 0 && voters.every(hasLostFiles);
  }

  /** See {@link ReadProbe.isRecovering}. */
  get isRecovering(): boolean {
    return this.#probe.isRecovering;
  }

  /** The reason sent to peers, so that they can report this member after its clients have left. */
  get announced(): UnhealthyReason | undefined {
    return this.#announced;
  }

  /**
   * Returns status messages about this member's and its peers' health, omitting reasons that the
   * status reports in more detail elsewhere.
   */
  problems(nameOf: (memberId: string) => string): string[] {
    const { reason } = this;
    const others = this.#member.links
      .peers()
      .flatMap(({ id, unhealthy }) =>
        unhealthy === undefined || unhealthy === 'corrupt'
          ? []
          : describeUnhealthy(unhealthy, nameOf(id)),
      );
    if (reason === undefined || reportedElsewhere.includes(reason)) return others;
    return [describeUnhealthy(reason), ...others];
  }

  tick(): void {
    this.disk.tick();
    this.#trackQuorum();
    this.#probe.tick(this.#member.raft.leader !== noMember && this.#unansweredTicks === 0);
    const { reason } = this;
    if (this.mayMissChanges) this.#member.watchDispatcher.endAll('no_leader');
    this.#report(reason);
    // Tell peers about health changes, but not right after startup, since every new member starts
    // without data.
    if (++this.#ticks < this.#graceTicks || reason === this.#announced) return;
    this.#announced = reason;
    this.#member.links.announce();
  }

  /**
   * Tracks how long the leader has been unresponsive and how long commits have stalled. Receiving
   * heartbeats rules out neither.
   */
  #trackQuorum(): void {
    const { raft, links } = this.#member;
    const hasLeader = raft.leader !== noMember;
    const isAnswered = raft.role === 'leader' || links.peer(raft.leader)?.isResponsive === true;
    this.#unansweredTicks = hasLeader && !isAnswered ? this.#unansweredTicks + 1 : 0;
    const isWaiting = raft.committed < raft.lastIndex && raft.committed === this.#committed;
    this.#uncommittedTicks = hasLeader && isWaiting ? this.#uncommittedTicks + 1 : 0;
    this.#committed = raft.committed;
  }

  /**
   * Logs a health change, except for the reasons that are normal at startup. If those persist, the
   * `no_leader` event explains them.
   */
  #report(reason: UnhealthyReason | undefined): void {
    if (reason === this.#reported || reason === 'no_leader' || reason === 'no_data') return;
    this.#reported = reason;
    this.#reports.healthChanged(reason);
  }
}
