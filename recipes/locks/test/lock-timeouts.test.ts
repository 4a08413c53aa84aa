import assert from 'node:assert/strict';
import { test } from 'node:test';
import { processName } from '@lockstep/client/internal';
import { AllOf, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { NodeProcess } from '../../../test/support/contests/node-process.ts';

const mutex = (client, options) => new Mutex(client, 'a', options);
const reader = (client, options) => new RwLock(client, 'a', options).read;
const writer = (client, options) => new RwLock(client, 'a', options).write;
const permit = (client, options) => new Semaphore(client, 'a', { limit: 1, ...options });
const several = (client) => new AllOf([new Mutex(client, 'free'), mutex(client)]);

const timeoutOf = (lock, timeoutMs = 1_250) =>
  lock.acquire({ timeoutMs }).then(assert.fail, (error) => error);

for (const [what, [holder, between, waiter], held] of [
  ['a mutex', [mutex, mutex, mutex], '"a" for up to'],
  ['a write lock', [writer, reader, writer], '"a" for up to'],
  ['a read lock', [reader, writer, reader], '"a" for up to'],
  ['a semaphore', [permit, permit, permit], 'a permit of "a" for'],
  ['several locks', [mutex, mutex, several], '"a" for up to'],
]) {
  test(`a timeout on ${what} names the holder, not the waiter ahead, and comes on time`, async (t) => {
    const cluster = await startCluster(t, 1);
    await cluster.client().put('a/unrelated', '');
    const { session } = await holder(cluster.client(), { identity: 'web\n1' }).acquire();
    between(cluster.client(), { identity: 'web-2' })
      .acquire()
      .catch(() => {});
    await cluster.advance(2_000);
    const beganAt = cluster.now;
    const { message } = await cluster.advanceUntil(timeoutOf(waiter(cluster.client())));
    assert.equal(cluster.now - beganAt, 1_250);
    assert.equal(
      message.split('within 1250 ms: ')[1],
      `"web\\n1" ("${processName()}", lease ${session.leaseId}) had held ${held} 3.0 s`,
    );
  });
}

test("a timeout names only the lease of another program's entry", async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const { id: lease } = await client.leases.grant({ ttl: 60 });
  await client.put(`a/${BigInt(lease).toString(16)}`, '', { lease });
  const { message } = await cluster.advanceUntil(timeoutOf(mutex(client)));
  assert.ok(message.endsWith(`: another program (lease ${lease}) had held "a"`), message);
});

test('a timeout names neither an earlier holder nor the first waiter of a paused semaphore', async (t) => {
  const cluster = await startCluster(t, 1);
  const semaphore = permit(cluster.client());
  const held = await semaphore.acquire();
  assert.match((await cluster.advanceUntil(timeoutOf(semaphore))).message, /had held/);
  await semaphore.resize(0);
  await held.release();
  semaphore.acquire().catch(() => {});
  assert.match((await cluster.advanceUntil(timeoutOf(semaphore))).message, /within 1250 ms$/);
});

test('the stack of a timeout shows its caller', async (t) => {
  const cluster = await startCluster(t, 1);
  const lock = mutex(cluster.client());
  await lock.acquire();
  async function handleOrder() {
    await lock.run(() => {}, { timeoutMs: 100 });
  }
  await assert.rejects(cluster.advanceUntil(handleOrder()), { stack: /handleOrder/ });
});

test('a stream of timeouts on different locks adds no calls', async (t) => {
  const cluster = await startCluster(t, 1);
  const [holder, process] = [cluster.client(), new NodeProcess(cluster)];
  const callsFor = async (prefix) => {
    const before = process.calls;
    for (let at = 0; at < 50; at++) {
      await new Mutex(holder, `${prefix}-${at}`).acquire();
      await cluster.advanceUntil(timeoutOf(new Mutex(process.client, `${prefix}-${at}`), 20));
    }
    await cluster.advance(1);
    return process.calls - before;
  };
  await callsFor('onset');
  assert.equal(await callsFor('steady'), 2 * 50);
});

test('a stream of timeouts on one lock keeps naming its holder', async (t) => {
  const cluster = await startCluster(t, 1);
  await mutex(cluster.client(), { identity: 'web-1' }).acquire();
  const lock = mutex(cluster.client());
  const errors = [];
  for (let at = 0; at < 100; at++) {
    errors.push(timeoutOf(lock, 100));
    await cluster.advance(10);
  }
  for (const { message } of await cluster.advanceUntil(Promise.all(errors)))
    assert.match(message, /"web-1"/);
});

test('a timeout on a slow cluster does not report an outage', async () => {
  await using cluster = await createTestCluster({ members: 1, networkDelayMs: 30 });
  const semaphore = permit(cluster.client());
  await cluster.advanceUntil(semaphore.run(() => {}));
  const { message, waitedFor } = await cluster.advanceUntil(timeoutOf(semaphore, 100));
  assert.match(message, /within 100 ms: the cluster did not respond in time$/);
  assert.equal(waitedFor, 'store');
});

test('a backlog on one lock does not delay another kind of lock with the same name', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  await mutex(client).acquire();
  for (let at = 0; at < 150; at++) timeoutOf(mutex(client), 60_000);
  const run = permit(client).run(() => 'ran', { timeoutMs: 1_000 });
  assert.equal(await cluster.advanceUntil(run), 'ran');
});

test('a timeout names its lock, so that a caller can tell it from a nested one', async () => {
  await using cluster = await createTestCluster();
  await new Mutex(cluster.client(), 'taken').acquire();
  const client = cluster.client();
  const wait = { timeoutMs: 1_000 };
  const inner = (): Promise<void> => new Mutex(client, 'taken').run(() => {}, wait);
  await assert.rejects(cluster.advanceUntil(new Mutex(client, 'free').run(inner, wait)), {
    name: 'DeadlineError',
    waitedFor: 'lock',
    lockName: 'taken',
  });
});
