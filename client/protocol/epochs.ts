import type { Epoch } from './watch-model.ts';

/**
 * Detects that a store was rolled back, even after it has advanced past the lost revisions [W-16].
 */
export class SeenEpochs {
  /** The highest revision that was seen together with its epoch. */
  revision = 0;
  #known: readonly Epoch[] = [];

  /** Returns false if another leader has written, or will write, a revision that was seen. */
  continueWith(reported: readonly Epoch[]): boolean {
    const known = this.#known;
    const shared = reported.findLastIndex(({ term }) => known.some((one) => one.term === term));
    const next = reported[shared + 1];
    // The member may be behind.
    if (next === undefined) return true;
    this.#known = reported;
    if (known.length === 0 || (shared >= 0 && next.revision > this.revision)) return true;
    this.revision = 0;
    return false;
  }
}
