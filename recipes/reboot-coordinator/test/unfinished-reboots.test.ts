/**
 * A reboot that goes wrong before or during the boot keeps the slot, the host's request and the
 * operator's.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startFleet } from './support/fleet.ts';

const refused = { isDone: false, why: 'the balancer is away' } as const;

async function startHost(t: TestContext) {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const host = fleet.add('web-1', { group: 'web' });
  await fleet.pass(10_000);
  return { fleet, host, habits: host.habits };
}

test('a host whose drain and undrain have failed reboots later, and is not done before', async (t) => {
  const { fleet, host, habits } = await startHost(t);
  const { drains, undrains } = habits;
  Object.assign(habits, { drains: () => refused, undrains: () => refused });
  await fleet.run(fleet.operator.nowInGroup('web'));
  await fleet.inState('web-1', 'failed');
  Object.assign(habits, { drains, undrains });
  await fleet.inState('web-1', 'done');
  assert.equal(host.boots, 2);
});

test('a host keeps its slot if a service does not restart after a canceled reboot', async (t) => {
  const { fleet, host, habits } = await startHost(t);
  Object.assign(habits, { installed: 'v2', services: ['web.service'] });
  habits.drains = async () => {
    habits.services = [];
    await fleet.operator.pause({ group: 'web' });
    return { isDone: true };
  };
  const { slot, failure } = await fleet.inState('web-1', 'failed');
  assert.match(`${slot?.id} ${failure?.reason}`, /^1 .*dead: web.service$/);
  habits.services = ['web.service'];
  await fleet.inState('web-1', 'waiting');
  assert.equal(host.boots, 1);
});

test('a host keeps its slot if it goes down although its reboot command has failed', async (t) => {
  const { fleet, host, habits } = await startHost(t);
  Object.assign(habits, { installed: 'v2', reboots: { refused: 'exit code 1' } });
  await fleet.inState('web-1', 'rebooting');
  await fleet.pass(5_000);
  host.crash();
  await fleet.inState('web-1', 'done');
  const kinds = (await fleet.history()).map(({ kind }) => kind);
  assert.deepEqual(kinds.slice(1), ['granted', 'draining', 'rebooting', 'verifying', 'done']);
});

test('a host that is back undrains while the store is away', async (t) => {
  const { fleet, habits } = await startHost(t);
  let undrains = 0;
  habits.undrains = () => ({ isDone: ++undrains > 0, why: '' });
  habits.installed = 'v2';
  await fleet.inState('web-1', 'rebooting');
  fleet.cluster.cutClients('all', 'refused');
  await fleet.pass(120_000);
  assert.equal(undrains, 1);
  fleet.cluster.restoreClients();
  await fleet.inState('web-1', 'done');
});

test('an operator request made after the boot, but before the agent reports back, is carried out', async (t) => {
  const { fleet, host, habits } = await startHost(t);
  habits.installed = 'v2';
  await fleet.inState('web-1', 'rebooting');
  await fleet.pass(10_000);
  host.boot();
  host.killAgent();
  await fleet.pass(5_000);
  await fleet.run(fleet.operator.now('web-1'));
  host.startAgent();
  await fleet.pass(300_000);
  assert.equal(host.boots, 3);
});

test('a source whose reason starts like that of an operator request reboots its host', async (t) => {
  const { fleet, host } = await startHost(t);
  host.need({ needed: 'yes', reason: 'ordered by patch management' });
  await fleet.inState('web-1', 'verifying');
  assert.equal(host.boots, 2);
});
