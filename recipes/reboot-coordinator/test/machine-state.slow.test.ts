/**
 * What an agent does with its knowledge of the machine: installations, kernels, services and
 * clones.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Obstacle } from '@lockstep/reboot-coordinator';
import {
  hostLines,
  patchLines,
  patchReport,
} from '@lockstep/reboot-coordinator/internal/description';
import { startFleet, type TestFleet } from './support/fleet.ts';
import { writeHost } from './support/written-fleet.ts';

const minuteMs = 60_000;
const installing: Obstacle = { cause: 'installing', why: 'dpkg is at work' };
const halfInstalled: Obstacle = { cause: 'half-installed', why: 'dpkg was interrupted' };

async function twoHosts(t: TestContext, policy = {}) {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, ...policy });
  const [a, b] = fleet.addGroup('web', 2);
  assert.ok(a !== undefined && b !== undefined);
  await fleet.pass(15_000);
  return { fleet, a, b };
}

async function rowsOf(fleet: TestFleet, id: string): Promise<string[]> {
  return (await fleet.history()).filter(({ host }) => host === id).map(({ kind }) => kind);
}

async function statusText(fleet: TestFleet, id: string): Promise<string> {
  return hostLines(await fleet.host(id), (await fleet.status()).at).join('\n');
}

async function patchedText(fleet: TestFleet): Promise<string> {
  return patchLines(patchReport(await fleet.status()), 10).join('\n');
}

test('during an installation a host requests no slot, even for a manual reboot, and no alert is sent for an hour', async (t) => {
  const { fleet, a } = await twoHosts(t);
  Object.assign(a.habits, { installed: 'v2', obstacle: installing });
  await fleet.pass(15_000);
  await fleet.run(fleet.operator.now(a.id, ''));
  await fleet.pass(50 * minuteMs);
  assert.deepEqual(await rowsOf(fleet, a.id), ['ordered']);
  assert.match(
    await patchedText(fleet),
    /^not patched\n.*are waiting to reboot.*\n.*web-1 for 50 min: dpkg is at work/,
  );
  await fleet.pass(12 * minuteMs);
  assert.deepEqual((await rowsOf(fleet, a.id)).sort(), ['cannot tell', 'ordered']);
  a.habits.obstacle = undefined;
  await fleet.inState(a.id, 'done');
  assert.equal(a.running, 'v2');
});

test('a waiting host keeps its request during an installation, and lets the next host go', async (t) => {
  const { fleet, a, b } = await twoHosts(t);
  await fleet.run(fleet.operator.pause({ group: 'web' }, ''));
  a.habits.installed = 'v2';
  const { request } = await fleet.inState(a.id, 'waiting');
  b.habits.installed = 'v2';
  a.habits.obstacle = installing;
  await fleet.pass(15_000);
  await fleet.run(fleet.operator.resume({ group: 'web' }, ''));
  await fleet.inState(b.id, 'done');
  assert.deepEqual(await rowsOf(fleet, a.id), []);
  assert.equal((await fleet.host(a.id)).request?.at, request?.at);
  assert.match(await statusText(fleet, a.id), /why it is not rebooting:\n {2}dpkg is at work/);
});

test('an installation that begins just before the grant delays the drain, without a failure', async (t) => {
  const { fleet, a } = await twoHosts(t);
  await fleet.run(fleet.operator.pause({ group: 'web' }, ''));
  a.habits.installed = 'v2';
  await fleet.inState(a.id, 'waiting');
  a.habits.obstacle = installing;
  await fleet.run(fleet.operator.resume({ group: 'web' }, ''));
  await fleet.pass(minuteMs);
  assert.match(await statusText(fleet, a.id), /: granted for[\s\S]*dpkg is at work/);
  a.habits.obstacle = undefined;
  await fleet.inState(a.id, 'done');
  assert.ok(!(await rowsOf(fleet, a.id)).includes('given back'));
});

for (const look of [1, 2]) {
  test(`an installation that begins at look ${look} after the drain calls the reboot off`, async (t) => {
    const { fleet, a } = await twoHosts(t);
    let looks = Number.NEGATIVE_INFINITY;
    a.habits.drains = () => {
      looks = 0;
      return { isDone: true };
    };
    a.obstacle = async () => (++looks >= look ? installing : undefined);
    a.habits.installed = 'v2';
    await fleet.pass(10 * minuteMs);
    assert.equal(a.boots, 1);
    assert.equal((await fleet.host(a.id)).request?.gaveBack, installing.why);
    assert.equal((await a.machine()).isDrained, false);
  });
}

test('a host with half-installed packages is reported immediately, and reboots only if requested individually', async (t) => {
  const { fleet, a } = await twoHosts(t);
  Object.assign(a.habits, { installed: 'v2', obstacle: halfInstalled });
  await fleet.run(fleet.operator.nowInGroup('web', ''));
  await fleet.pass(5 * minuteMs);
  assert.equal(a.boots, 1);
  assert.ok((await rowsOf(fleet, a.id)).includes('cannot tell'));
  await fleet.run(fleet.operator.now(a.id, ''));
  await fleet.inState(a.id, 'done');
  await fleet.pass(15_000);
  assert.match(await patchedText(fleet), /web-1 for .*: dpkg was interrupted/);
});

test('a host that is set to boot its old version is done, and at no revision patched', async (t) => {
  const { fleet, a } = await twoHosts(t);
  a.need({ needed: 'yes', reason: 'v2 is installed', target: 'v1' });
  a.habits.goesDown = () =>
    a.need({ needed: 'no', outdated: 'it runs v1, although v2 is installed' });
  await fleet.inState(a.id, 'rebooting');
  const records: { request?: unknown; unknownNeed?: unknown }[] = [];
  const watch = fleet.client.watch({ key: `reboot/hosts/${a.id}` });
  const watching = (async () => {
    for await (const { kv } of watch) records.push(JSON.parse(kv.value));
  })();
  await fleet.pass(5 * minuteMs);
  watch.close();
  await watching;
  assert.ok(records.length >= 3);
  assert.deepEqual(
    records.filter(({ request, unknownNeed }) => (request ?? unknownNeed) === undefined),
    [],
  );
  assert.deepEqual([(await fleet.host(a.id)).state, a.boots], ['done', 2]);
  assert.match(await patchedText(fleet), /^not patched\n.*not being applied:\n.*although v2/);
  assert.match(await statusText(fleet, a.id), /not patched: it runs v1, although v2/);
});

test('reboots that bring no new version end in quarantine, also if the host knows its next version', async (t) => {
  const { fleet, a } = await twoHosts(t);
  for (let round = 0; round < 5; round++) {
    a.need({ needed: 'yes', reason: `libc, round ${round}`, target: 'v1' });
    a.habits.goesDown = () => a.need({ needed: 'no' });
    await fleet.pass(2 * minuteMs);
  }
  assert.deepEqual([a.boots, (await fleet.host(a.id)).isQuarantined], [4, true]);
});

test('a service that is dead after the reboot halts the rollout at the first host', async (t) => {
  const { fleet, a, b } = await twoHosts(t);
  for (const { habits } of [a, b]) {
    habits.services = ['cron', 'web'];
    habits.installed = 'v2';
    habits.goesDown = () => Object.assign(habits, { services: ['cron'] });
  }
  await fleet.pass(20 * minuteMs);
  assert.equal(a.boots + b.boots, 3);
  const first = a.boots === 2 ? a : b;
  assert.match(await statusText(fleet, first.id), /: failed for[\s\S]*failed: dead: web/);
  first.habits.services = ['cron', 'web'];
  await fleet.inState(first.id, 'done');
});

test('the services are noted before the drain stops them, also if the agent repeats the drain', async (t) => {
  const { fleet, a } = await twoHosts(t);
  a.habits.services = ['web'];
  a.habits.drains = () => {
    if (a.habits.services.length > 0) {
      a.killAgent();
      fleet.cluster.clock.after(1_000, () => a.startAgent());
    }
    a.habits.services = [];
    return { isDone: true };
  };
  a.habits.installed = 'v2';
  const { failure } = await fleet.inState(a.id, 'failed', 20 * minuteMs);
  assert.equal(failure?.reason, 'dead: web');
});

test('a host that cannot list its services does not reboot', async (t) => {
  const { fleet, a } = await twoHosts(t);
  a.services = async () => ({ fault: 'no bus' });
  a.habits.installed = 'v2';
  await fleet.pass(2 * minuteMs);
  assert.equal(a.boots, 1);
  assert.match(
    await statusText(fleet, a.id),
    /cannot determine which services are running: no bus/,
  );
});

test('status says "no checks" until the group has one, and the agent never says "green"', async (t) => {
  const { fleet, a } = await twoHosts(t);
  Object.assign(a, { abilities: async () => ({ hasChecks: false, knowsTarget: false }) });
  a.killAgent();
  a.said.length = 0;
  a.startAgent();
  a.habits.installed = 'v2';
  await fleet.inState(a.id, 'done');
  assert.match(await statusText(fleet, a.id), /no checks/);
  assert.doesNotMatch(a.said.join('\n'), /passing/);
  await fleet.group('web', { checks: ['tcp:127.0.0.1:80'] });
  assert.doesNotMatch(await statusText(fleet, a.id), /no checks/);
});

test('status names what a drain waits for, and the time that is left', async (t) => {
  const { fleet, a } = await twoHosts(t);
  a.drain = async (_facts, _signal, onWait) => {
    await onWait({ what: 'alice', ms: 5 * minuteMs });
    return new Promise(() => {});
  };
  a.habits.installed = 'v2';
  await fleet.inState(a.id, 'draining');
  await fleet.pass(2 * minuteMs);
  assert.match(await statusText(fleet, a.id), /it is waiting for alice \(up to [23] ?m.* more\)/);
});

test('status names the failing check of an overdue host that has come back, and a later reason', async (t) => {
  const { fleet, a } = await twoHosts(t, { overdueAfterMs: minuteMs });
  Object.assign(a.habits, { installed: 'v2', downMs: 2 * minuteMs });
  a.habits.goesDown = () => a.failChecks('port 80 is closed');
  await fleet.pass(4 * minuteMs);
  assert.match(
    await statusText(fleet, a.id),
    /overdue[\s\S]*a check is failing: port 80 is closed/,
  );
  a.failChecks('status 500');
  await fleet.pass(15_000);
  assert.match(await statusText(fleet, a.id), /a check is failing: status 500/);
});

test('status and patched name a clone for as long as it lives, also after a restart of the true agent', async (t) => {
  const { fleet, a } = await twoHosts(t);
  const clone = fleet.twin(a.id, { group: 'web', name: 'copy' });
  for (let minute = 0; minute < 20; minute++) {
    await fleet.pass(minuteMs);
    clone.superviseAgent();
  }
  await fleet.pass(minuteMs);
  a.killAgent();
  a.startAgent();
  await fleet.pass(15_000);
  assert.match(await statusText(fleet, a.id), /machine copy .* has the same ID.*dbus\/machine-id/);
  assert.match(await patchedText(fleet), /^not known to be patched[\s\S]*machine copy/);
  const rows = (await fleet.history()).filter(({ kind }) => kind === 'id in use twice');
  assert.deepEqual(
    rows.map(({ reason }) => reason?.split(',')[0]),
    ['machine copy has the same ID as web-1'],
  );
  clone.remove();
  await fleet.pass(15 * minuteMs);
  assert.match(await patchedText(fleet), /^patched/);
  assert.doesNotMatch(await statusText(fleet, a.id), /copy/);
});

test('a FleetLock host that has asked for nothing in two months is not known to be patched', async (t) => {
  const { fleet } = await twoHosts(t);
  await fleet.run(writeHost(fleet.client, { id: 'core', group: 'web', via: 'fleetlock' }));
  const status = await fleet.status();
  const { since } = await fleet.host('core');
  const after = (days: number) => patchReport({ ...status, at: since + days * 24 * 60 * minuteMs });
  assert.equal(after(30).isPatched, true);
  assert.deepEqual(
    after(61).unknown.map(({ id }) => id),
    ['core'],
  );
});

for (const [runs, state] of [
  ['v1', 'failed'],
  ['v3', 'done'],
] as const) {
  test(`a host that goes down for v2 and has ${runs} as its running and next version is ${state}`, async (t) => {
    const { fleet, a } = await twoHosts(t);
    Object.assign(a, { nextVersion: async () => ({ target: a.habits.installed }) });
    a.habits.installed = 'v2';
    a.habits.goesDown = () => Object.assign(a.habits, { installed: runs });
    assert.equal((await fleet.inState(a.id, state)).version, runs);
  });
}

test('a pause or an operator request without a reason is readable', async (t) => {
  const { fleet, a } = await twoHosts(t);
  await fleet.run(fleet.operator.pause({ version: 'v9' }));
  await fleet.run(fleet.operator.now(a.id));
  await fleet.inState(a.id, 'done');
  await fleet.run(fleet.operator.nowInGroup('web'));
  await fleet.pass(5 * minuteMs);
  assert.equal(a.boots, 3);
});
