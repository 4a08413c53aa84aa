import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, op } from '@lockstep/client';
import { AllOf, LockLostError, Mutex } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import * as gateways from '../../../test/support/gateways/gateway-clusters.ts';
import { contendForHandoffs } from './support/handoff-contest.ts';

const mutexOf = (client) => new Mutex(client, 'a');

/** Returns whether the waiter gets the lock while the members can't commit the release. */
async function handsOffEarly(use, { lockOf = mutexOf, create = createTestCluster } = {}) {
  await using cluster = await create({ networkDelayMs: 1, diskDelayMs: 20 });
  const [one, two] = cluster.members.map(({ address }) => cluster.client({ endpoints: address }));
  const held = await cluster.advanceUntil(lockOf(one).acquire());
  const next = mutexOf(two).acquire();
  await cluster.advance(500);
  await cluster.advanceUntil(Promise.resolve(use(held, one)));
  const released = held.release();
  await cluster.advanceUntil(next);
  const seen = two.seenRevision;
  assert.equal(await cluster.advanceUntil(released), true);
  return seen < one.seenRevision;
}

const write = (lock, options) => lock.txn().do(op.put('x', '1')).commit(options);

for (const [what, use, isEarly] of [
  ['did nothing', () => {}, true],
  ['has written', (lock) => write(lock), true],
  ['has read its token and signal', ({ token, signal }) => [token, signal], true],
  [
    'has a write that could not be encoded',
    (_, client) =>
      assert.rejects(
        client.txn({ compare: [compare.version('x', '=', 1n)], success: [op.put('x', '1')] }),
      ),
    true,
  ],
  ['has a guarded write in flight', (lock) => void write(lock), false],
  ['has any write in flight', (_, client) => void client.put('x', '1'), false],
  ['has a write that timed out', (lock) => write(lock, { timeoutMs: 1 }).catch(() => {}), false],
  ['has read its conditions', (lock) => lock.conditions, false],
  ['has read its key', (lock) => lock.key, false],
  ['has read its keys', (lock) => lock.keys, false],
]) {
  test(`a holder that ${what} hands over ${isEarly ? 'before' : 'after'} the commit`, async () => {
    assert.equal(await handsOffEarly(use), isEarly);
  });
}

test('several locks, and a lock behind a gateway, change hands after the commit', async () => {
  const lockOf = (client) => new AllOf([mutexOf(client), new Mutex(client, 'b')]);
  assert.equal(await handsOffEarly(() => {}, { lockOf }), false);
  assert.equal(await handsOffEarly(() => {}, { create: gateways.createTestCluster }), false);
});

test('a slow release reports a key that was deleted in the meantime', async () => {
  await using cluster = await createTestCluster({ networkDelayMs: 1 });
  const slow = cluster.members.find(({ isLeader }) => !isLeader);
  const held = await cluster.advanceUntil(
    mutexOf(cluster.client({ endpoints: slow.address })).acquire(),
  );
  cluster.pause(slow.name);
  const released = held.release();
  await cluster.advance(1_000);
  const other = cluster.client({ endpoints: cluster.leader.address });
  assert.equal((await cluster.advanceUntil(other.delete(held.key))).deleted, 1);
  cluster.resume(slow.name);
  assert.equal(await cluster.advanceUntil(released), false);
});

test('a release reports a key that was deleted just before', async () => {
  await using cluster = await createTestCluster({ members: 1 });
  const held = await mutexOf(cluster.client()).acquire();
  await cluster.client().delete(held.key);
  assert.equal(await held.release(), false);
});

test('a transaction after a release fails without reaching the store', async () => {
  await using cluster = await createTestCluster({ members: 1 });
  const lock = await mutexOf(cluster.client()).acquire();
  const prepared = lock.txn().do(op.put('x', '1'));
  await lock.release();
  cluster.kill('a');
  await assert.rejects(prepared.commit(), LockLostError);
});

// More seeds: npm run sim -- --world locks.
test('early handoffs stay safe through faults, writes in flight and a lost delete', async (t) => {
  const { entries } = await contendForHandoffs(t, 504);
  assert.ok(entries > 100, `${entries} grants`);
});
