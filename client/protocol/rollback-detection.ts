import type { Epoch } from './watch-model.ts';

/**
 * Detects that a store was rolled back, even after it has advanced past the lost revisions [W-16].
 */
export class SeenEpochs {
  /** The highest revision seen for which the epoch (the leader's term) is known. */
  revision = 0;
  #known: readonly Epoch[] = [];

  /**
   * Records the epochs from a heartbeat. Returns false on a rollback, meaning that a different
   * leader has written, or will write, a revision that was already seen.
   */
  continueWith(reported: readonly Epoch[]): boolean {
    const known = this.#known;
    const shared = reported.findLastIndex(({ term }) => known.some((one) => one.term === term));
    const next = reported[shared + 1];
    // The member reports no new term. Keep the known epochs, because it may be lagging.
    if (next === undefined) return true;
    this.#known = reported;
    if (known.length === 0 || (shared >= 0 && next.revision > this.revision)) return true;
    this.revision = 0;
    return false;
  }
}
