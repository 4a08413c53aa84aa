import { RequestError } from '@lockstep/client/internal/protocol';
import type { RangeReply, RangeRequest, Stamped, TxnReply } from '../store.ts';

/** Maximum reads per batch, well below etcd's limit of 128 operations per transaction. */
const requestsMax = 64;

export interface ReadBatchesOptions {
  /** Calls `run` in the next iteration of the event loop. */
  defer(run: () => void): void;
  read(request: RangeRequest): Promise<Stamped<RangeReply>>;
  /** Runs the requests in one transaction without writes. */
  readAll(requests: readonly RangeRequest[]): Promise<Stamped<TxnReply>>;
  /** Returns how many replies fit into a response. */
  repliesMax(): number;
}

interface PendingRead {
  readonly request: RangeRequest;
  readonly resolve: (reply: Stamped<RangeReply>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Batches the reads from one event loop iteration into one transaction. For small replies, a
 * request costs etcd and the gateway far more than an operation in a transaction.
 */
export class ReadBatches {
  readonly #options: ReadBatchesOptions;
  #waiting: PendingRead[] = [];

  constructor(options: ReadBatchesOptions) {
    this.#options = options;
  }

  /** @throws RequestError (rejects) */
  read(request: RangeRequest): Promise<Stamped<RangeReply>> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.length === 0) this.#options.defer(() => this.#send());
      this.#waiting.push({ request, resolve, reject });
    });
  }

  #send(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    const size = Math.max(1, Math.min(requestsMax, this.#options.repliesMax()));
    for (let at = 0; at < waiting.length; at += size) {
      const batch = waiting.slice(at, at + size);
      if (batch.length === 1) this.#sendEach(batch);
      else void this.#sendTogether(batch);
    }
  }

  #sendEach(batch: readonly PendingRead[]): void {
    for (const { request, resolve, reject } of batch) {
      this.#options.read(request).then(resolve, reject);
    }
  }

  async #sendTogether(batch: readonly PendingRead[]): Promise<void> {
    try {
      const { results, stamp } = await this.#options.readAll(batch.map(({ request }) => request));
      for (const [at, { resolve, reject }] of batch.entries()) {
        const result = results[at];
        if (result?.type === 'range') resolve({ stamp, ...result.reply });
        else reject(new RequestError('internal', 'the cluster returned no result for a read'));
      }
    } catch (error) {
      const isOutage = error instanceof RequestError && error.kind.retryable;
      if (isOutage) for (const { reject } of batch) reject(error);
      // Retry the reads individually: one of them was rejected, or the combined reply is too large.
      else this.#sendEach(batch);
    }
  }
}
