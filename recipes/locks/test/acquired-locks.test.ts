/** The limits of locks that the program releases itself. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Client, type Clock, Session } from '@lockstep/client';
import { acquireAll, type Lock, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { startCluster } from '../../../test/support/contests/contenders.ts';

/** Starts a cluster, and a client whose pending timers are counted. */
async function setUp(t: TestContext) {
  const cluster = await startCluster(t, 1);
  const timers = new Set<object>();
  const clock: Clock = {
    now: () => cluster.clock.now(),
    wall: () => cluster.clock.wall(),
    random: () => cluster.clock.random(),
    after(ms, run) {
      const cancel = cluster.clock.after(ms, () => {
        timers.delete(cancel);
        run();
      });
      timers.add(cancel);
      return () => {
        timers.delete(cancel);
        cancel();
      };
    },
  };
  const restart = async (): Promise<void> => {
    cluster.kill('a');
    await cluster.advance(15_000);
    cluster.restart('a');
  };
  return { cluster, client: cluster.client({ clock }), timers, restart };
}

const limit = { maxMs: 20_000 };

for (const [how, take] of Object.entries<(client: Client) => Promise<Lock | undefined>>({
  acquire: (client) => new Mutex(client, 'db').acquire(limit),
  tryAcquire: (client) => new Semaphore(client, 'db', { limit: 1 }).tryAcquire(limit),
  acquireAll: (client) => acquireAll([new Mutex(client, 'db'), new Mutex(client, 'db/2')], limit),
  downgrade: async (client) => (await new RwLock(client, 'db').write.acquire(limit)).downgrade(),
})) {
  test(`maxMs aborts the signal of a lock from ${how}, and frees it a TTL later`, async (t) => {
    const { cluster, client } = await setUp(t);
    const lock = await take(client);
    assert.ok(lock);
    const state = async (): Promise<unknown[]> => [
      lock.signal.reason?.waitedFor,
      lock.endedBy,
      (await client.get(lock.key)) !== undefined,
    ];
    await cluster.advance(19_000);
    assert.deepEqual(await state(), [undefined, undefined, true]);
    await cluster.advance(10_000);
    assert.deepEqual(await state(), ['task', undefined, true]);
    await cluster.advance(2_000);
    assert.deepEqual(await state(), ['task', 'loss', false]);
  });
}

test('a lock that is released within maxMs leaves no timer', async (t) => {
  const { cluster, client, timers } = await setUp(t);
  const mutex = new Mutex(client, 'db');
  await (await mutex.acquire()).release();
  await cluster.advance(1_000);
  const before = timers.size;
  await (await mutex.acquire({ maxMs: 3_600_000 })).release();
  await cluster.advance(1_000);
  assert.equal(timers.size, before);
});

test('lost locks that are never released leave no timer', async (t) => {
  const { cluster, client, timers, restart } = await setUp(t);
  await client.get('connected');
  await cluster.advance(1_000);
  const before = timers.size;
  for (let at = 0; at < 20; at++) await new Mutex(await Session.open(client), `${at}`).acquire();
  await restart();
  await cluster.advance(120_000);
  assert.equal(timers.size, before);
});

for (const isLost of [true, false]) {
  test(`an unreleased lock does not keep a closed client’s process alive (lost: ${isLost})`, async (t) => {
    const { cluster, client, timers, restart } = await setUp(t);
    await new Mutex(client, 'a').acquire();
    await new Mutex(client, 'b').acquire({ maxMs: 3_600_000 });
    if (isLost) await restart();
    await cluster.advanceUntil(client.close({ drainMs: 0 }));
    await cluster.advance(1_000);
    assert.equal(timers.size, 0);
  });
}
