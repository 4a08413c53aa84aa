import assert from 'node:assert/strict';
import { test } from 'node:test';
import { counterStartOf, countFrom } from '../../support/old-counters.ts';
import { seedsToRun } from '../../support/seeds.ts';
import { makeMistakes } from './operator.ts';

/** Seed 115 wipes a founder after all founders were replaced. */
const seeds = [115, ...Array.from({ length: 21 }, (_, at) => at + 1)];

test('no operator mistake causes a split brain, and every member can rejoin', async () => {
  const reports: Record<string, number>[] = [];
  for (const seed of seedsToRun(seeds, 12)) {
    using _ = countFrom(counterStartOf(seed));
    const replay = `replay with: npm run sim -- --world mistakes --seeds 1 --from ${seed}`;
    reports.push(
      await makeMistakes(seed).catch((cause) => Promise.reject(new Error(replay, { cause }))),
    );
  }
  const missed = Object.keys(reports[0]).filter((mistake) =>
    reports.every((one) => one[mistake] === 0),
  );
  assert.deepEqual(missed, []);
});
