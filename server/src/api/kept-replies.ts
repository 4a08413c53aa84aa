import { RequestError } from '@lockstep/client/internal/protocol';

/** How long reads wait while none of them gets room. Stalled clients are gone by then. */
const waitMsMax = 7_000;

/** The share of one reply. */
export interface KeptReply {
  sent(bytes: number): void;
  /** Idempotent. */
  release(): void;
}

/**
 * Limits the replies that are being sent in pieces. Even if a reply only refers to the store's data,
 * it keeps overwritten values from being freed.
 */
export class KeptReplies {
  readonly #bytesMax: number;
  readonly #replyBytesMax: number;
  readonly #waiting = new Set<{ admit(): void; refuse(): void }>();
  #bytes = 0;
  #timer: NodeJS.Timeout | undefined;

  /**
   * @param areCopies false if replies mostly refer to data that is in memory anyway. One of them then
   * never fills the limit.
   */
  constructor(bytesMax: number, areCopies: boolean) {
    this.#bytesMax = bytesMax;
    this.#replyBytesMax = areCopies ? Number.POSITIVE_INFINITY : bytesMax / 2;
  }

  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax;
  }

  /** Counts the part of a reply that has not been sent, even above the limit. */
  keep(size: number): KeptReply {
    let [left, counted] = [size, 0];
    const sent = (bytes: number): void => {
      left = Math.max(0, left - bytes);
      const now = Math.ceil(Math.min(left, this.#replyBytesMax));
      this.#bytes += now - counted;
      counted = now;
      if (bytes > 0) this.#admitWaiting();
    };
    sent(0);
    return { sent, release: () => sent(Number.POSITIVE_INFINITY) };
  }

  /**
   * Waits for room. The caller must drop its reply meanwhile, and then read again.
   * @throws RequestError (rejects) `too_many_requests`, also if the signal aborts.
   */
  whenRoom(size: number, signal: AbortSignal): Promise<KeptReply> {
    return new Promise((resolve, reject) => {
      const waiter = {
        admit: () => resolve(this.keep(size)),
        refuse: () => {
          if (this.#waiting.delete(waiter)) reject(new RequestError('too_many_requests'));
        },
      };
      if (this.#waiting.size === 0) this.#restartTimer();
      this.#waiting.add(waiter);
      signal.addEventListener('abort', waiter.refuse);
      this.#admitWaiting();
    });
  }

  #admitWaiting(): void {
    for (const waiter of this.#waiting) {
      if (this.isFull) return;
      this.#waiting.delete(waiter);
      this.#restartTimer();
      waiter.admit();
    }
  }

  #restartTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      for (const waiter of this.#waiting) waiter.refuse();
    }, waitMsMax).unref();
  }
}
