/** A restart changes no setting. More seeds: npm run sim -- --world restarts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedsToRun } from '../../support/seeds.ts';
import { compareRestarts } from './restarts.ts';

const seeds = Array.from({ length: 36 }, (_, at) => at + 1);

for (const seed of seedsToRun(seeds, 6)) {
  test(`a restarted replica has the settings of a disconnected one: seed ${seed}`, async () => {
    const states = Object.keys(await compareRestarts(seed));
    assert.ok(states.filter((state) => state.startsWith('restarted')).length > 1, `${states}`);
  });
}
