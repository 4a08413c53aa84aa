/**
 * Routine work neither blames an update nor erases its canary period, and a block holds back only
 * what failed.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startFleet } from './support/fleet.ts';
import type { Server } from './support/updates/server.ts';
import { Site } from './support/updates/site.ts';

const minuteMs = 60_000;
const canaryForMs = 10 * minuteMs;

async function start(t: TestContext, { installs = true, canary = 'web' } = {}) {
  const site = new Site(await startFleet(t, { heartbeatMs: 5_000 }));
  const { fleet } = site;
  if (canary !== 'web') await site.addGroup(canary, 1);
  await site.addGroup('web', canary === 'web' ? 2 : 1, { canary, canaryForMs });
  const [first, second] = site.servers as [Server, Server];
  if (!installs) {
    for (const server of site.servers) {
      Object.assign(server, { setUp: { ...server.setUp, installs } });
      Object.assign(server.machine, { installer: undefined });
    }
  }
  t.after(() => assert.deepEqual(site.violations, []));
  const blocked = async () => (await fleet.status()).blockedVersions.map(({ version }) => version);
  const has = (server: Server, update: string) => server.updates.includes(update);
  /**
   * Resolves when the first host is back in service with the update, and the second is waiting for
   * it.
   */
  const tested = async (name: string, version: string) => {
    const update = name === 'linux' ? version : `${name}=${version}`;
    first.offer(name, version);
    await fleet.until(({ hosts }) => has(first, update) && hosts.every(({ slot }) => !slot));
    second.offer(name, version);
  };
  const rolledOut = async (name: string, version: string) => {
    await tested(name, version);
    await fleet.pass(canaryForMs + 3 * minuteMs);
  };
  return { site, fleet, first, second, blocked, has, tested, rolledOut };
}

for (const [name, version, update] of [
  ['linux', 'v2', 'v2'],
  ['nginx', '2', 'nginx=2'],
]) {
  test(`maintenance pauses the canary period of ${name}, even if the service restarts`, async (t) => {
    const { fleet, first, second, blocked, has, tested } = await start(t);
    await tested(name, version);
    await fleet.pass(6 * minuteMs);
    first.isInMaintenance = first.isDisturbed = true;
    await fleet.pass(8 * minuteMs);
    first.isInMaintenance = first.isDisturbed = false;
    await fleet.pass(3 * minuteMs);
    assert.equal((await fleet.host(second.id)).state, 'waiting');
    await fleet.pass(3 * minuteMs);
    assert.deepEqual([has(second, update), await blocked()], [true, []]);
  });
}

for (const [name, version, update] of [
  ['linux', 'v2', 'v2'],
  ['nginx', '2', 'nginx=2'],
]) {
  test(`a host that is overdue through no fault of ${name} starts its canary period when it is back`, async (t) => {
    const { fleet, first, second, blocked, has } = await start(t);
    first.offer(name, version);
    await fleet.until(() => has(first, update));
    first.isInMaintenance = true;
    second.offer(name, version);
    await fleet.pass(40 * minuteMs);
    assert.equal((await fleet.host(first.id)).state, 'overdue');
    first.isInMaintenance = false;
    await fleet.pass(canaryForMs - minuteMs);
    assert.equal(has(second, update), false);
    await fleet.pass(5 * minuteMs);
    assert.deepEqual([has(second, update), await blocked()], [true, []]);
  });
}

test('maintenance does not excuse a failure that began before it', async (t) => {
  const { fleet, first, blocked, tested } = await start(t);
  await tested('linux', 'v2');
  first.isDisturbed = true;
  await fleet.pass(12_000);
  first.isInMaintenance = true;
  await fleet.pass(3 * minuteMs);
  assert.deepEqual(await blocked(), ['v2']);
});

test('a pass outlasts the host that earned it, but only for periods it has reached', async (t) => {
  const { fleet, first, second, has, tested } = await start(t, { canary: 'early' });
  await fleet.run(fleet.operator.pause({ group: 'web' }, 'later'));
  await tested('linux', 'v2');
  await fleet.pass(canaryForMs + minuteMs);
  first.machine.remove();
  await fleet.run(fleet.operator.decommission(first.id, 'scaled in'));
  await fleet.group('web', { canaryForMs: 2 * canaryForMs });
  await fleet.run(fleet.operator.resume({ group: 'web' }));
  await fleet.pass(3 * minuteMs);
  assert.equal(has(second, 'v2'), false);
  await fleet.group('web', { canaryForMs });
  await fleet.pass(3 * minuteMs);
  assert.equal(has(second, 'v2'), true);
});

