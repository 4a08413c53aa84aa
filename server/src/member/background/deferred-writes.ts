import { RequestError } from '@lockstep/client/internal/protocol';

const deferredMax = 256;

interface DeferredWrite {
  readonly deadlineTick: number;
  readonly run: () => void;
  readonly refuse: (error: RequestError) => void;
}

/**
 * Queues writes while a compaction frees quota or disk space. If they were rejected instead, client retries
 * would slow the compaction down.
 */
export class DeferredWrites {
  readonly #queue: DeferredWrite[] = [];

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  hold<Reply>(deadlineTick: number, write: () => Promise<Reply>): Promise<Reply> {
    return new Promise((resolve, refuse) => {
      if (this.#queue.length >= deferredMax) refuse(busyError());
      else this.#queue.push({ deadlineTick, run: () => resolve(write()), refuse });
    });
  }

  release(): void {
    for (const { run } of this.#queue.splice(0)) run();
  }

  expire(tick: number): void {
    while ((this.#queue[0]?.deadlineTick ?? Infinity) <= tick)
      this.#queue.shift()?.refuse(busyError());
  }
}

function busyError(): RequestError {
  return new RequestError('too_many_requests', 'the member is reclaiming space; try again');
}
