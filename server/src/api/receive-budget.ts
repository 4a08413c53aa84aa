import { ByteBudget } from './byte-budget.ts';

/** Bytes to read per event loop iteration before pausing streams: a few milliseconds of work. */
const iterationBytesMax = 1024 * 1024;
/** Paused streams to resume per event loop iteration. Each reads at least one 64 KiB chunk. */
const resumedMax = 16;

export interface PausableStream {
  pause(): unknown;
  resume(): unknown;
}

/** Limits the memory used by partially received requests, and how fast they are read. */
export class ReceiveBudget extends ByteBudget {
  readonly #paused = new Set<PausableStream>();
  #iterationBytes = 0;
  #isScheduled = false;

  /**
   * Call for each received chunk. Briefly pauses the stream after many bytes in one event loop
   * iteration, so that other clients' requests get read.
   */
  pace(stream: PausableStream, bytes: number): void {
    this.#iterationBytes += bytes;
    if (this.#iterationBytes >= iterationBytesMax) {
      stream.pause();
      this.#paused.add(stream);
    }
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(this.#startIteration);
  }

  readonly #startIteration = (): void => {
    this.#isScheduled = false;
    this.#iterationBytes = 0;
    let left = resumedMax;
    for (const stream of this.#paused) {
      if (left-- === 0) break;
      this.#paused.delete(stream);
      stream.resume();
    }
    if (this.#paused.size > 0) this.#schedule();
  };
}
