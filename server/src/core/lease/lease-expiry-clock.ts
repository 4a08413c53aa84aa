import type { LeaseId } from '@lockstep/client/protocol';
import { BTree } from '../base/b-tree.ts';
import { LinkedList, type Place } from '../base/linked-list.ts';
import { compareStrings } from './lease-table.ts';
import type { LeaseObserver, LeaseRecord, LeaseVersion } from './types.ts';

type Leases = InstanceType<typeof BTree<LeaseId, TrackedLease>>;

export interface LeaseClockOptions {
  readonly ticksPerSecond: number;
}

export interface LeaseCheckpoint {
  readonly mark: LeaseVersion;
  /** The remaining TTL in seconds, rounded up; at least 1. */
  readonly remaining: number;
}

interface TrackedLease {
  readonly id: LeaseId;
  renewals: number;
  deadline: number;
  /** The tick of the last grant, renewal or checkpoint. */
  since: number;
  /** The tick of the next expiry check, at or before the deadline; 0 once the lease has expired. */
  wake: number;
  /** The lease's node in the list of expired leases, or in the list for its next check. */
  place: Place<TrackedLease> | undefined;
  /** Its node in the list of leases that are overdue for a checkpoint. */
  overdue: Place<TrackedLease> | undefined;
}

const checkpointSeconds = 300;
/** Checking this many leases takes a few milliseconds. */
const checksPerStep = 1_000;
const expiredTick = 0;

/**
 * Counts the remaining time of all leases in ticks. Local to a member, not replicated. A lease
 * lives up to one tick longer than its TTL, because the count starts within a tick.
 *
 * A renewal only changes the deadline. The lease is queued again when its next check finds the new
 * deadline. Every lease is checked at least once per checkpoint interval, so the number of ticks
 * with queued leases is bounded regardless of the TTLs.
 */
export class LeaseClock implements LeaseObserver {
  readonly #ticksPerSecond: number;
  readonly #checkpointTicks: number;
  readonly #leases: Leases = new BTree<LeaseId, TrackedLease>(undefined, compareStrings);
  readonly #byCheckTick = new Map<number, LinkedList<TrackedLease>>();
  /** Leases that have expired but are not revoked yet, earliest deadline first. */
  readonly #expired = new LinkedList<TrackedLease>();
  /** Leases that are overdue for a checkpoint, longest overdue first. */
  readonly #uncheckpointed = new LinkedList<TrackedLease>();
  #now = 0;
  /** The tick whose leases are checked next. */
  #nextTick = 1;

  constructor({ ticksPerSecond }: LeaseClockOptions) {
    this.#ticksPerSecond = ticksPerSecond;
    this.#checkpointTicks = Math.ceil(checkpointSeconds * ticksPerSecond);
  }

  started({ id, renewals }: LeaseRecord, seconds: number): void {
    const since = this.#now;
    const deadline = this.#deadlineIn(seconds);
    const known = this.#leases.get(id);
    if (known === undefined) {
      const places = { place: undefined, overdue: undefined };
      const lease = { id, renewals, deadline, since, wake: expiredTick, ...places };
      this.#leases.set(id, lease);
      this.#scheduleCheck(lease);
      return;
    }
    known.renewals = renewals;
    known.deadline = deadline;
    known.since = since;
    this.#clearOverdue(known);
    if (known.wake !== expiredTick && known.wake <= deadline) return;
    this.#dequeue(known);
    this.#scheduleCheck(known);
  }

  /**
   * Applies a checkpoint of the lease's remaining TTL, which can shorten it but never extend it.
   */
  checkpointed(id: LeaseId, seconds: number): void {
    const lease = this.#leases.get(id);
    const deadline = this.#deadlineIn(seconds);
    if (lease === undefined || lease.wake === expiredTick || lease.deadline <= deadline) return;
    lease.deadline = deadline;
    if (lease.wake <= deadline) return;
    this.#dequeue(lease);
    this.#scheduleCheck(lease);
  }

  removed(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#leases.delete(id);
    this.#clearOverdue(lease);
    this.#dequeue(lease);
  }

