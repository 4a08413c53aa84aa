import type { ErrorCode, Once } from '@lockstep/client/protocol';
import {
  authVersion,
  largeValuesSince,
  writeOriginSince,
} from '../core/cluster/cluster-version.ts';
import type { Command, Origin } from '../core/commands/command.ts';
import { encodeCommand } from '../core/commands/command-codec.ts';
import type { Reply } from '../core/commands/reply.ts';
import type { AuthInfo } from '../core/model.ts';
import type { DropReason } from '../core/raft/message.ts';
import type { ApplyResult, Machine } from '../core/state-machine.ts';
import type { MemberOptions } from './options.ts';
import { firstRequestNumber } from './request-numbering.ts';
import { SequenceQueue } from './sequence-queue.ts';

/** The command size limit below cluster version 6, whose snapshots can't hold a larger value. */
const smallValueBytesMax = 7 * 1024 * 1024;

/**
 * The outcome of a proposal. After an `ambiguous` error code, the command may have been applied or
 * may still be.
 */
export type Outcome =
  | { readonly ok: true; readonly reply: Reply; readonly revision: number; readonly term: number }
  | { readonly ok: false; readonly code: ErrorCode };

export interface Proposal {
  readonly command: Command;
  readonly once?: Once | undefined;
  readonly authInfo?: AuthInfo | undefined;
  readonly checkedRevision?: number | undefined;
}

interface Waiter {
  readonly sequence: number;
  readonly payload: Uint8Array;
  readonly done: (outcome: Outcome) => void;
  readonly deadlineTick: number;
  /** True if the command has a client sequence number, so it runs only once even if retried. */
  readonly isNumbered: boolean;
  /** The term in which the command was proposed; undefined while it waits for a leader. */
  term: number | undefined;
  batch: number;
  /** The lowest cluster version that supports the command. */
  readonly version: number;
  /** Ticks spent waiting for that cluster version while there was a leader. */
  earlyTicks: number | undefined;
}

interface ProposalsOptions {
  readonly incarnation: number;
  readonly raft: Pick<MemberOptions['raft'], 'uncommittedBytesMax' | 'electionTicks'>;
}

/** Limit of a forwarded batch, which is sent as one message. */
const batchBytesMax = 1024 * 1024;

function timeoutCodeOf({ term, earlyTicks }: Waiter): ErrorCode {
  if (term !== undefined) return 'timeout';
  return earlyTicks === undefined ? 'no_leader' : 'cluster_too_old';
}

/** Returns the proposals from `start` on that fit in one batch; at least one. */
function nextBatch(unsent: readonly Waiter[], start: number): Waiter[] {
  let bytes = 0;
  let end = start;
  while (end < unsent.length) {
    bytes += (unsent[end] as Waiter).payload.length;
    if (bytes > batchBytesMax && end > start) break;
    end++;
  }
  return unsent.slice(start, end);
}

/**
 * The callers that wait until their command is applied on this member.
 *
 * The leader appends a command only in the term in which the command was proposed, and terms in the
 * log never decrease. So once an entry of a later term is applied, a command that is not applied
 * yet can be proposed again without running twice. A leader change therefore delays callers but
 * causes no errors.
 */
export class Proposals {
  readonly #incarnation: number;
  readonly #bytesMax: number;
  readonly #machine: () => Pick<Machine, 'build' | 'clusterVersion'>;
  readonly #highestCommonVersion: () => number | undefined;
  readonly #onProposedAgain: (count: number) => void;
  readonly #seconds: () => number;
  readonly #upgradeWaitTicksMax: number;
  /** The pending proposals by sequence number, which is also deadline order. */
  readonly #waiting = new SequenceQueue<Waiter>();
  #unsent: Waiter[] = [];
  #bytes = 0;
  #lastBatch: number;
  #appliedTerm = 0;
  failed = 0;

  constructor(
    { incarnation, raft }: ProposalsOptions,
    events: {
      /**
       * The applied state. Its cluster version never decreases, so an accepted command remains
       * valid.
       */
      machine: () => Pick<Machine, 'build' | 'clusterVersion'>;
      /**
       * The highest cluster version that all members support; undefined until each member has
       * reported its versions.
       */
      highestCommonVersion: () => number | undefined;
      /** Called with the number of commands that are proposed again after a leader change. */
      onProposedAgain: (count: number) => void;
      /** Returns the time in seconds since 1970. */
      seconds: () => number;
    },
  ) {
    this.#incarnation = incarnation;
    this.#bytesMax = raft.uncommittedBytesMax;
    // Stop waiting for a cluster upgrade before the call times out, so that the caller gets the
    // more helpful `cluster_too_old`.
    this.#upgradeWaitTicksMax = 3 * raft.electionTicks;
    this.#machine = events.machine;
    this.#highestCommonVersion = events.highestCommonVersion;
    this.#onProposedAgain = events.onProposedAgain;
    this.#seconds = events.seconds;
    this.#lastBatch = firstRequestNumber(incarnation);
  }

