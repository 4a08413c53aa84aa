/**
 * Large responses have a memory budget of their own, so they never hold up a watch or a small read.
 *
 *     kept -> waiting for room -> being sent -> closed
 *
 * A member's reply refers to the store's own pairs, and takes little memory until they are
 * overwritten. If that may have happened, a reply that is being sent is encoded completely, which
 * moves it off the heap, and a read that hasn't begun is refused.
 */
import { RequestError } from '@lockstep/client/internal/protocol';
import type { Service } from '../service/service.ts';
import { iterationBytesMax } from './send-budget.ts';
import { type PartSink, type Parts, Transfer } from './transfer.ts';
import { pieceBytes } from './write-pieces.ts';

/** How often to look for replies that have waited too long, or may have been overwritten. */
const checkMs = 100;
/** A read is refused after this long without room, before its connection times out as idle. */
const waitMsMax = 20_000;
/** A queue counts as blocked after this long without progress. Slow readers can cause that too. */
const blockedMs = 1_000;

export interface ReplyWeight {
  /** The size of the reply's lists. */
  readonly ownBytes: number;
  /** The size of their items, which a member's reply shares with the store. */
  readonly dataBytes: number;
  /** The estimated size of the response. */
  readonly encodedBytes: number;
  /** False if the request may have changed keys, so that it must not be retried. */
  readonly isRead: boolean;
}

/** Returns the error for a write whose response the member can't keep in memory. */
export function droppedResponseError(): RequestError {
  return new RequestError(
    'answer_too_large',
    'the write was applied, but its response needs more memory than the member has to spare. ' +
      'Request fewer keys in one write',
  );
}

export interface KeptReply {
  send(parts: Parts, sink: PartSink): void;
  /** Must be called when the call has failed or its response has closed. Idempotent. */
  close(): void;
  /** Whether this response takes up room in a queue of reads that has stopped moving. */
  blocksReads(): boolean;
}

export type ReplySource = Pick<Service, 'ownsReplies' | 'replacedBytes'>;

/** Responses wait only for others of a similar size. */
interface Lane {
  readonly responseBytesMax: number;
  readonly bytesMax: number;
  /** The remaining bytes of its responses, each of which counts for at most half the limit. */
  bytes: number;
  /** The number of the check after which each read began to wait. */
  readonly waiting: Map<Entry, number>;
  /** For how long reads have been waiting without any of them getting room. */
  stuckMs: number;
}

interface Entry {
  readonly weight: ReplyWeight;
  readonly lane: Lane;
  readonly call: { fail(error: RequestError): void };
  /** The store's `replacedBytes` when the reply was complete. */
  readonly replacedBefore: number;
  transfer: Transfer | undefined;
  /** The bytes that the client has yet to take; undefined unless the response is being sent. */
  leftBytes: number | undefined;
}

export class LargeResponses {
  /** The remaining bytes of the responses that are being sent. */
  unsentBytes = 0;
  readonly #bytesMax: number;
  readonly #source: ReplySource;
  /** The replies that aren't completely encoded. */
  readonly #kept = new Set<Entry>();
  readonly #lanes: readonly Lane[];
  readonly #ready = new Set<Entry>();
  #ownBytes = 0;
  /** The size of the lists in the replies to writes. */
  #writeListBytes = 0;
  #dataBytes = 0;
  #isScheduled = false;
  #checks = 0;
  #timer: NodeJS.Timeout | undefined;

