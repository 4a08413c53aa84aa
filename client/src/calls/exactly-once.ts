import { counterStart, requestLimits } from '../../protocol/index.ts';
import { TransientMap } from '../base/transient-map.ts';

/** The request number of a write, for a client id assigned by the cluster. */
export interface RequestNumber {
  readonly ledger: RequestSequence;
  readonly sequence: number;
}

/**
 * Issues the request numbers of one client id. Limits the number of pending writes, because the
 * cluster stores only a limited number of replies.
 */
export class RequestSequence {
  readonly #idJson: string;
  #next = counterStart.value + 1;
  readonly #pending = new TransientMap<number, true>();

  constructor(clientId: string) {
    this.#idJson = JSON.stringify(clientId);
  }

  /** Returns undefined if too many writes are pending. */
  issue(): RequestNumber | undefined {
    if (this.#next - this.#lowestPending() >= requestLimits.onceRepliesMax) return undefined;
    const sequence = this.#next++;
    this.#pending.set(sequence, true);
    return { ledger: this, sequence };
  }

  /** Marks a write as finished, so that the cluster can discard its stored reply. */
  settle({ sequence }: RequestNumber): void {
    this.#pending.delete(sequence);
  }

  /** Returns the parameter `once` as JSON. */
  once({ sequence }: RequestNumber): string {
    return `{"clientId":${this.#idJson},"sequence":${sequence},"ackedBelow":${this.#lowestPending()}}`;
  }

  #lowestPending(): number {
    for (const sequence of this.#pending.keys()) return sequence;
    return this.#next;
  }
}
