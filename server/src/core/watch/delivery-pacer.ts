import type { ConnectionWatches, Watch } from './connection-watches.ts';
import { estimatedBytes, type StreamDeliveries } from './deliveries.ts';
import type { WatchPosition } from './event-reader.ts';

export interface PacingLimits {
  /** A revision for up to this many connections is always sent immediately. */
  readonly fewStreams: number;
  /** Other revisions are sent immediately up to this size per iteration, and queued beyond it. */
  readonly immediateBytes: number;
  /** A slice of queued deliveries ends at this many connections or bytes. */
  readonly sliceStreams: number;
  readonly sliceBytes: number;
}

/**
 * The two sizes add up to less than the APIs send per event loop iteration, so that healthy
 * connections don't look congested. A full slice takes a few milliseconds.
 */
const defaultLimits: PacingLimits = {
  fewStreams: 64,
  immediateBytes: 512 * 1024,
  sliceStreams: 256,
  sliceBytes: 256 * 1024,
};

/** Spreads a revision for many connections over several iterations. Their watches stay live. */
export class DeliveryPacer {
  readonly #limits: PacingLimits;
  /** Connections with queued revisions, longest waiting first. */
  readonly #waiting = new Set<ConnectionWatches>();
  #iterationBytes = 0;

  constructor(limits = defaultLimits) {
    this.#limits = limits;
  }

  get hasWork(): boolean {
    return this.#waiting.size > 0 || this.#iterationBytes > 0;
  }

  send(at: WatchPosition, targets: readonly StreamDeliveries<ConnectionWatches, Watch>[]): void {
    const isPaced = targets.length > this.#limits.fewStreams && !this.#reserve(targets);
    for (const [stream, deliveries] of targets) {
      if (isPaced && stream.canQueue) {
        stream.enqueue(at, deliveries);
        this.#waiting.add(stream);
      } else stream.deliver(at, deliveries);
    }
  }

  /** Counts the deliveries toward this iteration. Returns whether they fit. */
  #reserve(targets: readonly StreamDeliveries<ConnectionWatches, Watch>[]): boolean {
    for (const [, deliveries] of targets) {
      for (const { batch } of deliveries) this.#iterationBytes += estimatedBytes(batch);
      if (this.#iterationBytes > this.#limits.immediateBytes) return false;
    }
    return true;
  }

  /** Sends the next slice. Call this once per iteration. */
  work(): void {
    this.#iterationBytes = 0;
    const { sliceStreams, sliceBytes } = this.#limits;
    let [streams, bytes] = [0, 0];
    for (const stream of this.#waiting) {
      this.#waiting.delete(stream);
      bytes += stream.queuedBytes;
      stream.flush();
      stream.settleSynced();
      if (++streams >= sliceStreams || bytes >= sliceBytes) return;
    }
  }

  forget(stream: ConnectionWatches): void {
    this.#waiting.delete(stream);
  }
}
