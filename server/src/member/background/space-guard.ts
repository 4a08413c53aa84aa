import { type Alarm, errorTable, RequestError } from '@lockstep/client/internal/protocol';
import type { Command } from '../../core/commands/command.ts';
import type { Machine } from '../../core/state-machine.ts';
import type { MemberOptions } from '../options.ts';
import { DeferredWrites } from './deferred-writes.ts';
import type { DiskSpace } from './disk-space.ts';
import type { Quota, QuotaStatus } from './quota.ts';

export interface SpaceEvents {
  readonly disk: DiskSpace;
  readonly quota: Quota;
  machine(): Machine;
  leads(): boolean;
  /** True if this leader is unhealthy and no other member can take over. */
  hasNoSuccessor(): boolean;
}

/**
 * Keeps writes within the memory quota and the disk. A write that needs space is:
 *
 *   rejected   if the quota is exhausted, or the disk is full and the NOSPACE alarm is raised
 *   deferred   while a compaction reclaims quota, or the disk is short but no alarm is raised yet
 *   proposed   otherwise
 *
 * Later writes of any kind wait behind a deferred one, so that they keep their order.
 */
export class SpaceGuard {
  readonly #options: MemberOptions;
  readonly #events: SpaceEvents;
  readonly #proposeOnce: (command: Command) => void;
  readonly #deferred = new DeferredWrites();
  #tick = 0;

  constructor(options: MemberOptions, events: SpaceEvents, propose: (command: Command) => void) {
    this.#options = options;
    this.#events = events;
    this.#proposeOnce = propose;
  }

  /**
   * Raises the NOSPACE alarm when the quota is reached or the disk is full. Never clears an alarm
   * raised by an operator. Only the leader calls this.
   */
  updateAlarm(alarms: readonly Alarm[]): void {
    const raised = alarms.filter(({ alarm }) => alarm === 'nospace');
    const alarmed = raised.length > 0;
    const { disk, quota } = this.#events;
    const action = disk.isFull
      ? this.#decideForFullDisk(alarmed)
      : quota.decide(this.#events.machine(), alarmed);
    const { memberId } = disk.isFull ? this.#options : quota;
    if (action === 'raise') this.#proposeOnce({ type: 'raiseAlarm', memberId, alarm: 'nospace' });
    if (action !== 'clear') return;
    const automatic = raised.find(({ byHand }) => !byHand);
    if (automatic !== undefined) this.#proposeOnce({ type: 'clearAlarm', ...automatic });
  }

  /**
   * Raises the alarm for the leader's full disk only if no other member can take over, so that one
   * full disk doesn't stop all writes.
   */
  #decideForFullDisk(alarmed: boolean): 'raise' | undefined {
    return !alarmed && this.#events.hasNoSuccessor() ? 'raise' : undefined;
  }

  /** Calls `propose` for a client's write once there is quota and disk space for it. */
  admit<Reply>(needsSpace: boolean, propose: () => Promise<Reply>): Promise<Reply> {
    if (needsSpace && this.#quotaStatus === 'exhausted')
      return Promise.reject(new RequestError('no_space'));
    const run = (): Promise<Reply> =>
      needsSpace && this.#isOutOfDisk
        ? Promise.reject(
            new RequestError('no_space', `${errorTable.no_space.text}; the disk is nearly full`),
          )
        : propose();
    if (this.#deferred.isEmpty && !(needsSpace && this.#awaitsSpace)) return run();
    return this.#deferred.hold(this.#tick + this.#options.callTicks, run);
  }

  tick(): void {
    this.#deferred.expire(++this.#tick);
  }

  /** Lets the deferred writes proceed if their wait is over. */
  step(): void {
    if (!this.#deferred.isEmpty && !this.#awaitsSpace) this.#deferred.release();
  }

  close(): void {
    this.#deferred.release();
  }

  get #isOutOfDisk(): boolean {
    return this.#events.disk.isFull && this.#events.machine().alarms.has('nospace');
  }

  get #quotaStatus(): QuotaStatus {
    return this.#events.quota.status(this.#events.machine());
  }

  get #awaitsSpace(): boolean {
    return this.#awaitsQuota || this.#awaitsDisk;
  }

  /** A leader with other settings may have raised the alarm instead. */
  get #awaitsQuota(): boolean {
    return this.#quotaStatus === 'reclaiming' && !this.#events.machine().alarms.has('nospace');
  }

  get #awaitsDisk(): boolean {
    const { disk } = this.#events;
    if (!disk.isExceeded || this.#isOutOfDisk) return false;
    // A follower defers writes for only two election timeouts. If the leader hasn't raised an alarm
    // by then, it has enough space.
    return this.#events.leads() || disk.fullTicks < 2 * this.#options.raft.electionTicks;
  }
}
