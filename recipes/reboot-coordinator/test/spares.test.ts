import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startFleet } from './support/fleet.ts';

for (const groups of [
  ['web', 'web'],
  ['web', 'early'],
])
  test(`the last two hosts of a backend, of ${groups.join(' and ')}, do not begin their drains together`, async (t) => {
    const fleet = await startFleet(t, { members: 1 });
    await fleet.group('web', { limit: { count: 2 }, balancers: ['http://10.0.0.1:8404/'] });
    await fleet.group('early', { limit: { count: 1 } });
    const machines = groups.map((group, at) => fleet.add(`host-${at}`, { group }));
    const serving = new Set(machines);
    let fewest = serving.size;
    for (const machine of machines) {
      const [drain, undrain] = [machine.drain.bind(machine), machine.undrain.bind(machine)];
      const spares = async () => [...serving].filter((one) => one !== machine).length;
      Object.assign(machine, {
        backends: async () => [{ name: 'web', spares: await spares() }],
        async drain() {
          if ((await spares()) === 0) return { isDone: false, why: 'it is the last one' };
          // The balancer hears of a drain a little later.
          await new Promise((resolve) => fleet.cluster.clock.after(2_000, resolve));
          serving.delete(machine);
          fewest = Math.min(fewest, serving.size);
          return drain();
        },
        undrain() {
          serving.add(machine);
          return undrain();
        },
      });
    }
    await fleet.pass(60_000);
    for (const machine of machines) machine.habits.installed = 'v2';
    await fleet.until(({ hosts }) => hosts.every(({ version }) => version === 'v2'), 1_800_000);
    assert.equal(fewest, 1);
    assert.equal(
      machines
        .flatMap(({ said }) => said)
        .filter((line) => /waiting for the drain of host-\d,/.test(line)).length,
      1,
    );
  });

test('the host of the only balancer installs updates, and reboots only on an order', async (t) => {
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
  assert.equal((await fleet.host('a')).unknownNeed, undefined);
  packages = ['linux=v2'];
  await fleet.pass(900_000);
  assert.deepEqual([packages, machine.running], [[], 'v1']);
  assert.equal((await fleet.host('a')).unknownNeed.why, 'HAProxy runs on it');
  await fleet.run(fleet.operator.now('a'));
  await fleet.until(({ hosts }) => hosts[0].version === 'v2');
});

test('a long drain in another backend holds up no host', async (t) => {
  const fleet = await startFleet(t, { members: 1 });
  const machines = [];
  for (const name of ['chat', 'web']) {
    await fleet.group(name, { limit: { count: 1 }, balancers: [`http://${name}:8404/`] });
    const backends = async () => [{ name, spares: 1 }];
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
