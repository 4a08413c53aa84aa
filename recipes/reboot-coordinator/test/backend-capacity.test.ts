import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { LinuxHost } from '../src/linux/host/linux-host.ts';
import { FakeRoot } from './support/fake-root.ts';
import { startFleet } from './support/fleet.ts';

/**
 * Two hosts that are the servers of one backend. The balancer hears of a drain after `hearMs`, and
 * its requests end after `drainMs`.
 */
async function startBackend(t, groups, { hearMs = 2_000, drainMs = 0 } = {}) {
  const fleet = await startFleet(t, { members: 1 });
  await fleet.group('web', { limit: { count: 2 }, balancers: ['http://10.0.0.1:8404/'] });
  await fleet.group('early', { limit: { count: 1 } });
  const machines = groups.map((group, at) => fleet.add(`host-${at}`, { group }));
  const serving = new Set(machines);
  const backend = { serving, fewest: serving.size, drains: [], isAway: false };
  for (const machine of machines) {
    const [drain, undrain] = [machine.drain.bind(machine), machine.undrain.bind(machine)];
    Object.assign(machine, {
      async backends() {
        if (backend.isAway) return { fault: 'the page is away' };
        const spares = [...serving].filter((one) => one !== machine).length;
        return [{ name: 'web', spares, isUsed: serving.has(machine) }];
      },
      async drain(_facts, signal, _onWait, canceled) {
        backend.drains.push(machine.id);
        await pause(fleet.cluster.clock, hearMs, signal);
        serving.delete(machine);
        backend.fewest = Math.min(backend.fewest, serving.size);
        await pause(fleet.cluster.clock, drainMs, canceled);
        return drain();
      },
      undrain() {
        serving.add(machine);
        return undrain();
      },
    });
  }
  await fleet.pass(60_000);
  return { fleet, machines, backend };
}

async function returnedSlots(fleet) {
  return (await fleet.history()).filter(({ kind }) => kind === 'given back');
}

for (const groups of [
  ['web', 'web'],
  ['web', 'early'],
])
  test(`the last two hosts of a backend, of ${groups.join(' and ')}, do not begin their drains together`, async (t) => {
    const { fleet, machines, backend } = await startBackend(t, groups);
    for (const machine of machines) machine.habits.installed = 'v2';
    await fleet.until(({ hosts }) => hosts.every(({ version }) => version === 'v2'), 1_800_000);
    assert.equal(backend.fewest, 1);
  });

test('a host gets no slot while the only other server is draining, and says so', async (t) => {
  const { fleet, machines, backend } = await startBackend(t, ['web', 'web'], { hearMs: 120_000 });
  machines[0].habits.installed = 'v2';
  await fleet.inState('host-0', 'draining');
  machines[1].habits.installed = 'v2';
  await fleet.pass(40_000);
  const { state, whyNot, request } = await fleet.host('host-1');
  const message = 'it must keep serving in backend web while host-0 may be down';
  assert.deepEqual(
    [state, whyNot, request.gaveBack, backend.drains],
    ['waiting', [{ kind: 'backend', message }], undefined, ['host-0']],
  );
  await fleet.until(({ hosts }) => hosts.every(({ version }) => version === 'v2'));
  assert.deepEqual(await returnedSlots(fleet), []);
});

test('the last server waits without a slot, even on request, and needs attention only after a while', async (t) => {
  const { fleet, machines, backend } = await startBackend(t, ['web', 'early']);
  backend.serving.delete(machines[1]);
  await fleet.run(fleet.operator.now('host-0'));
  const block = { kind: 'backend', message: 'no other server is in rotation in backend web' };
  await fleet.pass(60_000);
  assert.deepEqual((await fleet.host('host-0')).whyNot, [block]);
  await fleet.pass(300_000);
  assert.deepEqual((await fleet.host('host-0')).whyNot, [{ ...block, isLasting: true }]);
  backend.serving.add(machines[1]);
  await fleet.until(() => backend.drains.length > 0, 20_000);
  // The operator's request names no backends, so its first slot is returned.
  assert.equal((await returnedSlots(fleet)).length, 1);
});

test('a backend does not hold a host that is not serving in it', async (t) => {
  const { fleet, machines, backend } = await startBackend(t, ['web', 'early']);
  backend.serving.clear();
  machines[0].habits.installed = 'v2';
  await fleet.inState('host-0', 'done');
});