  /** @param bytesMax limits both the replies' own memory and the responses that are being sent. */
  constructor(bytesMax: number, source: ReplySource) {
    this.#bytesMax = bytesMax;
    this.#source = source;
    this.#lanes = [
      { responseBytesMax: pieceBytes, bytesMax: bytesMax / 2 },
      { responseBytesMax: 16 * pieceBytes, bytesMax: bytesMax / 2 },
      { responseBytesMax: Number.POSITIVE_INFINITY, bytesMax },
    ].map((limits) => ({ bytes: 0, waiting: new Map(), stuckMs: 0, ...limits }));
  }

  /**
   * Counts a reply until it is closed.
   * @param call may be failed until the first part is written.
   * @throws RequestError `too_many_requests` for a read, if other replies leave no room for it.
   * @throws RequestError `answer_too_large` for a long reply to a write, if others like it do.
   */
  keep(weight: ReplyWeight, call: Entry['call']): KeptReply {
    const own = this.#ownBytesOf(weight);
    if (weight.isRead && this.#ownBytes > 0 && this.#ownBytes + own > this.#bytesMax) {
      throw new RequestError('too_many_requests');
    }
    if (!weight.isRead && weight.ownBytes > pieceBytes && this.#writeListBytes > this.#bytesMax / 2)
      throw droppedResponseError();
    const replacedBefore = this.#source.replacedBytes();
    const lane = this.#lanes.find((one) => weight.encodedBytes <= one.responseBytesMax) as Lane;
    const entry = { weight, lane, call, replacedBefore, transfer: undefined, leftBytes: undefined };
    this.#kept.add(entry);
    this.#ownBytes += own;
    if (!weight.isRead) this.#writeListBytes += weight.ownBytes;
    this.#dataBytes += weight.dataBytes;
    this.#timer ??= setTimeout(this.#check, checkMs).unref();
    return {
      send: (parts, sink) => this.#send(entry, parts, sink),
      close: () => this.#close(entry),
      blocksReads: () => blocksReads(entry),
    };
  }

  #ownBytesOf({ ownBytes, dataBytes }: ReplyWeight): number {
    return this.#source.ownsReplies ? ownBytes + dataBytes : ownBytes;
  }

  #send(entry: Entry, parts: Parts, sink: PartSink): void {
    if (!this.#kept.has(entry)) return;
    entry.transfer = new Transfer(parts, sink, (bytes) => this.#taken(entry, bytes));
    entry.transfer.isEager = this.#source.ownsReplies;
    if (!entry.weight.isRead) return this.#start(entry);
    entry.lane.waiting.set(entry, this.#checks);
    this.#startWaiting(entry.lane);
  }

  #startWaiting(lane: Lane): void {
    for (const entry of lane.waiting.keys()) {
      if (lane.bytes >= lane.bytesMax) return;
      lane.waiting.delete(entry);
      lane.stuckMs = 0;
      this.#start(entry);
    }
  }

  #start(entry: Entry): void {
    this.#setLeft(entry, entry.weight.encodedBytes);
    this.#proceed(entry);
  }

  #taken(entry: Entry, bytes: number): void {
    if (entry.leftBytes === undefined) return;
    this.#setLeft(entry, Math.max(0, entry.leftBytes - bytes));
    this.#proceed(entry);
    this.#startWaiting(entry.lane);
  }

  #close(entry: Entry): void {
    entry.transfer = undefined;
    this.#release(entry);
    entry.lane.waiting.delete(entry);
    this.#ready.delete(entry);
    this.#setLeft(entry, undefined);
    this.#startWaiting(entry.lane);
  }

  #setLeft(entry: Entry, bytes: number | undefined): void {
    const [before, now, half] = [entry.leftBytes ?? 0, bytes ?? 0, entry.lane.bytesMax / 2];
    entry.leftBytes = bytes;
    this.unsentBytes += now - before;
    entry.lane.bytes += Math.min(now, half) - Math.min(before, half);
  }

  #release(entry: Entry): void {
    if (!this.#kept.delete(entry)) return;
    this.#ownBytes -= this.#ownBytesOf(entry.weight);
    if (!entry.weight.isRead) this.#writeListBytes -= entry.weight.ownBytes;
    this.#dataBytes -= entry.weight.dataBytes;
  }

  #proceed(entry: Entry): void {
    if (entry.transfer?.hasWork) this.#ready.add(entry);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#ready.size === 0) return;
    this.#isScheduled = true;
    setImmediate(this.#runIteration);
  }

  /** The responses take turns. */
  readonly #runIteration = (): void => {
    let left = iterationBytesMax;
    for (const entry of this.#ready) {
      if (left <= 0) break;
      this.#ready.delete(entry);
      left -= entry.transfer?.step() ?? 0;
      if (entry.transfer?.isEncoded) this.#release(entry);
      this.#proceed(entry);
    }
    this.#isScheduled = false;
    this.#schedule();
  };

  readonly #check = (): void => {
    this.#checks++;
    for (const lane of this.#lanes) {
      lane.stuckMs = lane.waiting.size > 0 ? lane.stuckMs + checkMs : 0;
      for (const [{ call }, since] of lane.waiting) {
        if ((this.#checks - since) * checkMs < waitMsMax) break;
        call.fail(new RequestError('too_many_requests'));
      }
    }
    this.#freeReplaced();
    this.#timer = this.#kept.size === 0 ? undefined : setTimeout(this.#check, checkMs).unref();
  };

  #freeReplaced(): void {
    const replacedBytes = this.#source.replacedBytes();
    for (const entry of this.#kept) {
      // At most this much has left the store, but is still in memory for this reply and newer ones.
      const staleBytes = Math.min(this.#dataBytes, replacedBytes - entry.replacedBefore);
      if (staleBytes < this.#bytesMax / 2) break;
      if (entry.transfer === undefined || entry.leftBytes === undefined) {
        if (entry.weight.isRead) entry.call.fail(new RequestError('too_many_requests'));
      } else if (entry.weight.dataBytes <= 2 * this.#bytesMax) {
        // Only a transaction that repeats its ranges can be larger, and encoding it would take more
        // memory than it frees.
        entry.transfer.isEager = true;
        this.#proceed(entry);
      }
    }
  }
}

function blocksReads({ leftBytes = 0, lane }: Entry): boolean {
  return leftBytes > 0 && lane.waiting.size > 0 && lane.stuckMs >= blockedMs;
}
