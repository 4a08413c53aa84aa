import { assert } from '../core/base/assert.ts';
import type { Raft } from '../core/raft/raft.ts';

interface Revisions {
  readonly revision: number;
  readonly compactRevision: number;
}

/** Checks that the counters of Raft and of the store never go back within one process. */
export class MonotonicState {
  #term = 0;
  #committed = 0;
  #applied = 0;
  #store: Revisions | undefined;
  #revision = 0;
  #compactRevision = 0;

  /** @throws InvariantError */
  checkRaft({ term, committed }: Pick<Raft, 'term' | 'committed'>, applied: number): void {
    this.#term = notBelow(this.#term, term, 'the term');
    this.#committed = notBelow(this.#committed, committed, 'the commit index');
    this.#applied = notBelow(this.#applied, applied, 'the applied index');
    if (applied > committed) assert(false, `entry ${applied} was applied before it was committed`);
  }

  /** @throws InvariantError */
  checkStore(store: Revisions): void {
    // A snapshot replaces the store. It may be at a lower revision if its sender's disk was rolled
    // back, and no peer must be able to stop this member.
    if (store !== this.#store) [this.#store, this.#revision, this.#compactRevision] = [store, 0, 0];
    const { revision, compactRevision } = store;
    this.#revision = notBelow(this.#revision, revision, 'the revision');
    this.#compactRevision = notBelow(
      this.#compactRevision,
      compactRevision,
      'the compacted revision',
    );
    if (compactRevision > revision)
      assert(false, `revision ${compactRevision} was compacted before it existed`);
  }
}

function notBelow(before: number, now: number, name: string): number {
  if (now < before) assert(false, `${name} went back from ${before} to ${now}`);
  return now;
}
