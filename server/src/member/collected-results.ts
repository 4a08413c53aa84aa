import { RequestError } from '@lockstep/client/internal/protocol';

/** The memory that the results of long reads may take, besides that of the oldest one. */
const bytesMax = 16 * 2 ** 20;
/** A read that has collected less never waits, however many keys it counts. */
const smallBytes = 16 * 1024;

export interface CollectingRead {
  /**
   * Records the size of the result so far. Returns a promise if the read must wait for older ones.
   * @throws RequestError `answer_too_large`
   */
  grown(bytes: number): Promise<void> | undefined;
  end(): void;
}

/**
 * Limits the memory of unfinished results. Long reads take turns, so a burst of them would hold all
 * its results at the same time. Above the limit, they run in order instead.
 */
export class CollectedResults {
  readonly #resultBytesMax: () => number;
  /** Oldest first. Only reads with a large result are listed. */
  readonly #reads = new Set<{ bytes: number }>();
  readonly #waiting = new Map<object, () => void>();
  #bytes = 0;

  /** @param resultBytesMax exceeds the result of any single range, but not of any transaction. */
  constructor(resultBytesMax: () => number) {
    this.#resultBytesMax = resultBytesMax;
  }

  begin(): CollectingRead {
    const read = { bytes: 0 };
    return { grown: (bytes) => this.#grown(read, bytes), end: () => this.#end(read) };
  }

  #grown(read: { bytes: number }, bytes: number): Promise<void> | undefined {
    if (bytes < smallBytes) return undefined;
    if (bytes > this.#resultBytesMax()) {
      throw new RequestError(
        'answer_too_large',
        'the response needs more memory than the member has to spare. Read fewer ranges per transaction',
      );
    }
    this.#reads.add(read);
    this.#bytes += bytes - read.bytes;
    read.bytes = bytes;
    if (this.#mayContinue(read)) return undefined;
    return new Promise((resolve) => this.#waiting.set(read, resolve));
  }

  #end(read: { bytes: number }): void {
    if (!this.#reads.delete(read)) return;
    this.#bytes -= read.bytes;
    for (const [other, resume] of this.#waiting) {
      if (!this.#mayContinue(other)) continue;
      this.#waiting.delete(other);
      resume();
    }
  }

  #mayContinue(read: object): boolean {
    const [oldest] = this.#reads;
    return read === oldest || this.#bytes - (oldest?.bytes ?? 0) < bytesMax;
  }
}
