import { RequestError } from '@lockstep/client/internal/protocol';
import type { ByteBudget } from '../../byte-budget.ts';

export interface ReceiveQuotaOptions {
  readonly bytesMax: number;
  /** The budget shared by all connections. */
  readonly all: ByteBudget;
}

/**
 * Limits the bytes of incomplete requests on one connection: a client may start thousands and
 * complete none.
 */
export class ReceiveQuota {
  readonly #options: ReceiveQuotaOptions;
  #heldBytes = 0;

  constructor(options: ReceiveQuotaOptions) {
    this.#options = options;
  }

  /** Adds bytes. @throws RequestError `too_many_requests` if a limit would be exceeded. */
  hold(bytes: number): void {
    const { bytesMax, all } = this.#options;
    if (this.#heldBytes + bytes > bytesMax || !all.hold(bytes)) {
      throw new RequestError('too_many_requests');
    }
    this.#heldBytes += bytes;
  }

  release(bytes: number): void {
    this.#heldBytes -= bytes;
    this.#options.all.release(bytes);
  }
}
