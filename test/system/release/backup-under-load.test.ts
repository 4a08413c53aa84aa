import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client, CompactedError, Maintenance } from '@lockstep/client';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { planMembers, RealCluster, startCluster } from '../../support/processes/real-cluster.ts';
import { finalStates } from '../faults/final-state.ts';
import { startLoad } from '../faults/load.ts';
import { commandsOf, serveRestored, typeCommand } from '../support/backups.ts';

test('a cluster restored from a snapshot taken under load has all keys and leases, and higher revisions', async (t) => {
  const cluster = await startCluster(t, 3);
  const directory = temporaryDirectory();
  await using client = new Client({ endpoints: cluster.endpoints });
  const load = await startLoad(t, cluster, { clients: 4, rate: 2_000 });
  await load.clientsGoOn(200);
  const [save = '', status = ''] = commandsOf('Save a snapshot');
  const typed = { ENDPOINTS: cluster.endpoints.join() };
  const first = await typeCommand(save, directory, typed);
  assert.deepEqual([first.code, first.stderr], [0, ''], first.stdout);
  await load.clientsGoOn(300);
  await load.check();
  assert.deepEqual(load.errors, []);
  const lease = await client.leases.grant({ ttl: 600 });
  await client.put('leased', '1', { lease: lease.id });
  const saved = await typeCommand(`${status} --output json`, directory, typed);
  const { revision } = JSON.parse(saved.stdout);
  const lastOld = (await client.put('last', 'of the old one')).header.revision;
  assert.ok(revision < lastOld);
  const again = await typeCommand(save, directory, typed);
  assert.equal(again.code, 1);
  assert.match(again.stderr, /backup\.snap already exists: .* --force/);
  assert.equal((await typeCommand(`${save} --force`, directory, typed)).code, 0);
  const { revision: newest } = JSON.parse(
    (await typeCommand(`${status} --output json`, directory)).stdout,
  );
  assert.equal(newest, lastOld);
  const [old] = await finalStates(cluster);
  await cluster.kill();

  const plans = await planMembers(3);
  const peers = plans.map(({ name, peerAddress }) => `${name}=${peerAddress}`).join();
  for (const { name } of plans) {
    const line = `lockstep snapshot restore backup.snap --name ${name} --data-dir ./new/${name} --initial-cluster ${peers}`;
    const { code, stderr } = await typeCommand(line, directory);
    assert.deepEqual([code, stderr], [0, '']);
  }
  const restored = new RealCluster(
    plans.map((plan) => serveRestored(plan, join(directory, 'new', plan.name))),
  );
  t.after(() => restored.kill());
  await restored.start();

  const { endpoints } = restored;
  await using fresh = new Client({ endpoints });
  const { header } = await fresh.range('last');
  assert.ok(header.revision >= newest + 1_000_000_000);
  for (const { pairs } of await finalStates(restored)) assert.deepEqual(pairs, old?.pairs);
  const hashes = await Promise.all(
    endpoints.map((address) => new Maintenance(fresh).hashKv(header.revision, address)),
  );
  assert.equal(new Set(hashes.map(({ hash }) => hash)).size, 1);
  assert.deepEqual((await fresh.leases.timeToLive(lease.id, { keys: true }))?.keys, ['leased']);
  await assert.rejects(async () => {
    for await (const _ of fresh.watch({ prefix: '', startRevision: lastOld + 1 }))
      assert.fail('an event');
  }, CompactedError);
  const written = await fresh.put('new', '1');
  assert.ok(written.header.revision > lastOld);
  await fresh.leases.revoke(lease.id);
  assert.equal(await fresh.get('leased'), undefined);
});