  tick(): void {
    this.#now++;
    this.step();
  }

  /** Runs a batch of the expiry checks scheduled up to now. Returns true if more remain. */
  step(): boolean {
    let left = checksPerStep;
    for (; this.#nextTick <= this.#now; this.#nextTick++) {
      const leases = this.#byCheckTick.get(this.#nextTick);
      if (leases === undefined) continue;
      for (let place = leases.first; place !== undefined; place = leases.first) {
        if (left-- === 0) return true;
        leases.remove(place);
        this.#checkLease(place.item);
      }
      this.#byCheckTick.delete(this.#nextTick);
    }
    return false;
  }

  get hasDue(): boolean {
    return this.#expired.first !== undefined;
  }

  /**
   * Returns up to `max` expired leases, earliest deadline first. A lease is listed until it is
   * removed or renewed.
   */
  due(max: number): LeaseVersion[] {
    const marks: LeaseVersion[] = [];
    for (let place = this.#expired.first; place !== undefined; place = place.next) {
      if (marks.length >= max) break;
      marks.push(leaseVersionOf(place.item));
    }
    return marks;
  }

  /**
   * Returns the remaining TTL in seconds, rounded down; 0 if the lease has expired, undefined if it
   * is unknown.
   */
  remainingSeconds(id: LeaseId): number | undefined {
    const lease = this.#leases.get(id);
    return lease && Math.floor(this.#secondsLeft(lease));
  }

  /**
   * Returns up to `max` leases whose last grant, renewal or checkpoint was more than five minutes
   * ago, longest overdue first.
   */
  checkpoints(max: number): LeaseCheckpoint[] {
    const checkpoints: LeaseCheckpoint[] = [];
    while (this.#uncheckpointed.first !== undefined && checkpoints.length < max) {
      const lease = this.#uncheckpointed.first.item;
      this.#clearOverdue(lease);
      lease.since = this.#now;
      const remaining = Math.max(1, Math.ceil(this.#secondsLeft(lease)));
      checkpoints.push({ mark: leaseVersionOf(lease), remaining });
    }
    return checkpoints;
  }

  #deadlineIn(seconds: number): number {
    return this.#now + Math.ceil(seconds * this.#ticksPerSecond) + 1;
  }

  #secondsLeft({ deadline }: TrackedLease): number {
    return Math.max(0, deadline - 1 - this.#now) / this.#ticksPerSecond;
  }

  #checkLease(lease: TrackedLease): void {
    // Compare with the tick being processed rather than the current one. It lags when many leases
    // expire together, which keeps the expired list in deadline order.
    if (lease.deadline <= this.#nextTick) {
      lease.wake = expiredTick;
      lease.place = this.#expired.add(lease);
      this.#clearOverdue(lease);
      return;
    }
    if (this.#now - lease.since > this.#checkpointTicks) {
      lease.overdue ??= this.#uncheckpointed.add(lease);
    }
    this.#scheduleCheck(lease);
  }

  #scheduleCheck(lease: TrackedLease): void {
    const elapsedTicks = this.#now - lease.since;
    // If a checkpoint is already overdue, check again one interval from now. This is normal on
    // followers, which create no checkpoints.
    const start = elapsedTicks > this.#checkpointTicks ? this.#now : lease.since;
    lease.wake = Math.min(lease.deadline, start + this.#checkpointTicks + 1);
    const leases = this.#byCheckTick.getOrInsertComputed(lease.wake, () => new LinkedList());
    lease.place = leases.add(lease);
  }

  #dequeue({ wake, place }: TrackedLease): void {
    const leases = wake === expiredTick ? this.#expired : this.#byCheckTick.get(wake);
    if (leases === undefined || place === undefined) return;
    leases.remove(place);
    if (wake !== expiredTick && leases.first === undefined) this.#byCheckTick.delete(wake);
  }

  #clearOverdue(lease: TrackedLease): void {
    if (lease.overdue !== undefined) this.#uncheckpointed.remove(lease.overdue);
    lease.overdue = undefined;
  }
}

function leaseVersionOf({ id, renewals }: TrackedLease): LeaseVersion {
  return { id, renewals };
}
