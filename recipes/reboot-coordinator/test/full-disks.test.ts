/** After an installation has failed on a full disk, freeing the space is enough. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startFleet } from './support/fleet.ts';
import { Site } from './support/updates/site.ts';

const minuteMs = 60_000;

async function rollOut(t, fullDisks) {
  const site = new Site(await startFleet(t, { heartbeatMs: 5_000 }));
  await site.addGroup('web', 3, { canary: 'web', canaryForMs: minuteMs });
  site.fullDisks.next = fullDisks;
  site.release('nginx', '2');
  await site.fleet.cluster.advanceUntil(() => site.fullDisks.servers.length > 0, 2 * minuteMs);
  const outcome = async () => {
    await site.settle();
    const { stoppedVersions } = await site.fleet.status();
    const updated = site.servers.filter(({ packages }) => packages.includes('nginx=2'));
    return { updated: updated.length, blocked: stoppedVersions.map(({ version }) => version) };
  };
  return { site, first: site.fullDisks.servers[0], outcome };
}

test('the update reaches the other hosts, and the first one once it has space', async (t) => {
  const { site, first, outcome } = await rollOut(t, 1);
  assert.deepEqual(await outcome(), { updated: 2, blocked: [] });
  assert.match((await site.told('failed'))[0].reason, /\/boot has only 0 MB free/);
  first.freeDiskSpace();
  await site.fleet.pass(5 * minuteMs);
  assert.deepEqual(await outcome(), { updated: 3, blocked: [] });
  assert.deepEqual([(await site.fleet.status()).incidents, site.violations], [[], []]);
});

test('after two failures, a third full host waits for space, and nothing is blocked', async (t) => {
  const { site, first, outcome } = await rollOut(t, 1);
  for (const server of site.servers) server.isDiskFull = server !== first;
  assert.deepEqual(await outcome(), { updated: 0, blocked: [] });
  assert.equal((await site.told('failed')).length, 2);
  const { hosts } = await site.fleet.status();
  assert.equal(hosts.filter((one) => /already failed on full/.test(one.unknownNeed.why)).length, 1);
  for (const server of site.servers) server.freeDiskSpace();
  await site.fleet.pass(10 * minuteMs);
  assert.deepEqual(await outcome(), { updated: 3, blocked: [] });
});

test('a host with little space still tries an update that has failed only once', async (t) => {
  const { site, first } = await rollOut(t, 1);
  const other = site.servers.find((server) => server !== first);
  other.machine.installer.whyDiskFull = async () => '/var has only 400 MB free';
  await site.settle();
  assert.deepEqual(other.packages, ['nginx=2']);
});

test('the update is blocked if the host does not stay healthy', async (t) => {
  const { site, first, outcome } = await rollOut(t, 1);
  first.isDisturbed = true;
  await site.fleet.pass(5 * minuteMs);
  assert.deepEqual(await outcome(), { updated: 0, blocked: ['nginx=2'] });
});
