import { archiveSince, erasureSince } from '../../core/cluster/cluster-version.ts';
import type { Command } from '../../core/commands/command.ts';
import { bytesPerStep } from '../../core/mvcc/archive.ts';
import type { Machine } from '../../core/state-machine.ts';
import type { EventLogger } from '../event-logger.ts';
import type { MemberOptions } from '../options.ts';
import type { Outcome } from '../proposals.ts';
import { CompactionSchedule } from './compaction-schedule.ts';
import type { DiskSpace } from './disk-space.ts';
import { EarlyCompactions, type Shortage } from './early-compactions.ts';
import { smallestMajority } from './quorum-capacity.ts';
import type { Quota } from './quota.ts';

type CompactionOptions = Pick<
  MemberOptions,
  'autoCompaction' | 'archiveBytes' | 'archiveRetentionMs'
>;

export interface CompactionEvents {
  readonly disk: DiskSpace;
  readonly quota: Quota;
  readonly reports: EventLogger;
  machine(): Machine;
  leads(): boolean;
  /** The cluster time. */
  seconds(): number;
  propose(command: Command, done: (outcome: Outcome) => void): void;
}

/**
 * The minimum work per archive command, in events. This many delay writes by a few milliseconds.
 */
const stepsMin = 2_000;

/**
 * Proposes the commands of automatic compactions one after the other, and keeps the archive within
 * its limit.
 */
export class CompactionProposer {
  readonly discards = new EarlyCompactions();
  readonly #options: CompactionOptions;
  readonly #events: CompactionEvents;
  readonly #schedule: CompactionSchedule;
  /** The revision at which the store should be compacted. */
  #target = 0;
  /** Whether the current compaction discards history early, and whether that has been reported. */
  #timing: 'onTime' | 'early' | 'reported' = 'onTime';
  #isProposed = false;
  #expiredAt = 0;

  constructor(options: CompactionOptions, events: CompactionEvents) {
    this.#options = options;
    this.#events = events;
    this.#schedule = new CompactionSchedule(options.autoCompaction);
  }

  /**
   * The bytes left after live keys, by the quota or disk space of a majority of voters. History may
   * use half of it, and the archive a quarter.
   */
  get #headroom(): number {
    return Math.min(this.#quotaHeadroom, this.#events.disk.headroom);
  }

  /**
   * The quota left after live keys and leases. Infinity if they alone fill it, because discarding
   * history would not help.
   */
  get #quotaHeadroom(): number {
    const { quota } = this.#events;
    const machine = this.#events.machine();
    const bytes = quota.historyBytes - machine.liveBytes - quota.overflowBytes(machine);
    return bytes > 0 ? bytes : Infinity;
  }

  tick(): void {
    const { store, archive } = this.#events.machine();
    const bytesMax = this.#headroom / 2 - Math.min(archive.bytes, this.#headroom / 4);
    const due = this.#schedule.tick({
      revision: store.revision,
      compactRevision: store.compactRevision,
      sweptRevision: store.sweptRevision,
      historyBytes: store.stateBytes - store.liveBytes + store.sweptDeletionBytes,
      // Disable the size limit if this member can't propose, or the schedule would wait for a
      // compaction that never comes.
      historyBytesMax: this.#events.leads() ? bytesMax : Infinity,
    });
    this.#target = this.#events.leads() ? Math.max(this.#target, due ?? 0) : 0;
    if (due !== undefined && this.#schedule.isEarly(due)) this.#timing = 'early';
    this.#proposeNext(0);
    this.#expire();
  }

  /**
   * Proposes dropping archived versions older than the retention period. That scans the whole
   * archive, so it runs only ten times per period, but at least hourly.
   */
  #expire(): void {
    const retention = Math.ceil(this.#options.archiveRetentionMs / 1000);
    if (retention === 0 || !this.#events.leads()) return;
    const { archive, clusterVersion } = this.#events.machine();
    const now = this.#events.seconds();
    const isDue = Math.abs(now - this.#expiredAt) >= Math.min(retention / 10, 3_600);
    if (!isDue || archive.bytes === 0 || clusterVersion < erasureSince) return;
    this.#expiredAt = now;
    this.#events.propose({ type: 'expireArchive', time: Math.max(0, now - retention) }, () => {});
  }

  /** Returns the next command of a compaction at a revision. */
  commandFor(revision: number, stepsMax = stepsMin): Command {
    const bytesMax = this.#bytesMax;
    const discards = bytesMax === 0 || this.#events.machine().clusterVersion < archiveSince;
    const isDue = revision > this.#events.machine().store.compactRevision;
    return isDue && discards
      ? { type: 'compact', revision }
      : { type: 'archive', revision, stepsMax, bytesMax };
  }

  get #bytesMax(): number {
    return Math.min(this.#options.archiveBytes, Math.floor(this.#headroom / 4));
  }

  /**
   * Proposes the next compaction command, if one is needed.
   * @param written the work added since the last command, in events. The next command must archive
   * more than that to catch up.
   */
  #proposeNext(written: number): void {
    if (this.#isProposed) return;
    const command = this.#nextCommand(stepsMin + 2 * written);
    if (command === undefined) {
      this.#timing = 'onTime';
      return;
    }
    const { store, archive } = this.#events.machine();
    const isShrunkForSpace =
      archive.exceeds(this.#bytesMax) && !archive.exceeds(this.#options.archiveBytes);
    if (isShrunkForSpace && this.#timing === 'onTime') this.#timing = 'early';
    const shortage = this.#timing === 'early' ? this.#shortage : undefined;
    const [events, bytes] = [store.events.length, store.stateBytes];
    const added = (): number =>
      store.events.length -
      events +
      Math.floor(Math.max(0, store.stateBytes - bytes) / bytesPerStep);
    this.#isProposed = true;
    this.#events.propose(command, (outcome) => {
      this.#isProposed = false;
      // The next tick repeats a failed proposal.
      if (!outcome.ok || outcome.reply.type !== 'done') return;
      if (shortage !== undefined) this.#report(shortage);
      this.#proposeNext(added());
    });
  }

  get #shortage(): Shortage {
    const of = this.#events.disk.headroom < this.#quotaHeadroom ? 'disk' : 'quota';
    const memberIds = smallestMajority(this.#events[of].limits).map(({ memberId }) => memberId);
    return { of, memberIds };
  }

  #report(shortage: Shortage): void {
    this.#timing = 'reported';
    this.discards.add(shortage, this.#events.seconds());
    this.#events.reports.historyDiscarded(shortage);
  }

  #nextCommand(stepsMax: number): Command | undefined {
    if (!this.#events.leads()) return undefined;
    const { store, archive } = this.#events.machine();
    const isDue = this.#target > store.compactRevision || archive.exceeds(this.#bytesMax);
    return isDue ? this.commandFor(this.#target, stepsMax) : undefined;
  }
}
