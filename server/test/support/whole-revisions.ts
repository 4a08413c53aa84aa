import assert from 'node:assert/strict';
import type { WatchBatch } from '../../src/core/model.ts';

/** Joins the parts of revisions that one watch receives. */
export class WholeRevisions {
  #parts: WatchBatch[] = [];

  /** Returns the whole revision after its last part. */
  add(batch: WatchBatch): WatchBatch | undefined {
    const [first] = this.#parts;
    if (first !== undefined) {
      assert.equal(
        batch.revision,
        first.revision,
        'a revision began before the previous one ended',
      );
    }
    assert.ok(batch.events.length > 0 || first !== undefined, 'an empty revision');
    if (batch.more) {
      this.#parts.push(batch);
      return undefined;
    }
    if (first === undefined) return batch;
    const events = [...this.#parts, batch].flatMap((part) => part.events);
    this.#parts = [];
    return { revision: batch.revision, events, more: false };
  }
}
