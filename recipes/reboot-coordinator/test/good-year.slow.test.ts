import assert from 'node:assert/strict';
import { test } from 'node:test';
import { initialPolicy } from '../../../test/support/reboot-setup.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { patchReport } from '../src/description/patch-report.ts';
import { day, hour, minute, startScene } from './support/scoreboard/scene.ts';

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
    await scene.pass(6 * minute);
    // The only database host waits an hour in case the web hosts get its own update too.
    await scene.skipTo(7 * (week - 1) * day + 9 * hour + 4 * minute, 3 * minute);
    assert.ok(
      site.servers.every(({ installed }) => installed.get(name) === version),
      `week ${week}`,
    );
    assert.ok(patchReport(await fleet.status()).isPatched, `week ${week}`);
  }
  assert.deepEqual([scene.heard, site.violations], [[], []]);
});

test('in a year of one-hour weekly windows, each update reaches every host in its first window', async (t) => {
  const scene = await startScene(t, 7);
  const { site, fleet } = scene;
  const windows = ['Sun 02:00-03:00'];
  await scene.serverGroup('web', 2, { ...initialPolicy('web'), windows });
  await scene.serverGroup('db', 1, { ...initialPolicy('db'), isDefaultCanary: true, windows });
  site.soleGroups.add('db');
  const rollOut = async (at: number): Promise<void> => {
    await scene.skipTo(at, minute + 10_000);
    await scene.until(() => [...fleet.monitor.recorded.hosts.values()].every((one) => !one.grant));
  };
  for (const week of seedsToRun([...Array(52).keys()], 4)) {
    const [name, version] = week % 4 === 3 ? ['linux', `v${week}`] : ['openssl', `${week}`];
    site.release(name, version);
    await scene.pass(minute);
    // The simulation starts on a Tuesday.
    const opensAt = (7 * week + 5) * day + 2 * hour;
    await rollOut(opensAt);
    await rollOut(opensAt + 15 * minute);
    const update = name === 'linux' ? version : `${name}=${version}`;
    assert.ok(
      site.servers.every(({ updates }) => updates.includes(update)),
      `week ${week}`,
    );
    assert.ok(patchReport(await fleet.status()).isPatched, `week ${week}`);
    // Stop after the canary periods end, because skipping their deadlines too would raise alerts.
    await scene.skipTo(opensAt + 90 * minute, 0);
  }
  assert.deepEqual([scene.heard, site.violations], [[], []]);
});
