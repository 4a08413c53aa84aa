/** Canary periods that an opening or the end of a window shortens, with the default timers. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { GroupPolicy } from '@lockstep/reboot-coordinator';
import { initialPolicy } from '../../../test/support/reboot-setup.ts';
import { day, hour, minute, type Scene, startScene } from './support/scoreboard/scene.ts';
import type { Defect, Server } from './support/updates/server.ts';

/** What `groups set` stores for a new group, in 2.0 as well. */
const declared = (name: string) => ({ ...initialPolicy(name), isDefaultCanary: true });
const sunday = { windows: ['Sun 02:00-03:00'] };
/** The simulation starts on a Tuesday. */
const sundayOpensAt = 5 * day + 2 * hour;

async function start(t: TestContext, policy: Partial<GroupPolicy>, size = 4, installs = true) {
  const scene = await startScene(t, 3);
  return { scene, web: await scene.serverGroup('web', size, policy, { installs }) };
}

function countWith(servers: readonly Server[], update: string): number {
  return servers.filter(({ updates }) => updates.includes(update)).length;
}

/** Returns how many minutes pass until `count` servers run an update; infinity after `most`. */
async function minutesUntil(scene: Scene, count: number, update: string, most: number) {
  for (let minutes = 0; minutes <= most; minutes++) {
    if (countWith(scene.site.servers, update) >= count) return minutes;
    await scene.pass(minute);
  }
  return Infinity;
}

function open(scene: Scene, options: { forMs?: number; canaryForMs?: number } = {}) {
  return scene.act((operator) => operator.openGroup('web', 'CVE', { forMs: 4 * hour, ...options }));
}

function assertQuiet(scene: Scene): void {
  assert.deepEqual([scene.heard, scene.site.violations], [[], []]);
}

// A shorter period keeps these tests fast, and follows the same rules.
const typed = { canary: 'web', canaryForMs: 15 * minute };

for (const [what, installs, routine, fix] of [
  ['packages', true, 'tzdata', 'openssl'],
  ['a library that a timer installed', false, 'libc', 'libc'],
] as const) {
  test(`an urgent fix joins the test of a routine update: ${what}`, async (t) => {
    const { scene } = await start(t, typed, 3, installs);
    scene.site.release(routine, '1');
    await scene.pass(5 * minute);
    scene.site.release(fix, '2');
    await open(scene);
    assert.ok((await minutesUntil(scene, 1, `${fix}=2`, 3)) <= 3);
    assert.equal(await minutesUntil(scene, 2, `${fix}=2`, 14), Infinity);
    assert.ok((await minutesUntil(scene, 3, `${fix}=2`, 8)) <= 8);
    assertQuiet(scene);
  });
}

test('without an opening, the canary finishes its test first', async (t) => {
  const { scene } = await start(t, typed, 2);
  scene.site.release('tzdata', '1');
  await scene.pass(5 * minute);
  scene.site.release('openssl', '2');
  assert.equal(await minutesUntil(scene, 1, 'openssl=2', 8), Infinity);
});

test('an urgent fix joins a routine batch that the opening itself started', async (t) => {
  const { scene } = await start(t, { ...typed, ...sunday }, 2);
  scene.site.release('tzdata', '1');
  await open(scene);
  await scene.pass(4 * minute);
  scene.site.release('openssl', '2');
  assert.ok((await minutesUntil(scene, 1, 'openssl=2', 3)) <= 3);
});

test('updates that keep arriving during an opening do not keep restarting the test', async (t) => {
  const { scene, web } = await start(t, { ...typed, canaryForMs: 8 * minute }, 2);
  await open(scene);
  scene.site.release('openssl', '2');
  for (let round = 0; round < 7 && countWith(web, 'openssl=2') < 2; round++) {
    await scene.pass(6 * minute);
    scene.site.release(`lib${round}`, '1');
  }
  assert.equal(countWith(web, 'openssl=2'), 2);
});

