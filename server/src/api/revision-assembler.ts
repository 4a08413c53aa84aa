/**
 * Reassembles a revision whose events arrive in several batches, for watches whose clients expect
 * each revision in one message.
 */
export class RevisionAssembler<Part> {
  readonly #byWatch = new Map<number, Part[]>();

  /** Whether any of these watches has an incomplete revision buffered. */
  has(watchIds: readonly number[]): boolean {
    return this.#byWatch.size > 0 && watchIds.some((watchId) => this.#byWatch.has(watchId));
  }

  /**
   * Buffers a part. Returns all of the revision's parts if this is the last, and undefined
   * otherwise.
   */
  add(watchId: number, part: Part, more: boolean): readonly Part[] | undefined {
    const parts = this.#byWatch.get(watchId) ?? [];
    parts.push(part);
    if (more) this.#byWatch.set(watchId, parts);
    else this.#byWatch.delete(watchId);
    return more ? undefined : parts;
  }

  /** Discards the parts of a watch that ended. */
  forget(watchId: number): void {
    this.#byWatch.delete(watchId);
  }
}
