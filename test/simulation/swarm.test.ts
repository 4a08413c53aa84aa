import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { History } from '../support/checkers/history.ts';
import { counterLimits, oldSeeds } from '../support/old-counters.ts';
import { seedsToRun } from '../support/seeds.ts';
import { Coverage, mustReach } from './checks/coverage.ts';
import { crashPoints } from './faults/crash-points.ts';
import { planOf } from './plan.ts';
import { simulate } from './simulate.ts';

/** The first seed of each group. Together, these seeds reach all situations but the rare ones. */
const groups = [41, 56, 71, 86, 101, 116, 131];
const seedsPerGroup = seedsToRun([...Array(15).keys()], 5).length;

/** Situations that the fixed seeds may miss; longer runs must reach them. */
const rare = new Set<string>([
  'torn log tail cut off',
  'log damaged',
  'member refused its damaged disk',
  'call failed without a leader',
  'resumed member requested no votes',
  ...crashPoints.map((point) => `crashed ${point}`),
]);

describe('fixed seeds pass all checks', () => {
  const coverage = new Coverage();
  const run = seedsToRun(groups);
  for (const first of run) {
    const last = first + seedsPerGroup - 1;
    test(`seeds ${first} to ${last}`, () => {
      for (let seed = first; seed <= last; seed++) {
        try {
          coverage.add(simulate(planOf(seed)).coverage);
        } catch (error) {
          throw new Error(`replay with: npm run sim -- --seed ${seed}`, { cause: error });
        }
      }
    });
  }

  const covers = run.length === groups.length ? test : () => {};

  covers(
    'together the seeds reach all situations of the coverage table except the rare ones',
    () => {
      assert.deepEqual(
        coverage.missing.filter((what) => !rare.has(what)),
        [],
      );
      assert.ok(mustReach.length > rare.size);
    },
  );
});

for (const seed of oldSeeds) {
  test(`seed ${seed}, whose counters cross a 32-bit limit, passes all checks`, () => {
    const history = new History();
    const plan = planOf(seed);
    simulate(plan, { history });
    const limit = counterLimits.find((one) => one > plan.counterStart) ?? assert.fail();
    const revisions = history.operations.flatMap(({ outcome }) =>
      outcome.type === 'ok' && outcome.revision > plan.counterStart ? [outcome.revision] : [],
    );
    assert.ok(revisions.some((revision) => revision < limit));
    assert.ok(revisions.some((revision) => revision > limit));
  });
}

// In this seed, a member has the leader's term only in memory, and its next sync fails.
test('a disk is not rolled back until its term and entries are durable on the other members', () => {
  assert.doesNotThrow(() => simulate(planOf(5_550_156)));
});
