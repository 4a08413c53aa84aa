import { TableError } from '@lockstep/client/protocol';
import type { ByteBudget } from '../../byte-budget.ts';

export interface ReceiveQuotaOptions {
  readonly bytesMax: number;
  /** The budget shared by all connections. */
  readonly all: ByteBudget;
}

/** Limits the bytes of incomplete requests on one connection: a client may start thousands and complete none. */
export class ReceiveQuota {
  readonly #options: ReceiveQuotaOptions;
  #held = 0;

  constructor(options: ReceiveQuotaOptions) {
    this.#options = options;
  }

  /** Adds bytes. @throws TableError `too_many_requests` if a limit would be exceeded. */
  hold(bytes: number): void {
    const { bytesMax, all } = this.#options;
    if (this.#held + bytes > bytesMax || !all.hold(bytes)) {
      throw new TableError('too_many_requests');
    }
    this.#held += bytes;
  }

  release(bytes: number): void {
    this.#held -= bytes;
    this.#options.all.release(bytes);
  }
}