  get count(): number {
    return this.#waiting.size;
  }

  /**
   * Queues a command. Fails immediately with `too_many_requests` if the queue is full, and with
   * `cluster_too_old` if a member does not support the command.
   */
  add(
    { command, once, authInfo, checkedRevision }: Proposal,
    deadlineTick: number,
    done: (outcome: Outcome) => void,
  ): void {
    const { build, clusterVersion } = this.#machine();
    const first = build.firstVersionOf(command, clusterVersion);
    const lowest = authInfo === undefined ? first : Math.max(first, authVersion);
    const version = clusterVersion < writeOriginSince ? lowest : Math.max(lowest, writeOriginSince);
    if (version > clusterVersion && version > this.#reachableVersion()) {
      this.failed++;
      return done({ ok: false, code: 'cluster_too_old' });
    }
    const sequence = this.#waiting.next;
    const origin = { incarnation: this.#incarnationAt(sequence), sequence };
    const payload = encodeCommand(
      origin,
      command,
      once,
      version,
      authInfo,
      this.#seconds(),
      checkedRevision,
    );
    if (payload.length > smallValueBytesMax && clusterVersion < largeValuesSince) {
      this.failed++;
      return done({ ok: false, code: 'cluster_too_old' });
    }
    if (this.#waiting.size > 0 && this.#bytes + payload.length > this.#bytesMax) {
      this.failed++;
      return done({ ok: false, code: 'too_many_requests' });
    }
    const waiting: Waiter = {
      sequence,
      payload,
      done,
      deadlineTick,
      isNumbered: once !== undefined,
      term: undefined,
      batch: 0,
      version,
      earlyTicks: undefined,
    };
    this.#waiting.push(waiting);
    this.#bytes += payload.length;
    this.#unsent.push(waiting);
  }

  get unsent(): number {
    return this.#unsent.length;
  }

  get hasUnsent(): boolean {
    return this.#unsent.length > 0;
  }

  /** Proposes all unsent commands. Commands that Raft does not accept wait for the next call. */
  offer(
    term: number,
    propose: (payloads: readonly Uint8Array[], batch: number) => DropReason | undefined,
  ): void {
    const { clusterVersion } = this.#machine();
    const needUpgrade: Waiter[] = [];
    const unsent = this.#unsent.filter((waiting) => {
      if (!this.#isWaiting(waiting)) return false;
      if (waiting.version <= clusterVersion) return true;
      needUpgrade.push(waiting);
      return false;
    });
    // Reset the queue first, because a rejected proposal's callback may add a new one for the next
    // call.
    this.#unsent = [];
    const held = needUpgrade.length === 0 ? needUpgrade : this.#awaitVersion(needUpgrade);
    let sent = 0;
    while (sent < unsent.length) {
      const chunk = nextBatch(unsent, sent);
      const reason = this.#offerBatch(chunk, term, propose);
      if (reason === 'too_many_requests') this.#refuse(chunk);
      else if (reason !== undefined) break;
      sent += chunk.length;
    }
    this.#unsent = [...unsent.slice(sent), ...held, ...this.#unsent];
  }

