/** Updates are installed inside the slot, and a bad kernel falls back. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { pause } from '@lockstep/client';
import type { GroupPolicy } from '@lockstep/reboot-coordinator';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { historySentence } from '../src/description/format-history.ts';
import { patchReport, stateText } from '../src/description/index.ts';
import { startFleet } from './support/fleet.ts';
import { kernelDefects, type Server } from './support/updates/server.ts';
import { Site } from './support/updates/site.ts';
import { updates } from './support/updates/updates.ts';

const minuteMs = 60_000;
const ownCanary = { canary: 'web', canaryForMs: 10 * minuteMs };

async function startSite(t: TestContext, policy: Partial<GroupPolicy> = {}) {
  const site = new Site(await startFleet(t, { heartbeatMs: 1_000 }));
  const [first, second] = (await site.addGroup('web', 2, policy)) as [Server, Server];
  t.after(() => assert.deepEqual(site.violations, []));
  return { site, fleet: site.fleet, first, second };
}

async function whyNot({ fleet }: Site, id: string): Promise<string> {
  return (await fleet.host(id)).whyNot?.[0]?.message ?? '';
}

test('hosts install one at a time, reboot only for a kernel, and count as unpatched until then', async (t) => {
  const { site, fleet, first } = await startSite(t);
  site.release('nginx', '2');
  await fleet.until(({ hosts }) =>
    hosts.some((host) => stateText(host) === 'draining (installing)'),
  );
  assert.equal(patchReport(await fleet.status()).isPatched, false);
  await site.settle();
  assert.equal(patchReport(await fleet.status()).isPatched, true);
  first.offered.set('linux', 'v2');
  await site.settle();
  assert.deepEqual(site.acts.slice(0, 2).sort(), [
    'web-1 installs nginx=2',
    'web-2 installs nginx=2',
  ]);
  assert.deepEqual(site.acts.slice(2), ['web-1 installs linux=v2', 'web-1 reboots']);
  assert.deepEqual([first.loader.kept, (await site.told('granted')).length], ['v2', 3]);
});

test('a host waits for the canary only if it has a package that the canary has not tested', async (t) => {
  const { site, fleet, first, second } = await startSite(t, ownCanary);
  first.offered.set('nginx', '2');
  await fleet.inState('web-1', 'done');
  second.offered.set('nginx', '2');
  await fleet.pass(8 * minuteMs);
  assert.equal(await whyNot(site, 'web-2'), 'web-1 is still in its canary period');
  await fleet.inState('web-2', 'done');
  // web-2 has only just installed, but nothing that still needs testing.
  first.offered.set('curl', '3');
  await fleet.pass(3 * minuteMs);
  second.offered.set('curl', '3');
  await fleet.pass(2 * minuteMs);
  assert.equal(first.installed.get('curl'), '3');
  assert.equal(await whyNot(site, 'web-2'), 'web-1 is still in its canary period');
});

test('blocked packages are held back in other groups, even where an installer cannot skip them', async (t) => {
  const { site, fleet, first } = await startSite(t);
  const [db] = await site.addGroup('db', 1);
  Object.assign(db.machine, { holdBack: undefined });
  await fleet.run(fleet.operator.setFleet({ breakAfter: 1 }));
  site.defects.set('nginx=2', 'breaks the service');
  first.offered.set('nginx', '2');
  await site.settle();
  db?.offered.set('curl', '3').set('nginx', '2');
  await site.settle();
  assert.deepEqual([site.acts, first.isDrained], [['web-1 installs nginx=2'], true]);
  assert.match(
    await whyNot(site, 'db-1'),
    /^the update to nginx=2 is blocked: .* --os-version nginx=2$/,
  );
  db?.offered.set('nginx', '3');
  await site.settle();
  assert.equal(site.acts.at(-1), 'db-1 installs curl=3,nginx=3');
});

test('after a failed installation, a host that works serves again, and its failure counts', async (t) => {
  const { site, fleet, first } = await startSite(t, ownCanary);
  site.release('nginx', '2', 'has a script that fails');
  await site.settle();
  const { groups, blockedVersions } = await fleet.status();
  assert.deepEqual(
    [site.acts.length, groups[0]?.taken, blockedVersions?.map(({ version }) => version)],
    [1, 0, ['nginx=2']],
  );
  assert.equal(first.isDrained, false);
});

test('a host that has installed a paused kernel is verified without a reboot', async (t) => {
  const { site, fleet, first } = await startSite(t);
  Object.assign(first.machine, { holdBack: undefined });
  await fleet.run(fleet.operator.pause({ version: 'v2' }, 'not yet'));
  first.offered.set('linux', 'v2');
  await site.settle();
  assert.deepEqual([site.acts, first.isDrained], [['web-1 installs linux=v2'], false]);
  assert.match(await whyNot(site, 'web-1'), /^version v2 is paused/);
});

test('an installation that takes too long is reported, and continues', async (t) => {
  const { site, fleet, first } = await startSite(t, { ...ownCanary, overdueAfterMs: 20_000 });
  first.offered.set('nginx', '2');
  await fleet.inState('web-1', 'overdue');
  await fleet.inState('web-1', 'done');
  assert.deepEqual([first.packages, site.acts.length], [['nginx=2'], 1]);
  assert.equal((await fleet.status()).groups[0]?.isHalted, false);
});

test('an operator request reboots a host with pending updates, and installs nothing', async (t) => {
  const { site, fleet, first } = await startSite(t, { blackouts: ['daily 00:00-24:00'] });
  first.offered.set('nginx', '2');
  await fleet.inState('web-1', 'waiting');
  // With a slow source, the slot comes before the agent has changed its request.
  const ask = first.machine.needsReboot.bind(first.machine);
  first.machine.needsReboot = () => pause(fleet.cluster.clock, 15_000).then(ask);
  await fleet.run(fleet.operator.now('web-1', 'urgent', { ignoresWindows: true }));
  await site.settle();
  assert.deepEqual(site.acts, ['web-1 reboots']);
});

for (const flaw of kernelDefects) {
  test(`a kernel that ${flaw} is abandoned and blocked, and the next one rolls out automatically`, async (t) => {
    const { site, fleet } = await startSite(t, { ...ownCanary, canaryForMs: minuteMs });
    site.release('linux', 'v2', flaw);
    await site.settle();
    const states = site.servers.map(({ machine, isDrained }) => [machine.running, isDrained]);
    assert.deepEqual([site.booted.get('v2')?.length, ...states], [1, ['v1', false], ['v1', false]]);
    assert.match(
      (await site.told('version blocked')).map(historySentence).join(),
      /^the update to v2 is blocked/,
    );
    site.release('linux', 'v3');
    await fleet.until(({ hosts }) => hosts.every(({ version }) => version === 'v3'), 30 * minuteMs);
  });
}

for (const how of ['is rolled back', 'crashes']) {
  test(`no other host installs a kernel that ${how} in its canary period`, async (t) => {
    const { site, fleet, first, second } = await startSite(t, {
      ...ownCanary,
      canaryForMs: minuteMs,
    });
    first.offered.set('linux', 'v2');
    await fleet.inState('web-1', 'done');
    if (how === 'crashes') first.machine.crash();
    else {
      first.goBackTo('linux', 'v1');
      await fleet.run(fleet.operator.now('web-1'));
    }
    second.offered.set('linux', 'v2');
    await fleet.pass(4 * minuteMs);
    assert.deepEqual([(await site.told('version blocked')).length, second.packages], [1, []]);
  });
}

for (const action of ['release', 'pause'] as const) {
  test(`a kernel that hangs is blocked, even after a ${action} of its host`, async (t) => {
    const { site, fleet, first } = await startSite(t);
    site.defects.set('v2', 'hangs');
    first.offered.set('linux', 'v2');
    await fleet.until(() => !first.machine.isUp);
    if (action === 'release') await fleet.run(fleet.operator.release('web-1', 'it hangs'));
    else await fleet.run(fleet.operator.pause({ host: 'web-1' }, 'it hangs'));
    await site.settle();
    const blocks = await site.told('version blocked');
    assert.deepEqual([site.booted.get('v2')?.length, blocks.length], [1, 1]);
  });
}

test('a pause during the drain holds a fall-back until the host is resumed', async (t) => {
  const { fleet, first } = await startSite(t);
  const { habits } = first.machine;
  const { drains } = habits;
  first.offered.set('linux', 'v2');
  habits.checks = () =>
    first.machine.running === 'v2' ? { isGreen: false, why: 'slow' } : { isGreen: true };
  await fleet.inState('web-1', 'verifying');
  habits.drains = async () => {
    habits.drains = drains;
    await fleet.operator.pause({ host: 'web-1' }, 'I look at it');
    return drains();
  };
  await fleet.pass(6 * minuteMs);
  assert.equal(first.machine.running, 'v2');
  await fleet.run(fleet.operator.resume({ host: 'web-1' }));
  await fleet.pass(3 * minuteMs);
  assert.equal(first.machine.running, 'v1');
});

for (const seed of seedsToRun([1])) {
  test(`bad updates are blocked at their first host, even with accidents (seed ${seed})`, async () => {
    assert.deepEqual((await updates(seed, new Random(seed))).violations, []);
  });
}
