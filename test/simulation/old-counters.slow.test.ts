import { test } from 'node:test';
import { oldSeeds } from '../support/old-counters.ts';
import { worldNames } from './runner/sim-options.ts';
import { runSeed } from './worlds.ts';

const seed = Math.max(...oldSeeds);

for (const world of worldNames) {
  test(`the world "${world}" passes all checks while its counters cross 2^32`, async () => {
    await runSeed(world, seed).catch((cause: unknown) => {
      const command = `npm run sim -- --world ${world} --seeds 1 --from ${seed}`;
      throw new Error(`replay with: ${command}`, { cause });
    });
  });
}