test('a host returns a slot that rests on a stale report once, and without a penalty', async (t) => {
  const { fleet, machines, backend } = await startBackend(t, ['web', 'early']);
  await fleet.run(fleet.operator.pause('fleet', 'a test'));
  machines[0].habits.installed = 'v2';
  await fleet.inState('host-0', 'waiting');
  backend.serving.delete(machines[1]);
  await fleet.run(fleet.operator.resume('fleet'));
  await fleet.pass(60_000);
  assert.deepEqual([(await returnedSlots(fleet)).length, backend.drains], [1, []]);
  assert.equal((await fleet.host('host-0')).request.gaveBack, undefined);
  backend.serving.add(machines[1]);
  await fleet.until(() => backend.drains.length > 0, 20_000);
});

test('a large backend rewrites a waiting host only when the number of other serving hosts changes by a quarter', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  await fleet.run(fleet.operator.pause('fleet', 'a test'));
  const web = { name: 'web', spares: 0, isUsed: true };
  const machine = Object.assign(fleet.add('a', { group: 'web' }), { backends: async () => [web] });
  machine.habits.installed = 'v2';
  const stored = [];
  for (const spares of [100, 90, 70, 1, Number.NaN]) {
    web.spares = spares;
    await fleet.pass(15_000);
    stored.push((await fleet.host('a')).request.backends.shared[0].spares);
  }
  assert.deepEqual(stored, [100, 100, 70, 1, 0]);
});

test('a drained host serves again immediately when the last other server fails', async (t) => {
  const { fleet, machines, backend } = await startBackend(t, ['web', 'early'], {
    drainMs: 300_000,
  });
  const [host, other] = machines;
  host.habits.installed = 'v2';
  await fleet.inState('host-0', 'draining');
  await fleet.pass(10_000);
  backend.serving.delete(other);
  await fleet.pass(5_000);
  assert.deepEqual([...backend.serving], [host]);
  await fleet.pass(900_000);
  assert.deepEqual([host.running, backend.drains], ['v1', ['host-0']]);
  assert.match(
    (await fleet.host('host-0')).request.gaveBack,
    /no other server is in rotation in backend web$/,
  );
  backend.serving.add(other);
  await fleet.until(({ hosts }) => hosts.some(({ version }) => version === 'v2'), 3_600_000);
});

for (const [when, drains] of [
  ['before', []],
  ['after', ['host-0']],
])
  test(`a host does not reboot if its balancer shows no backends ${when} the drain`, async (t) => {
    const { fleet, machines, backend } = await startBackend(t, ['web', 'web'], { drainMs: 60_000 });
    const [host] = machines;
    host.habits.installed = 'v2';
    if (when === 'after') await fleet.until(() => backend.drains.length > 0);
    backend.isAway = true;
    await fleet.pass(200_000);
    assert.deepEqual([host.running, backend.drains, backend.serving.size], ['v1', drains, 2]);
    assert.match(
      (await fleet.host('host-0')).request.gaveBack,
      /cannot determine .*: the page is away/,
    );
  });

test('a waiting host names an unreachable stats page once, and waits even on request', async (t) => {
  const { fleet, machines } = await startBackend(t, ['web', 'web']);
  const [host] = machines;
  await fleet.run(fleet.operator.pause('fleet', 'a test'));
  host.habits.installed = 'v2';
  await fleet.inState('host-0', 'waiting');
  const why = 'cannot read the page';
  host.habits.obstacle = { cause: 'no-balancer', why };
  Object.assign(host, { inRotation: async () => ({ isGreen: false, why }) });
  await fleet.pass(30_000);
  await fleet.run(fleet.operator.resume('fleet'));
  const kinds = async () =>
    (await fleet.host('host-0')).whyNot.flatMap(({ kind, message }) =>
      message === why ? kind : [],
    );
  assert.deepEqual(await kinds(), ['unhealthy']);
  await fleet.run(fleet.operator.now('host-0'));
  assert.deepEqual(await kinds(), ['later']);
});

