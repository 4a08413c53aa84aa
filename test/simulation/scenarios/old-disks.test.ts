import assert from 'node:assert/strict';
import { test } from 'node:test';
import { counterStartOf, countFrom } from '../../support/old-counters.ts';
import { seedsToRun } from '../../support/seeds.ts';
import { rollBackDisk } from './old-disks.ts';

const seeds = Array.from({ length: 60 }, (_, at) => at + 1);

test('[W-16] clusters and their clients stay consistent after disks were rolled back', async () => {
  const reached = new Map<string, number>();
  for (const seed of seedsToRun(seeds, 20)) {
    using _ = countFrom(counterStartOf(seed));
    const report = await rollBackDisk(seed).catch((error: Error) => {
      const command = `npm run sim -- --world disks --seeds 1 --from ${seed}`;
      throw new Error(`replay with: ${command}`, { cause: error });
    });
    for (const [what, count] of Object.entries(report)) {
      reached.set(what, (reached.get(what) ?? 0) + count);
    }
  }
  const missing = [...reached].filter(([, count]) => count === 0).map(([what]) => what);
  assert.deepEqual(missing, []);
});
