/** A lock is not data: clearing or listing the keys around it leaves it alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codecs, compare, LiveCache, op, Space } from '@lockstep/client';
import { Mutex, Semaphore } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import { createTestCluster as createGateways } from '../../../test/support/gateways/gateway-clusters.ts';

const range = { prefix: 'cache/' };
const first = ({ results }) => results[0];
const clears = {
  'client.delete': (client) => client.delete(range),
  'an open range': (client) => client.delete({ fromKey: 'cache' }),
  'space.delete': (client) => new Space(client, 'cache/', codecs.text).delete({ prefix: '' }),
  'lock.txn': (_, lock) => lock.txn().do(op.delete(range)).commit().then(first),
};

for (const [name, clear] of Object.entries(clears)) {
  test(`${name} keeps the lock and deletes the data`, async () => {
    await using cluster = await createTestCluster();
    const client = cluster.client();
    const lock = await new Mutex(client, 'cache').acquire();
    await client.put('cache/a', '1');
    const { deleted, kept } = await clear(client, lock);
    assert.deepEqual({ deleted, kept }, { deleted: 1, kept: 1 });
    assert.equal(await new Mutex(cluster.client(), 'cache').tryAcquire(), undefined);
    assert.equal(await lock.release(), true);
  });

  test(`a gateway to etcd rejects ${name} only while the range has a lock`, async () => {
    await using cluster = await createGateways();
    const client = cluster.client();
    const [lock, other] = [
      await new Mutex(client, 'cache').acquire(),
      await new Mutex(client, 'a').acquire(),
    ];
    await client.put('cache/a', '1');
    await assert.rejects(clear(client, lock), {
      code: 'unsupported',
      message: /nothing was deleted/,
    });
    assert.equal(await lock.release(), true);
    assert.equal((await clear(client, other)).deleted, 1);
    await other.release();
  });
}

test('a gateway judges only the branch that runs, and accepts other leased keys', async () => {
  await using cluster = await createGateways();
  const client = cluster.client();
  const lock = await new Mutex(client, 'cache').acquire();
  const clearUnless = (key) =>
    client.txn().if(compare.missing(key)).do(op.put('a', '')).else(op.delete(range)).commit();
  assert.equal((await clearUnless('a')).succeeded, true);
  await assert.rejects(clearUnless('a'), { code: 'unsupported' });
  await client.put('cache/session', '', { lease: lock.session.leaseId });
  await lock.release();
  assert.equal((await clearUnless('a')).results[0].deleted, 1);
});

test('a range delete removes limits, and unleased keys that are named like entries', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const permit = await new Semaphore(client, 'cache', { limit: 1 }).acquire();
  await permit.release();
  await client.put(permit.key, '');
  const { deleted, kept } = await client.delete(range);
  assert.deepEqual({ deleted, kept }, { deleted: 2, kept: undefined });
});

test('spaces and caches hide limits and job records, but not settings with similar names', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const shop = new Space(client, 'shop/', codecs.text);
  await using cache = await LiveCache.open(client, { prefix: 'shop/' });
  await using watch = shop.watch();
  await watch.ready();
  await new Semaphore(client, 'shop/gpu').resize(2);
  await client.put('shop/mail.last-run', JSON.stringify({ number: 1, startedAt: 0 }));
  await client.put('shop/mail.job-pause', '{}');
  await shop.put('app/limit', '10');
  await cache.waitFor((await shop.put('sync.last-run', 'Monday')).revision);
  const visible = ['app/limit', 'sync.last-run'];
  const keysOf = (entries) => [...entries].map(({ key }) => key.replace('shop/', '')).sort();
  assert.deepEqual(keysOf(await shop.list()), visible);
  assert.deepEqual(keysOf(cache.entries()), visible);
  assert.equal((await watch[Symbol.asyncIterator]().next()).value.key, 'app/limit');
  assert.equal(await shop.get('gpu/limit'), undefined);
  await cache.waitFor((await shop.put('sync.last-run', '{"number":1,"startedAt":0}')).revision);
  assert.deepEqual(keysOf(cache.entries()), ['app/limit']);
  await assert.rejects(shop.put('x.job-pause', ''), /the record of a job/);
});

test('resize repairs a damaged limit, but overwrites no other data', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const semaphore = new Semaphore(client, 'app');
  for (const value of ['10', '{"limit":5,"windowMs":1000}']) {
    await client.put('app/limit', value);
    await assert.rejects(semaphore.resize(2), /something other than a semaphore's limit/);
    assert.equal((await client.get('app/limit')).value, value);
  }
  await client.put('app/limit', '{"limit":-1,"declared":3}');
  await semaphore.resize(2);
  assert.equal((await semaphore.inspect()).limit, 2);
});
