import { TableError } from '@lockstep/client/protocol';

const heldMax = 256;

interface Held {
  readonly deadlineTick: number;
  readonly go: () => void;
  readonly refuse: (error: TableError) => void;
}

/**
 * Queues writes while a compaction frees disk space. If they were rejected instead, client retries
 * would slow the compaction down.
 */
export class HeldWrites {
  readonly #held: Held[] = [];

  get isEmpty(): boolean {
    return this.#held.length === 0;
  }

  hold<Reply>(deadlineTick: number, write: () => Promise<Reply>): Promise<Reply> {
    return new Promise((resolve, refuse) => {
      if (this.#held.length >= heldMax) refuse(busy());
      else this.#held.push({ deadlineTick, go: () => resolve(write()), refuse });
    });
  }

  release(): void {
    for (const { go } of this.#held.splice(0)) go();
  }

  expire(tick: number): void {
    while ((this.#held[0]?.deadlineTick ?? Infinity) <= tick) this.#held.shift()?.refuse(busy());
  }
}

function busy(): TableError {
  return new TableError('too_many_requests', 'the member is reclaiming disk space; try again');
}