  /**
   * Returns the commands that can wait for a higher cluster version, and refuses those that a
   * member does not support. A new cluster starts at the lowest version and reaches the highest
   * common version as soon as its members are linked.
   */
  #awaitVersion(needUpgrade: readonly Waiter[]): Waiter[] {
    const highest = this.#reachableVersion();
    return needUpgrade.filter((waiting) => {
      waiting.earlyTicks ??= 0;
      if (waiting.version <= highest) return true;
      this.#settle(waiting, { ok: false, code: 'cluster_too_old' });
      return false;
    });
  }

  #reachableVersion(): number {
    return this.#highestCommonVersion() ?? Number.POSITIVE_INFINITY;
  }

  #offerBatch(
    batched: readonly Waiter[],
    term: number,
    propose: (payloads: readonly Uint8Array[], batch: number) => DropReason | undefined,
  ): DropReason | undefined {
    const batch = ++this.#lastBatch;
    const payloads = batched.map(({ payload }) => payload);
    const reason = propose(payloads, batch);
    if (reason !== undefined) return reason;
    for (const waiting of batched) {
      waiting.term = term;
      waiting.batch = batch;
      waiting.earlyTicks = undefined;
    }
    return undefined;
  }

  #refuse(refused: readonly Waiter[]): void {
    for (const waiting of refused) this.#settle(waiting, { ok: false, code: 'too_many_requests' });
  }

  /** Called when the leader has refused a batch. */
  dropped(batch: number, reason: DropReason): void {
    const dropped = this.#waiting.list().filter((waiting) => waiting.batch === batch);
    if (reason === 'too_many_requests') return this.#refuse(dropped);
    this.#proposeAgain(dropped);
  }

  #proposeAgain(again: readonly Waiter[]): void {
    for (const waiting of again) {
      waiting.term = undefined;
      waiting.batch = 0;
    }
    this.#unsent = [...again, ...this.#unsent].sort(
      (left, right) => left.sequence - right.sequence,
    );
  }

  /** Calls back the caller of an applied command, if the command was proposed by this member. */
  applied(applied: ApplyResult, term: number): void {
    const waiting = this.#callerOf(applied.origin);
    if (waiting === undefined) return;
    this.#settle(waiting, { ok: true, reply: applied.reply, revision: applied.revision, term });
  }

  /**
   * The IDs of leases and clients keep only 32 bits of the sequence number. To keep them unique, a
   * process takes the next incarnation whenever those bits start over.
   */
  #incarnationAt(sequence: number): number {
    return this.#incarnation + Math.floor(sequence / 2 ** 32);
  }

  #callerOf(origin: Origin): Waiter | undefined {
    return origin.incarnation === this.#incarnationAt(origin.sequence)
      ? this.#waiting.get(origin.sequence)
      : undefined;
  }

  /**
   * Called before an entry of `term` is applied. Repeats the proposals of earlier terms that are
   * not in the log.
   */
  reachedTerm(term: number): void {
    if (term === this.#appliedTerm) return;
    this.#appliedTerm = term;
    const lost = this.#waiting
      .list()
      .filter((waiting) => waiting.term !== undefined && waiting.term < term);
    if (lost.length === 0) return;
    this.#onProposedAgain(lost.length);
    this.#proposeAgain(lost);
  }

  /**
   * Fails the sent proposals after a snapshot has replaced the state up to an entry of `term`. The
   * snapshot may include them, so their outcome is unknown.
   */
  snapshotInstalled(term: number): void {
    this.#appliedTerm = term;
    for (const waiting of this.#waiting.list()) {
      if (waiting.term !== undefined) this.#settle(waiting, { ok: false, code: 'leader_changed' });
    }
  }

  /**
   * Fails the safely retryable proposals sent in `term`, after reconnecting to its leader. They may
   * have been lost, and their clients can now retry without waiting for the timeout.
   */
  reconnected(term: number): void {
    for (const waiting of this.#waiting.list()) {
      if (waiting.isNumbered && waiting.term === term)
        this.#settle(waiting, { ok: false, code: 'timeout' });
    }
  }

  expire(tick: number): void {
    for (const waiting of this.#unsent) {
      if (waiting.earlyTicks === undefined || ++waiting.earlyTicks <= this.#upgradeWaitTicksMax)
        continue;
      if (!this.#isWaiting(waiting)) continue;
      this.#settle(waiting, { ok: false, code: 'cluster_too_old' });
    }
    for (;;) {
      const waiting = this.#waiting.oldest;
      if (waiting === undefined || waiting.deadlineTick > tick) break;
      this.#settle(waiting, { ok: false, code: timeoutCodeOf(waiting) });
    }
    // Drop expired proposals from the send queue here, because `offer` isn't called without a
    // leader.
    if (this.#unsent.length > 0) {
      this.#unsent = this.#unsent.filter((waiting) => this.#isWaiting(waiting));
    }
  }

  #isWaiting({ sequence }: Waiter): boolean {
    return this.#waiting.get(sequence) !== undefined;
  }

  failAll(code: ErrorCode): void {
    for (const waiting of this.#waiting.list()) this.#settle(waiting, { ok: false, code });
    this.#unsent = [];
  }

  #settle(waiting: Waiter, outcome: Outcome): void {
    this.#waiting.delete(waiting.sequence);
    this.#bytes -= waiting.payload.length;
    if (!outcome.ok) this.failed++;
    waiting.done(outcome);
  }
}
