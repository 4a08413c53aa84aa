/** ../watches.test.ts tests the guarantees of a single connection with the real store. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runWatchConnections } from '../../../test/support/watch-connections.ts';

function runSeeds(isPaced) {
  const totals = {};
  for (let seed = 1; seed <= 300; seed++) {
    try {
      for (const [name, count] of Object.entries(runWatchConnections(seed, isPaced)))
        totals[name] = (totals[name] ?? 0) + count;
    } catch (error) {
      throw new Error(`seed ${seed}: ${error}`, { cause: error });
    }
  }
  return totals;
}

test('every watch receives exactly its events, independent of other connections', () => {
  const totals = runSeeds(false);
  assert.ok(totals['watches ended by a compaction'] > 100 && totals.syncs > 100);
});

test('the same holds when deliveries are paced, and the send budget interrupts them', () => {
  for (const [name, count] of Object.entries(runSeeds(true))) assert.ok(count > 100, name);
});