test('a crash revokes a pass, so the update is tested again after a resume', async (t) => {
  const { fleet, first, second, tested } = await start(t, { canary: 'early' });
  await fleet.run(fleet.operator.pause({ group: 'web' }, 'later'));
  await tested('linux', 'v2');
  await fleet.pass(canaryForMs + minuteMs);
  first.machine.crash();
  await fleet.pass(3 * minuteMs);
  await fleet.run(fleet.operator.resume({ version: 'v2' }));
  await fleet.run(fleet.operator.resume({ group: 'web' }));
  await fleet.pass(3 * minuteMs);
  assert.equal(second.machine.running, 'v1');
});

for (const [how, isHealthy, expected] of [
  ['comes back healthy blames nothing', true, []],
  ['stays unhealthy blames the recent update', false, ['v2']],
] as const) {
  test(`a host that is rebooted by hand and ${how}`, async (t) => {
    const { fleet, first, blocked, rolledOut } = await start(t);
    await rolledOut('linux', 'v2');
    first.machine.shutDown(20_000);
    first.isDisturbed = !isHealthy;
    await fleet.pass(4 * minuteMs);
    assert.deepEqual(await blocked(), expected);
  });
}

test('a blocked kernel exempts the hosts that run it, until a library fails under its name', async (t) => {
  const { fleet, first, second, blocked, has, tested, rolledOut } = await start(t, {
    installs: false,
  });
  await rolledOut('linux', 'v2');
  second.machine.crash();
  await fleet.pass(canaryForMs);
  assert.deepEqual(await blocked(), ['v2']);
  await rolledOut('libc', '2');
  assert.equal(has(second, 'libc=2'), true);

  await fleet.pass(canaryForMs);
  await tested('libc', '3');
  first.isDisturbed = true;
  await fleet.pass(3 * minuteMs);
  first.isDisturbed = false;
  // The block must outlast the failures of the group.
  await fleet.run(fleet.operator.resume({ group: 'web' }));
  await fleet.pass(2 * canaryForMs);
  assert.equal(has(second, 'libc=3'), false);
});

test('pausing the running kernel exempts no host', async (t) => {
  const { site, fleet, second, rolledOut } = await start(t, { installs: false });
  await rolledOut('linux', 'v2');
  second.machine.crash();
  await fleet.pass(canaryForMs);
  await fleet.run(fleet.operator.pause({ version: 'v2' }, 'suspicious'));
  const acts = site.acts.length;
  site.release('libc', '2');
  await fleet.pass(3 * minuteMs);
  assert.equal(site.acts.length, acts);
});

async function failBatch(t: TestContext) {
  const started = await start(t);
  const { site, fleet } = started;
  site.release('app', '4', 'breaks the service');
  site.release('libx', '3');
  await fleet.until(({ blockedVersions }) => blockedVersions.length > 0);
  const failed = site.servers.find(({ works }) => !works) as Server;
  return { ...started, failed, other: site.servers.find((one) => one !== failed) as Server };
}

test('the failed host releases the packages that it keeps, after a full canary period', async (t) => {
  const { fleet, failed, other } = await failBatch(t);
  failed.goBackTo('app', '3');
  await fleet.pass(canaryForMs - minuteMs);
  assert.deepEqual(other.packages, []);
  await fleet.pass(5 * minuteMs);
  assert.deepEqual(other.packages, ['libx=3']);
  const [{ failures }] = (await fleet.status()).blockedVersions;
  assert.deepEqual(
    failures.flatMap(({ packages }) => packages),
    ['app=4'],
  );
});

test("a block ends when all its packages are released, but an operator's pause stays", async (t) => {
  const { site, fleet, blocked } = await failBatch(t);
  const [version] = await blocked();
  await fleet.run(fleet.operator.pause({ version }, 'under review'));
  site.defects.clear();
  await fleet.pass(canaryForMs + 4 * minuteMs);
  const { versionWaitReasons } = await fleet.status();
  assert.deepEqual(await blocked(), []);
  assert.match(versionWaitReasons[0].message, /is paused by tester: under review/);
});

test('an installer that cannot tell what is installed releases nothing', async (t) => {
  const { site, fleet, failed, other } = await failBatch(t);
  failed.machine.installer.installedAmong = async () => undefined;
  site.defects.clear();
  await fleet.pass(canaryForMs + 4 * minuteMs);
  assert.deepEqual(other.packages, []);
});
