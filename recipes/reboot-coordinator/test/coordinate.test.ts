import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type ClosedError, DeniedError, Maintenance } from '@lockstep/client';
import { Election } from '@lockstep/election';
import { historySentence } from '../src/description/format-history.ts';
import { coordinate } from '../src/index.ts';
import { startFleet, type TestFleet } from './support/fleet.ts';
import { waitingFleet } from './support/waiting-fleet.ts';

const hourMs = 3_600_000;

/**
 * Starts a candidate on a machine whose clock is wrong by this time.
 * @returns a function that sets the clock.
 */
function addCandidate(
  t: TestContext,
  { cluster }: TestFleet,
  identity: string,
  errorMs: number,
): (errorMs: number) => void {
  const { clock } = cluster.clientOptions();
  let error = errorMs;
  const client = cluster.client({
    clock: {
      now: () => clock.now(),
      wall: () => clock.wall() + error,
      random: () => clock.random(),
      after: (ms, run) => clock.after(ms, run),
    },
  });
  const over = new AbortController();
  const { signal } = over;
  const running = coordinate(client, { signal, identity, onTrouble: () => {} }).catch(
    // The cluster of a test is closed first.
    (error: unknown) => assert.equal((error as Partial<ClosedError>).code, 'closed'),
  );
  t.after(() => {
    over.abort();
    return running;
  });
  return (ms) => {
    error = ms;
  };
}

test('a coordinator with a wrong clock hands over to a candidate with a right one', async (t) => {
  const fleet = await waitingFleet(t);
  addCandidate(t, fleet, 'k1', 2 * hourMs);
  await fleet.pass(10_000);
  const { warnings, groups } = await fleet.status();
  assert.deepEqual(warnings, ["the clock on k1 is 7200 s ahead of the store's"]);
  assert.match(
    groups[0]?.waitReasons[0]?.message ?? '',
    /the clock on k1 is .*, and that host is the coordinator/,
  );
  addCandidate(t, fleet, 'k2', 0);
  await fleet.inState('web-1', 'done', 150_000);
  assert.deepEqual((await fleet.status()).warnings, warnings, 'k1 is still named');
});

test('a coordinator whose clock becomes wrong hands over, and status no longer names it when it is right', async (t) => {
  const fleet = await waitingFleet(t);
  await fleet.run(fleet.operator.pause('fleet', 'a test'));
  const setClock = addCandidate(t, fleet, 'k1', 0);
  addCandidate(t, fleet, 'k2', 0);
  await fleet.pass(10_000);
  setClock(-hourMs);
  await fleet.pass(150_000);
  await fleet.run(fleet.operator.resume('fleet'));
  await fleet.inState('web-1', 'done', 150_000);
  assert.deepEqual((await fleet.status()).warnings, [
    "the clock on k1 is 3600 s behind the store's",
  ]);
  setClock(0);
  await fleet.pass(70_000);
  assert.deepEqual((await fleet.status()).warnings, []);
});

test('if all clocks differ from that of the store, one candidate stays elected', async (t) => {
  const fleet = await waitingFleet(t);
  for (const name of ['k1', 'k2', 'k3']) addCandidate(t, fleet, name, hourMs);
  await fleet.pass(300_000);
  assert.equal((await fleet.status()).warnings?.length, 3);
  await fleet.group('web', { limit: { count: 1 }, windows: [] });
  await fleet.inState('web-1', 'done', 150_000);
});

test('of many agents only a few stand, and a server takes over from them', async (t) => {
  const fleet = await waitingFleet(t);
  const over = new AbortController();
  const { signal } = over;
  const client = fleet.cluster.client();
  const stand = (identity: string, priority = 0) =>
    coordinate(client, { signal, identity, priority });
  const running = Array.from({ length: 100 }, (_, at) => stand(`agent-${at}`));
  const election = new Election(fleet.client, 'reboot.coordinator');
  await fleet.pass(120_000);
  const { length } = await fleet.run(election.candidates());
  assert.ok(length >= 5 && length <= 7, `${length} candidates`);
  running.push(stand('server', 10));
  await fleet.pass(12_000);
  assert.equal((await fleet.run(election.leader()))?.identity, 'server');
  over.abort();
  await fleet.run(Promise.all(running));
});

test('a coordinator whose user is refused gives way, although its lease is renewed', async (t) => {
  const fleet = await startFleet(t);
  const { cluster } = fleet;
  const over = new AbortController();
  t.after(() => over.abort());
  const [refused, healthy] = [cluster.client(), cluster.client()];
  for (const [identity, client] of Object.entries({ refused, healthy })) {
    coordinate(client, { signal: over.signal, identity, onTrouble: () => {} }).catch(() => {});
    await fleet.pass(5_000);
  }
  const leader = async () =>
    (await fleet.run(new Election(healthy, 'reboot.coordinator').leader()))?.identity;
  assert.equal(await leader(), 'refused');
  // As behind a gateway to an etcd, which renews the leases of all users.
  refused.get = () => Promise.reject(new DeniedError('permission_denied', 'permission denied'));
  await fleet.pass(30_000);
  assert.equal(await leader(), 'healthy');
});

test('a fleet whose records come from another store is paused until an operator resumes it', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [machine] = fleet.addGroup('web', 2);
  await fleet.pass(10_000);
  fleet.killCoordinator(0);
  const client = fleet.cluster.client();
  const mark = JSON.parse((await fleet.run(client.get('reboot/store')))?.value ?? '');
  await fleet.run(client.put('reboot/store', JSON.stringify({ ...mark, clusterId: '1' })));
  Object.assign(machine?.habits ?? {}, { installed: 'v2' });
  await fleet.pass(70_000);
  fleet.addCoordinator();
  await fleet.pass(120_000);
  const rows = (await fleet.history()).filter(
    ({ kind }) => kind === 'granted' || kind === 'stands still',
  );
  assert.deepEqual(
    rows.map(historySentence).map((text) => text.slice(0, 52)),
    ['the fleet needs attention: the store was restored or'],
  );
  await fleet.run(fleet.operator.resume('fleet'));
  fleet.killCoordinator(1);
  fleet.addCoordinator();
  await fleet.inState('web-1', 'done');
});

test('the status of a fleet says that the store is full', async (t) => {
  const fleet = await startFleet(t);
  const maintenance = new Maintenance(fleet.cluster.client());
  const { header } = await fleet.run(maintenance.alarms());
  await fleet.run(maintenance.arm(header.memberId, 'nospace'));
  assert.match((await fleet.status()).warnings.join(), /the store is full/);
});
