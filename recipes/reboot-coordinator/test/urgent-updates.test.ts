/** Security updates that nothing installs, and the check for updates when a group is opened. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { patchReport } from '../src/description/patch-report.ts';
import { minute, startScene } from './support/scoreboard/scene.ts';

const unpatched = async ({ fleet }) => {
  const { waiting, outdated, unknown } = patchReport(await fleet.status());
  return [...waiting, ...outdated, ...unknown].map(({ id, why }) => `${id}: ${why}`);
};

test('a security update fails "patched" at once, and alerts after eight days even on a busy host', async (t) => {
  const scene = await startScene(t, 7);
  const [host] = await scene.web({}, 1);
  host.need({ needed: 'no', uninstalled: ['libssl3=1'] });
  await scene.pass(2 * minute);
  assert.deepEqual(await unpatched(scene), ['web-1: security updates are not installed: libssl3']);
  await scene.days(7);
  host.habits.obstacle = { cause: 'installing', why: 'dpkg is running' };
  await scene.pass(2 * minute);
  host.habits.obstacle = undefined;
  host.need({ needed: 'no', uninstalled: ['curl=1', 'libssl3=1'] });
  await scene.pass(2 * minute);
  assert.deepEqual(scene.heard, []);
  await scene.days(8);
  assert.deepEqual(await scene.score(), ['1 cannot tell @8d', 0, '1 v1']);
});

test('a host that cannot look for security updates is not patched, but withdraws its request', async (t) => {
  const scene = await startScene(t, 7);
  const [host] = await scene.web({}, 1);
  await scene.act((operator) => operator.pause({ group: 'web' }, 'freeze'));
  host.need({ needed: 'yes', reason: 'libssl3' });
  await scene.pass(2 * minute);
  host.need({ needed: 'no', unchecked: 'apt-get -s: exit code 100' });
  await scene.pass(2 * minute);
  assert.deepEqual(await unpatched(scene), ['web-1: apt-get -s: exit code 100']);
  assert.deepEqual(patchReport(await scene.fleet.status()).waiting, []);
  host.need({ needed: 'no' });
  await scene.pass(2 * minute);
  assert.deepEqual(await unpatched(scene), []);
});

test('a host that installs weekly raises no alert, although some update is always pending', async (t) => {
  const scene = await startScene(t, 7);
  const [host] = await scene.web({}, 1);
  for (const week of [0, 1, 2]) {
    host.need({ needed: 'no', uninstalled: [`libssl3=${week}`] });
    await scene.pass(2 * minute);
    await scene.days(7 * week + 7);
  }
  assert.deepEqual(scene.heard, []);
});

test('while a group is open, "patched" waits for each agent that can refresh its lists', async (t) => {
  const scene = await startScene(t, 7);
  const [able] = await scene.site.addGroup('web', 2);
  const mirror = { requests: 0, isUp: false };
  const { installer } = able.machine;
  const { pending } = installer;
  installer.requestRefresh = () => mirror.requests++;
  installer.pending = async () => ({ ...(await pending()), isRefreshed: mirror.isUp });
  await scene.restartAgents([able.machine], 2 * minute);
  assert.deepEqual([await unpatched(scene), mirror.requests], [[], 0]);

  const open = () =>
    scene.act((operator) => operator.openGroup('web', 'CVE', { forMs: 10 * minute }));
  const waits = ['web-1: it has not refreshed its package lists since its group was opened'];
  await open();
  assert.deepEqual(await unpatched(scene), waits);
  await scene.pass(3 * minute);
  assert.deepEqual([await unpatched(scene), mirror.requests], [waits, 1]);
  mirror.isUp = true;
  await scene.pass(minute);
  await scene.restartAgents([able.machine], 2 * minute);
  assert.deepEqual([await unpatched(scene), mirror.requests], [[], 1]);

  mirror.isUp = false;
  await open();
  await scene.pass(minute);
  assert.deepEqual([await unpatched(scene), mirror.requests], [waits, 2]);
  await scene.pass(10 * minute);
  assert.deepEqual([await unpatched(scene), scene.heard], [[], []]);
});

test('an opening refreshes the lists of a host that installs nothing, beside its other work', async (t) => {
  const scene = await startScene(t, 7);
  const [host] = await scene.web({}, 1);
  const refreshes = [];
  const refresh = () => new Promise((resolve) => refreshes.push(resolve));
  host.packageLists = async () => ({ refresh });
  await scene.restartAgents([host], 2 * minute);
  assert.deepEqual([await unpatched(scene), refreshes.length], [[], 0]);

  await scene.act((operator) => operator.openGroup('web', 'CVE', { forMs: 120 * minute }));
  await scene.install('v2', [host], 5 * minute);
  const waits = 'web-1: it has not refreshed its package lists since its group was opened';
  assert.deepEqual([await unpatched(scene), host.running], [[waits], 'v2']);
  refreshes.at(-1)('apt-get update: exit code 100');
  await scene.pass(10 * minute);
  assert.deepEqual(await unpatched(scene), [`${waits}: apt-get update: exit code 100`]);

  host.need({ needed: 'no', uninstalled: ['libssl3=1'] });
  refreshes.at(-1)(undefined);
  await scene.pass(minute);
  assert.deepEqual(await unpatched(scene), ['web-1: security updates are not installed: libssl3']);
  host.need(undefined);
  const count = refreshes.length;
  await scene.pass(3 * minute);
  assert.deepEqual([await unpatched(scene), refreshes.length, scene.heard], [[], count, []]);
});

test('a security update that apt ranks too low fails "patched", and never alerts', async (t) => {
  const scene = await startScene(t, 7);
  const [host] = await scene.web({}, 1);
  host.describePackage = async () => ({ versions: [] });
  host.need({ needed: 'no', outranked: ['libssl3'] });
  await scene.restartAgents([host], 2 * minute);
  await scene.days(1, 9, 30);
  assert.match(String(await unpatched(scene)), /^web-1: apt won't install .* of libssl3, because/);
  host.need({ needed: 'no' });
  await scene.pass(2 * minute);
  assert.deepEqual([await unpatched(scene), scene.heard], [[], []]);
});
