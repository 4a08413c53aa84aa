import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Maintenance, Members } from '@lockstep/client';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';

const root = { name: 'root', password: 'secret' };
const noData = /this member has no data yet/;

function clientAt(cluster: TestCluster, name: string, options = {}) {
  const endpoints = [cluster.member(name).address];
  return cluster.client({ endpoints, learnEndpoints: false, ...options });
}

test('an added member is unavailable until it has its first snapshot', async (t) => {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const [client, wait] = [cluster.client(), (work) => cluster.advanceUntil(work)];
  await wait(client.put('color', 'blue'));
  await wait(new Members(client).add({ peerAddress: cluster.peerAddress('d') }));
  const added = cluster.join('d');
  await wait(() => added.revision > 0);
  cluster.partition('d');
  assert.equal(added.revision, 1, 'the snapshot has arrived too early');

  let ignoredLogins = 0;
  const reader = clientAt(cluster, 'd', { auth: root, onLoginIgnored: () => ignoredLogins++ });
  await assert.rejects(wait(reader.get('color', { serializable: true })), noData);
  assert.equal((await wait(new Maintenance(reader).status())).name, 'd');
  assert.equal(ignoredLogins, 0);

  cluster.heal();
  await wait(() => added.revision > 1);
  cluster.partition('d');
  await cluster.advance(5_000);
  assert.equal((await wait(reader.get('color', { serializable: true })))?.value, 'blue');
  assert.equal(ignoredLogins, 1);
});

test('an initial member that lost its disk does not answer as an empty store', async (t) => {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  await cluster.advanceUntil(cluster.client().put('color', 'blue'));
  cluster.partition('c');
  cluster.kill('c');
  const { disk } = cluster.member('c');
  for (const name of disk.list()) disk.remove(name);
  cluster.restart('c');
  const read = clientAt(cluster, 'c').get('color', { serializable: true });
  await assert.rejects(cluster.advanceUntil(read), noData);
});
