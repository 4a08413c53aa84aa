import type { ErrorCode, LeaseId } from '@lockstep/client/protocol';
import type { Command } from '../../core/commands/command.ts';
import { LeaseClock } from '../../core/lease/lease-expiry-clock.ts';
import type { LeaseTable } from '../../core/lease/lease-table.ts';
import type { Outcome } from '../proposals.ts';

type Propose = (command: Command, done: (outcome: Outcome) => void) => void;

/** Called with the new TTL in seconds, or 0 if the lease does not exist. */
export type RenewCallback = (
  error: ErrorCode | undefined,
  ttl: number,
  at: Outcome | undefined,
) => void;

/**
 * The most leases, and keys, that one log entry expires, so that it doesn't delay other requests
 * for long.
 */
const expiredPerEntry = 256;
const keysPerEntry = 1_000;
const checkpointsPerEntry = 1_000;
const renewalsPerEntry = 5_000;
/** This many renewals are worth an entry of their own. It is below a connection's limit of calls. */
const fullBatch = 64;
/** While no more leases than this are renewed in two ticks, waiting would save few entries. */
const quietLeasesMax = 3;
/** Limit of renewals that wait for the next tick or for their log entry. */
const renewalsWaitingMax = 200_000;
/** Starting the countdown for this many leases takes a few milliseconds. */
const startedPerStep = 1_000;

/**
 * Counts down the leases. Every member counts ticks from the moment it applies a grant or renewal,
 * and the leader proposes the expirations. A new leader continues with its own count, and a lagging
 * member never expires a lease early.
 *
 * Renewals wait for the next tick to share one log entry, because an entry costs far more CPU time
 * than a renewal. They don't wait if they are the first in a tick, if the member is quiet, or if
 * they fill a batch.
 */
export class LeaseKeeper {
  readonly #propose: Propose;
  readonly #ticksPerSecond: number;
  #table: LeaseTable;
  #clock: LeaseClock;
  /** Each step starts the countdown for one existing lease. */
  #starting: Iterator<void>;
  /** The callbacks of the renewals queued for the next log entry, by lease ID. */
  #queuedRenewals = new Map<LeaseId, RenewCallback[]>();
  #waiting = 0;
  #sentThisTick = false;
  /** The leases renewed in this tick and the one before, up to one more than a quiet member has. */
  #renewedNow = new Set<LeaseId>();
  #renewedBefore = new Set<LeaseId>();
  #expiring = false;
  #checkpointing = false;

  constructor(propose: Propose, table: LeaseTable, ticksPerSecond: number) {
    this.#propose = propose;
    this.#ticksPerSecond = ticksPerSecond;
    this.#table = table;
    this.#clock = new LeaseClock({ ticksPerSecond });
    this.#starting = table.observeInSteps(this.#clock);
  }

  /**
   * Restarts the count after a snapshot: each lease continues from its last checkpoint, or with its
   * full TTL.
   */
  replaceTable(table: LeaseTable): void {
    this.#table = table;
    this.#clock = new LeaseClock({ ticksPerSecond: this.#ticksPerSecond });
    this.#starting = table.observeInSteps(this.#clock);
  }

  /**
   * Starts the countdown for a batch of leases, or checks a batch for expiry. Returns true if work
   * may remain.
   */
  step(): boolean {
    for (let left = startedPerStep; left > 0; left--) {
      if (this.#starting.next().done) return this.#clock.step();
    }
    return true;
  }

  /**
   * Returns the remaining TTL in whole seconds as counted by this member; undefined if the lease
   * does not exist.
   */
  remainingSeconds(id: LeaseId): number | undefined {
    return this.#clock.remainingSeconds(id) ?? this.#table.secondsLeft(id);
  }

  renew(id: LeaseId, done: RenewCallback): void {
    if (this.#waiting >= renewalsWaitingMax) return done('too_many_requests', 0, undefined);
    this.#waiting++;
    this.#queuedRenewals.getOrInsert(id, []).push(done);
    if (this.#renewedNow.size <= quietLeasesMax) this.#renewedNow.add(id);
    if (!this.#sentThisTick || this.#isQuiet || this.#queuedRenewals.size >= fullBatch)
      this.#sendRenewals();
  }

  get #isQuiet(): boolean {
    if (this.#renewedNow.size > quietLeasesMax) return false;
    return this.#renewedNow.union(this.#renewedBefore).size <= quietLeasesMax;
  }

  tick(leads: boolean): void {
    this.#clock.tick();
    this.#sentThisTick = false;
    this.#renewedBefore = this.#renewedNow;
    this.#renewedNow = new Set();
    if (this.#queuedRenewals.size > 0) this.#sendRenewals();
    if (!leads) return;
    this.#expire();
    this.#checkpoint();
  }

  #sendRenewals(): void {
    this.#sentThisTick = true;
    const taken = [...this.#queuedRenewals].slice(0, renewalsPerEntry);
    for (const [id] of taken) this.#queuedRenewals.delete(id);
    this.#propose({ type: 'leaseRenew', ids: taken.map(([id]) => id) }, (outcome) => {
      taken.forEach(([, waiting], at) => {
        this.#waiting -= waiting.length;
        for (const done of waiting) settle(outcome, at, done);
      });
      // The rest of a burst doesn't wait either.
      if (outcome.ok && taken.length >= fullBatch && this.#queuedRenewals.size > 0)
        this.#sendRenewals();
    });
  }

  /**
   * Proposes revoking the expired leases, one log entry at a time so that writes aren't delayed.
   */
  #expire(): void {
    if (this.#expiring || !this.#clock.hasDue) return;
    this.#expiring = true;
    let keys = 0;
    const marks = this.#clock.due(expiredPerEntry).filter(({ id }, at) => {
      keys += this.#table.keyCount(id);
      return at === 0 || keys <= keysPerEntry;
    });
    this.#propose({ type: 'leaseExpire', marks }, (outcome) => {
      this.#expiring = false;
      // The next tick retries the leases of a failed entry if this member still leads.
      if (outcome.ok) this.#expire();
    });
  }

  #checkpoint(): void {
    if (this.#checkpointing) return;
    const checkpoints = this.#clock.checkpoints(checkpointsPerEntry);
    if (checkpoints.length === 0) return;
    this.#checkpointing = true;
    this.#propose({ type: 'leaseCheckpoint', checkpoints }, () => {
      this.#checkpointing = false;
    });
  }
}

function settle(outcome: Outcome, at: number, done: RenewCallback): void {
  if (!outcome.ok) return done(outcome.code, 0, outcome);
  const { reply } = outcome;
  if (reply.type !== 'leaseRenew') return done('internal', 0, outcome);
  done(undefined, reply.ttls[at] ?? 0, outcome);
}