test('the host of the only balancer installs updates, and reboots only on request', async (t) => {
  const fleet = await startFleet(t, { members: 1 });
  await fleet.group('web', { limit: { count: 1 } });
  await fleet.group('other', { limit: { count: 1 }, balancers: ['http://10.0.0.1:8404/'] });
  const machine = fleet.add('a', { group: 'web' });
  let packages = [];
  const install = async () => {
    [packages, machine.habits.installed] = [[], 'v2'];
    return { isDone: true };
  };
  Object.assign(machine, {
    abilities: async () => ({ knowsTarget: true, hasChecks: true, askedBy: 'nobody' }),
    whyOnlyBalancer: async (groups) =>
      groups.flat().length > 0 ? 'HAProxy runs on it' : undefined,
    installer: { pending: async () => ({ packages }), install, isRunning: async () => false },
  });
  await fleet.pass(120_000);
  assert.equal((await fleet.host('a')).patchIssue, undefined);
  packages = ['linux=v2'];
  await fleet.pass(900_000);
  assert.deepEqual([packages, machine.running], [[], 'v1']);
  assert.equal((await fleet.host('a')).patchIssue.why, 'HAProxy runs on it');
  await fleet.run(fleet.operator.now('a'));
  await fleet.until(({ hosts }) => hosts[0].version === 'v2');
});

for (const scope of ['group', 'fleet']) {
  test(`the only nginx waits until its ${scope} has a maintenance window`, async (t) => {
    const fleet = await startFleet(t, { members: 1 });
    await fleet.group('lb', { limit: { count: 1 } });
    const root = new FakeRoot(t);
    root.write('run/lockstep-nginx/only-balancer', '');
    const host = new LinuxHost({ root: root.path });
    const { signal } = t;
    const why = [
      await host.whyOnlyBalancer([], signal),
      await host.whyOnlyBalancer([], signal, true),
    ];
    const machine = Object.assign(fleet.add('a', { group: 'lb' }), {
      abilities: async () => ({ knowsTarget: true, hasChecks: true, askedBy: 'nobody' }),
      whyOnlyBalancer: async (_groups, _signal, anyTime) => why[Number(anyTime)],
    });
    machine.habits.installed = 'v2';
    await fleet.pass(900_000);
    assert.equal(machine.running, 'v1');
    assert.match((await fleet.host('a')).patchIssue.why, /only nginx/);
    const windows = ['daily 00:00-23:59'];
    if (scope === 'fleet') await fleet.run(fleet.operator.setFleet({ windows }));
    else await fleet.group('lb', { limit: { count: 1 }, windows });
    await fleet.until(({ hosts }) => hosts[0].version === 'v2');
  });
}

test('a long drain in another backend holds up no host', async (t) => {
  const fleet = await startFleet(t, { members: 1 });
  const machines = [];
  for (const name of ['chat', 'web']) {
    await fleet.group(name, { limit: { count: 1 }, balancers: [`http://${name}:8404/`] });
    const backends = async () => [{ name, spares: 1, isUsed: true }];
    machines.push(Object.assign(fleet.add(name, { group: name }), { backends }));
  }
  const [chat, web] = machines;
  const drain = () =>
    new Promise((done) => fleet.cluster.clock.after(400_000, () => done({ isDone: true })));
  Object.assign(chat, { drain }).habits.installed = 'v2';
  await fleet.inState('chat', 'draining');
  web.habits.installed = 'v2';
  await fleet.pass(200_000);
  assert.deepEqual([chat.running, web.running], ['v1', 'v2']);
});

test('a host that returned its slot over an unreachable stats page names that page once', async (t) => {
  const { fleet, machines } = await startBackend(t, ['web', 'web']);
  const [host] = machines;
  const page = 'cannot read http://10.0.0.1:8404/';
  Object.assign(host, { backends: async () => ({ fault: `${page}: socket hang up` }) });
  host.habits.installed = 'v2';
  const mentions = async () => {
    await fleet.pass(60_000);
    const { whyNot } = await fleet.host('host-0');
    assert.ok(whyNot.some(({ message }) => message.startsWith('on the last attempt')));
    return whyNot.flatMap(({ kind, message }) => (message.includes(page) ? kind : []));
  };
  assert.deepEqual(await mentions(), ['later']);
  host.habits.obstacle = { cause: 'no-balancer', why: `${page}: no response within 5 s` };
  Object.assign(host, { inRotation: async () => ({ isGreen: false, why: `${page}: HTTP 503` }) });
  assert.deepEqual(await mentions(), ['unhealthy']);
});
