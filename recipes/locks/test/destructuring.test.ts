import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllOf, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { internalLockMethods, unboundMethodsOf } from '../../../test/support/bound-methods.ts';
import { startCluster } from '../../../test/support/contests/contenders.ts';

const kinds = {
  'a mutex': (client) => new Mutex(client, 'a'),
  'a read lock': (client) => new RwLock(client, 'a').read,
  'a write lock': (client) => new RwLock(client, 'a').write,
  'a permit': (client) => new Semaphore(client, 'a', { limit: 1 }),
  'several locks': (client) => new AllOf([new Mutex(client, 'a'), new Mutex(client, 'b')]),
};

for (const [kind, create] of Object.entries(kinds)) {
  test(`every method of ${kind} can be destructured`, async (t) => {
    const client = (await startCluster(t, 1)).client();
    const lock = await create(client).acquire();
    assert.deepEqual(unboundMethodsOf(lock), internalLockMethods);
    const { key, remainingMs, release } = lock;
    assert.ok(remainingMs() > 0);
    assert.equal(await release(), true);
    assert.deepEqual([remainingMs(), await client.get(key)], [0, undefined]);

    const again = await create(client).acquire();
    {
      await using _disposed = again;
    }
    assert.equal(again.endedBy, 'release');
  });
}

test('a destructured downgrade admits readers, and returns a lock that can be destructured', async (t) => {
  const cluster = await startCluster(t, 1);
  const [own, other] = [new RwLock(cluster.client(), 'a'), new RwLock(cluster.client(), 'a')];
  const { downgrade } = await own.write.acquire();
  const { release } = await downgrade();
  assert.equal(await other.read.run(() => 'read'), 'read');
  assert.equal(await release(), true);
  assert.equal(await other.write.run(() => 'written'), 'written');
});
