import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { patchReport } from '../src/description/patch-report.ts';
import { minute, startScene } from './support/scoreboard/scene.ts';

test('a year of good updates in differing batches needs no command and raises no alert', async (t) => {
  const scene = await startScene(t, 7);
  const { site, fleet } = scene;
  site.hasOwnUpdates = true;
  for (const [name, size] of Object.entries({ web: 2, db: 1 }))
    await site.addGroup(name, size, { canary: name, canaryForMs: minute, isDefaultCanary: true });
  const weeks = Array.from({ length: 52 }, (_, at) => at + 2);
  for (const week of seedsToRun(weeks, 4)) {
    await scene.days(7 * (week - 1));
    const [name, version] = week % 4 === 0 ? ['linux', `v${week}`] : ['openssl', `${week}`];
    site.release(name, version);
    await scene.pass(9 * minute);
    assert.ok(
      site.servers.every(({ installed }) => installed.get(name) === version),
      `week ${week}`,
    );
    assert.ok(patchReport(await fleet.status()).isPatched, `week ${week}`);
  }
  assert.deepEqual([scene.heard, site.violations], [[], []]);
});
