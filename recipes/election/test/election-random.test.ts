import assert from 'node:assert/strict';
import { test } from 'node:test';
import { contendForLeadership } from './support/election-contest.ts';

for (const [seed, isExclusive] of [
  [1, true],
  [2, true],
  [4, false],
] as const) {
  test(`with random ${isExclusive ? 'faults an election has one leader at a time, and' : 'faults and deleted keys'} guarded writes are in token order (seed ${seed})`, async (t) => {
    const { terms, writtenTerms, transfers, restarts } = await contendForLeadership(
      t,
      seed,
      isExclusive,
    );
    assert.ok(terms > 2 && writtenTerms > 2, `${terms} terms`);
    assert.ok(transfers > 0, 'the transfer succeeded');
    assert.ok(restarts > 0, 'a leader restarted after an error');
  });
}
