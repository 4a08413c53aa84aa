import type { SnapshotStream } from '../../../server/src/store.ts';

/** Replaces the snapshots of a store, if the test sets `parts`. */
export class PlannedSnapshots {
  parts: readonly Uint8Array[] | undefined;
  /** If set, reading fails with this error after the last part. */
  failure: Error | undefined;
  partsTaken = 0;
  #open = 0;
  readonly #waiting: (() => void)[] = [];

  get openCount(): number {
    return this.#open;
  }

  replace(real: SnapshotStream): SnapshotStream {
    if (this.parts === undefined) return real;
    real.close();
    const parts = this.parts.slice();
    this.#open++;
    let isOpen = true;
    return {
      stamp: real.stamp,
      next: async () => {
        this.partsTaken++;
        const part = parts.shift();
        if (part === undefined && this.failure !== undefined) throw this.failure;
        return part;
      },
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        if (--this.#open > 0) return;
        for (const wake of this.#waiting.splice(0)) wake();
      },
    };
  }

  allClosed(): Promise<void> {
    if (this.#open === 0) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push(resolve));
  }
}