test('an opening shortens the period, even if the canary lacks the package, and only while it lasts', async (t) => {
  const { scene, web } = await start(t, { canary: 'web', canaryForMs: day });
  scene.site.release('tzdata', '1');
  await scene.pass(8 * minute);
  for (const server of web.filter(({ packages }) => packages.length === 0))
    server.offer('openssl', '2');
  await open(scene, { forMs: 20 * minute, canaryForMs: 5 * minute });
  assert.ok((await minutesUntil(scene, 1, 'openssl=2', 3)) <= 3);
  assert.equal(await minutesUntil(scene, 2, 'openssl=2', 3), Infinity);
  assert.ok((await minutesUntil(scene, 3, 'openssl=2', 8)) <= 8);
  await scene.pass(2 * minute);
  await scene.skipTo(2 * day);
  scene.site.release('curl', '2');
  assert.equal(await minutesUntil(scene, 2, 'curl=2', 12), Infinity);
  assertQuiet(scene);
});

test('a broken urgent fix stops at one host', async (t) => {
  const { scene, web } = await start(t, initialPolicy('web'), 3);
  scene.site.release('tzdata', '1');
  await scene.pass(5 * minute);
  scene.site.release('openssl', '2', 'breaks the service');
  await open(scene, { canaryForMs: 2 * minute });
  await scene.pass(16 * minute);
  assert.equal(countWith(web, 'openssl=2'), 1);
  assert.equal((await scene.fleet.status()).blockedVersions.length, 1);
});

test('a default opening tests for 15 minutes, and then updates the whole group', async (t) => {
  const { scene } = await start(t, { ...initialPolicy('web'), ...sunday });
  scene.site.release('openssl', '2');
  await open(scene, { forMs: undefined });
  assert.equal(await minutesUntil(scene, 2, 'openssl=2', 13), Infinity);
  assert.ok((await minutesUntil(scene, 4, 'openssl=2', 8)) <= 8);
  assertQuiet(scene);
});

test('a two-hour window updates a group whose batches differ', async (t) => {
  const { scene } = await start(t, { ...declared('web'), windows: ['Sun 02:00-04:00'] }, 6);
  scene.site.hasOwnUpdates = true;
  scene.site.release('openssl', '2');
  await scene.skipTo(sundayOpensAt, 4 * minute);
  await scene.skipTo(sundayOpensAt + 70 * minute, 4 * minute);
  assert.equal(countWith(scene.site.servers, 'openssl=2'), 2);
  assert.ok((await minutesUntil(scene, 6, 'openssl=2', 12)) <= 12);
  assertQuiet(scene);
});

for (const [defect, windows] of [
  ['breaks the service', ['Sun 02:00-02:30']],
  ['leaks memory', sunday.windows],
] satisfies [Defect, string[]][]) {
  test(`an update that ${defect} stops at one host, with a limit of 3 and the window ${windows}`, async (t) => {
    const { scene, web } = await start(t, { ...declared('web'), windows, limit: { count: 3 } });
    scene.site.limit = 3;
    scene.site.release('openssl', '2', defect);
    await scene.skipTo(sundayOpensAt, 20 * minute);
    assert.equal(countWith(web, 'openssl=2'), 1);
  });
}

for (const defect of ['breaks the service', 'hangs'] satisfies Defect[]) {
  test(`a kernel that ${defect} spares the only database host in a shared one-hour window`, async (t) => {
    const scene = await startScene(t, 3);
    const setup = { installs: false };
    const [db] = await scene.serverGroup('db', 1, { ...declared('db'), ...sunday }, setup);
    await scene.serverGroup('web', 2, { ...initialPolicy('web'), ...sunday }, setup);
    scene.site.release('linux', 'v2', defect);
    await scene.pass(2 * minute);
    await scene.skipTo(sundayOpensAt, 20 * minute);
    assert.deepEqual([scene.site.acts.length, db.machine.boots], [1, 1]);
  });
}

for (const [what, windows, arrivesMs] of [
  ['arrives late in a window', ['Sun 02:00-06:00'], 200 * minute],
  ['waits for a 45-minute window', ['Sun 02:00-02:45'], -2 * minute],
] as const) {
  test(`an update that ${what} is still tested`, async (t) => {
    const { scene, web } = await start(t, { ...declared('web'), windows }, 3);
    await scene.skipTo(sundayOpensAt + arrivesMs - 2 * minute);
    scene.site.release('openssl', '2');
    await scene.pass(14 * minute);
    assert.equal(countWith(web, 'openssl=2'), 1);
    assert.ok((await minutesUntil(scene, 3, 'openssl=2', 10)) <= 10);
    assertQuiet(scene);
  });
}
