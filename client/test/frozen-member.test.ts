/** A client leaves a frozen member before its call fails, and stays at one that is only slow. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Client, type ClientOptions, Session } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import { NodeProcess } from '../../test/support/contests/node-process.ts';

async function start(t: TestContext, role = 'follower', options: ClientOptions = {}) {
  const cluster = await createTestCluster({ members: 3, networkDelayMs: 1 });
  t.after(() => cluster.close());
  const own = cluster.members.find(({ isLeader }) => isLeader === (role === 'leader'));
  assert(own);
  const others = cluster.members.filter((member) => member !== own);
  const { clock, dial } = cluster.clientOptions();
  const dials = t.mock.fn(dial);
  const endpoints = [own, ...others].map(({ address }) => address);
  const client = new Client({ clock, dial: dials, endpoints, ...options });
  await cluster.advanceUntil(client.put('warm', ''));
  await cluster.advance(2_000);
  dials.mock.resetCalls();
  return { cluster, client, own, others, dials: dials.mock };
}

for (const role of ['follower', 'leader']) {
  test(`calls, watches and renewals leave a frozen ${role} within two seconds`, async (t) => {
    const { cluster, client, own } = await start(t, role);
    const session = await cluster.advanceUntil(Session.open(client, { ttl: 5 }));
    const watch = client.watch({ key: 'a' });
    await cluster.advanceUntil(watch.ready());
    own.pause();
    const frozenAt = cluster.now;
    const event = watch[Symbol.asyncIterator]().next();
    await cluster.advanceUntil(Promise.all([client.get('a'), client.put('a', '1'), event]));
    assert(cluster.now - frozenAt < 2_000, `${cluster.now - frozenAt} ms`);
    await cluster.advance(10_000);
    assert.equal(session.lost.aborted, false);

    // The member now finds the put in its socket.
    own.resume();
    await cluster.advance(5_000);
    assert.equal((await cluster.advanceUntil(client.get('a')))?.version, 1);
  });
}

test('a client passes over another endpoint that does not answer', async (t) => {
  const { cluster, client, own, others } = await start(t);
  cluster.cutClients(others[0].name);
  own.pause();
  const frozenAt = cluster.now;
  await cluster.advanceUntil(client.put('a', '1'));
  assert(cluster.now - frozenAt < 2_000, `${cluster.now - frozenAt} ms`);
  assert.equal(client.endpoint, others[1].address);
});

test('a new client passes over a frozen first endpoint within a second', async (t) => {
  const { cluster, own, others } = await start(t);
  own.pause();
  const frozenAt = cluster.now;
  const client = cluster.client({ endpoints: [own.address, others[0].address] });
  await cluster.advanceUntil(client.put('a', '1'));
  assert(cluster.now - frozenAt < 1_000, `${cluster.now - frozenAt} ms`);
});

test('a client returns to its balancer if it cannot reach the members themselves', async (t) => {
  const { cluster } = await start(t);
  const { dial } = cluster.clientOptions();
  let behind = 0;
  const dropped = { send() {}, close() {}, ping() {} };
  const client = cluster.client({
    endpoints: 'balancer:1',
    dial: (url, handler) =>
      url.includes('balancer:1')
        ? dial(url.replace('balancer:1', cluster.endpoints[behind % 3]), handler)
        : dropped,
  });
  await cluster.advanceUntil(client.put('a', ''));
  for (const member of cluster.members) {
    await cluster.advance(3_000);
    behind++;
    member.kill();
    await cluster.advanceUntil(client.put('a', ''));
    await member.restart();
  }
  assert.equal((await cluster.advanceUntil(client.get('a')))?.version, 4);
});

test('a client that no member greets tries the others beside it only once', async (t) => {
  const { cluster } = await start(t);
  const dial = t.mock.fn(() => ({ send() {}, close() {}, ping() {} }));
  const client = cluster.client({ dial });
  await assert.rejects(cluster.advanceUntil(client.get('a')));
  assert.equal(dial.mock.callCount(), 5, 'three attempts and two trials');
});

test('a client opens no connection while its member answers pings', async (t) => {
  const { cluster, client, own, others, dials } = await start(t, 'follower', {
    connection: { leaderlessBeatsMax: 100 },
  });
  cluster.partition(
    own.name,
    others.map(({ name }) => name),
  );
  await assert.rejects(cluster.advanceUntil(client.put('a', '1')), /no response/);
  assert.equal(dials.callCount(), 0);
});

test('a client that reaches no other member waits for its own', async (t) => {
  const { cluster, client, own, others, dials } = await start(t);
  for (const { name } of others) cluster.cutClients(name);
  own.pause();
  const put = client.put('a', '1');
  await cluster.advance(2_500);
  own.resume();
  await cluster.advanceUntil(put);
  assert.deepEqual([client.endpoint, dials.callCount()], [own.address, cluster.members.length]);
});

test('a write that cannot be repeated waits for a member that stalls', async (t) => {
  const { cluster, client, own, dials } = await start(t, 'follower', { exactlyOnce: false });
  own.pause();
  const put = client.put('a', '1');
  await cluster.advance(2_500);
  own.resume();
  await cluster.advanceUntil(put);
  assert.equal(dials.callCount(), 0);
});

test('a client moves only once among members that all stall again and again', async (t) => {
  const { cluster, client, dials } = await start(t);
  for (let left = 8; left > 0; left--) {
    const member = cluster.members.find(({ address }) => address === client.endpoint);
    member?.pause();
    const put = client.put('a', '1');
    await cluster.advance(2_000);
    member?.resume();
    await cluster.advanceUntil(put);
    await cluster.advance(500);
  }
  assert.equal(dials.callCount(), 1, 'the probe becomes the connection');
});

test('a client whose own process was blocked stays at its member', async (t) => {
  const { cluster } = await start(t);
  const process = new NodeProcess(cluster);
  const { client } = process;
  await cluster.advanceUntil(client.put('a', ''));
  const { endpoint } = client;
  for (let left = 8; left > 0; left--) {
    const put = client.put('a', '1');
    process.suspend('process');
    await cluster.advance(3_000);
    process.resume();
    await cluster.advanceUntil(put);
    assert.equal(client.endpoint, endpoint);
  }
});
