import type { WriteBatch } from '../core/raft/ready.ts';
import type { Wal } from '../storage/wal/wal.ts';

/** Passes the writes of Raft to the log in order, and records which of them are durable. */
export class DurableWrites {
  readonly #wal: Wal;
  readonly #onDurable: () => void;
  /** Writes that follow a received snapshot, and wait until the snapshot is durable. */
  #held: WriteBatch[] | undefined;
  #durableBatch = 0;
  #inProgress = 0;

  constructor(wal: Wal, onDurable: () => void) {
    this.#wal = wal;
    this.#onDurable = onDurable;
  }

  get durableBatch(): number {
    return this.#durableBatch;
  }

  get isIdle(): boolean {
    return this.#inProgress === 0 && this.#held === undefined;
  }

  /**
   * Calls `onDurable` when the write is durable, unless it already is when this method returns.
   * @param blockingMsMax see {@link DiskFile.writeDurable}.
   */
  write(write: WriteBatch, blockingMsMax = 0): void {
    if (this.#held !== undefined) {
      this.#held.push(write);
      return;
    }
    this.#inProgress++;
    let hasReturned = false;
    const durable = (): void => {
      this.#inProgress--;
      this.#durableBatch = Math.max(this.#durableBatch, write.batch);
      if (hasReturned) this.#onDurable();
    };
    this.#wal.append(write, durable, blockingMsMax);
    hasReturned = true;
  }

  hold(): void {
    this.#held ??= [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const write of held) this.write(write);
    this.#onDurable();
  }
}
