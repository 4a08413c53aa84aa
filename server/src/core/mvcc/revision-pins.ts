/** Revisions that long reads still need. Versions visible at a pinned revision are not freed. */
export class RevisionPins {
  readonly #revisions = new Map<object, number>();

  get lowest(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const revision of this.#revisions.values()) lowest = Math.min(lowest, revision);
    return lowest;
  }

  /** @returns a function that releases the pin; idempotent. */
  pin(revision: number): () => void {
    const holder = {};
    this.#revisions.set(holder, revision);
    return () => this.#revisions.delete(holder);
  }
}
