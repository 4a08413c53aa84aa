/** A lock is never worse than a plain queue. More seeds: npm run sim -- --world fifo. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { busyLocks } from './busy-locks.ts';
import { assertAsGood, compareWithPlainQueue, withPlainQueue, withPolicy } from './plain-queue.ts';

for (const seed of [2, 12, 18, 24, 26, 39, 41, 42]) {
  test(`a lock serves what a plain queue serves: random workload ${seed}`, async () => {
    const counters = await compareWithPlainQueue(seed);
    assert.equal(counters['workloads that a plain queue cannot serve'], 0);
  });
}

for (const [name, workload] of Object.entries(busyLocks)) {
  test(`a lock serves what a plain queue serves: ${name}`, async () => {
    const run = { seed: 1, roundTripMs: 8 };
    const plain = await withPlainQueue(workload, run);
    assert.ok(assertAsGood(workload, plain, await withPolicy(workload, run)));
  });
}
