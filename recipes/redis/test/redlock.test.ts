import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Client, InvalidError, op, pause, Session } from '@lockstep/client';
import { LockLostError, Mutex } from '@lockstep/locks';
import { ExecutionError, Redlock } from '@lockstep/redis';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import { unboundMethodsOf } from '../../../test/support/bound-methods.ts';
import { cuttableClient } from '../../../test/support/contests/contenders.ts';

interface Scene {
  readonly cluster: TestCluster;
  /** Two clients, as in two processes. */
  readonly one: Redlock;
  readonly two: Redlock;
  readonly client: Client;
}

async function scene(t: TestContext): Promise<Scene> {
  const cluster = await createTestCluster({ members: 1 });
  t.after(() => cluster.close());
  const client = cluster.client();
  return { cluster, client, one: new Redlock(cluster.client()), two: new Redlock(client) };
}

const countEntries = async (client: Client, name: string): Promise<number> =>
  (await client.range({ prefix: `${name}/` }, { countOnly: true })).count;

test('every method of a lock can be destructured', async (t) => {
  const { one, client } = await scene(t);
  const lock = await one.acquire(['a'], 5_000);
  assert.deepEqual(unboundMethodsOf(lock), ['quit'], 'only the internal method');
  const { extend, release } = lock;
  assert.equal(await extend(5_000), lock);
  await release();
  {
    await using again = await one.acquire(['a'], 5_000);
    again.assertHeld();
  }
  assert.equal(await countEntries(client, 'a'), 0);
});

test('a lock has one holder, and the next client acquires it after the release', async (t) => {
  const { one, two, client } = await scene(t);
  const lock = await one.acquire(['a'], 5_000);
  assert.ok(lock.expiration > client.clock.wall() + 3_000);
  assert.deepEqual([lock.resources, lock.value.startsWith('a/')], [['a'], true]);
  await assert.rejects(two.acquire(['a'], 5_000, { retryCount: 0 }), ExecutionError);
  const waiting = two.acquire(['a'], 5_000);
  await lock.release();
  const next = await waiting;
  assert.ok(next.token > lock.token);
  assert.equal(lock.expiration, client.clock.wall());
  await two.release(next);
  assert.equal(await countEntries(client, 'a'), 0);
});

test('acquire() rejects after retryCount times retryDelay, with the name of the lock', async (t) => {
  const { cluster, one, two, client } = await scene(t);
  const lock = await one.acquire(['a'], 60_000);
  const begin = cluster.now;
  await assert.rejects(
    cluster.advanceUntil(two.acquire(['a'], 5_000)),
    (error) =>
      error instanceof ExecutionError &&
      /"a" could not be acquired within 2000 ms/.test(error.message),
  );
  assert.equal(cluster.now - begin, 2_000);
  const patient = two.acquire(['a'], 5_000, { retryCount: -1 });
  await cluster.advance(30_000);
  assert.equal(await countEntries(client, 'a'), 2);
  await lock.release();
  await (await patient).release();
});

test('an undefined setting of a call has the value of the constructor', async (t) => {
  const { one, client } = await scene(t);
  const impatient = new Redlock(client, { retryCount: 0 });
  const lock = await one.acquire(['a'], 5_000);
  await assert.rejects(
    impatient.acquire(['a'], 5_000, { retryCount: undefined }),
    /another client holds/,
  );
  await lock.release();
});

test('a lock that is not extended is released after its duration, and its signal aborts first', async (t) => {
  const { cluster, one, two, client } = await scene(t);
  const lock = await one.acquire(['a'], 5_000);
  const order: string[] = [];
  lock.lost.addEventListener('abort', () => order.push('lost'));
  const waiting = two.acquire(['a'], 5_000, { retryCount: -1 }).then(() => order.push('taken'));
  await cluster.advance(4_000);
  assert.deepEqual(order, []);
  await cluster.advance(1_000);
  await waiting;
  assert.deepEqual(order, ['lost', 'taken']);
  assert.match(`${lock.lost.reason}`, /its duration elapsed before it was extended/);
  assert.equal(lock.remainingMs(), 0);
  assert.throws(() => lock.assertHeld(), LockLostError);
  await assert.rejects(lock.release(), ExecutionError);
  await assert.rejects(lock.extend(5_000), ExecutionError);
  assert.equal(await countEntries(client, 'a'), 1);
});

test('assertHeld() detects that the duration has passed while the event loop was blocked', async (t) => {
  const { cluster, one } = await scene(t);
  const lock = await one.acquire(['a'], 5_000);
  cluster.jumpWallClock(5_000);
  assert.throws(() => lock.assertHeld(), LockLostError);
});

test('a lock can be extended repeatedly beyond its initial duration', async (t) => {
  const { cluster, one, client } = await scene(t);
  let lock = await one.acquire(['a'], 3_000);
  const { token } = lock;
  for (let round = 0; round < 10; round++) {
    await cluster.advance(2_500);
    lock = await lock.extend(3_000);
    lock.assertHeld();
  }
  lock = await one.extend(lock, 20_000);
  await cluster.advance(19_000);
  lock.assertHeld();
  assert.equal(lock.token, token);
  await cluster.advance(1_000);
  assert.equal(lock.lost.aborted, true);
  assert.equal(await countEntries(client, 'a'), 0);
});

test('several resources are acquired together or not at all', async (t) => {
  const { cluster, one, two, client } = await scene(t);
  const lock = await one.acquire(['b', 'c', 'b'], 60_000);
  assert.deepEqual(lock.resources, ['b', 'c']);
  for (const name of lock.resources) {
    const { kvs } = await client.range({ prefix: `${name}/` });
    assert.deepEqual(
      kvs.map(({ createRevision }) => createRevision),
      [lock.token],
    );
  }
  await lock.txn().do(op.put('guarded', '1')).commit();
  await assert.rejects(cluster.advanceUntil(two.acquire(['c', 'a'], 5_000)), ExecutionError);
  assert.equal(await countEntries(client, 'a'), 0);
  // Acquiring the same resources in different orders does not deadlock.
  const both = [two.acquire(['c', 'b'], 5_000), one.acquire(['b', 'c'], 5_000)];
  await lock.release();
  for (const next of both) await (await next).release();
  for (const name of 'abc') assert.equal(await countEntries(client, name), 0);
});

test('using() holds the lock until the routine ends', async (t) => {
  const { cluster, one, client } = await scene(t);
  let end = (): void => {};
  const result = one.using(['a'], 2_000, async (signal, { lock }) => {
    await new Promise<void>((resolve) => {
      end = resolve;
    });
    assert.equal(signal.aborted, false);
    assert.equal(signal.error, undefined);
    lock.assertHeld();
    return 'done';
  });
  await cluster.advance(60_000);
  assert.equal(await countEntries(client, 'a'), 1);
  end();
  assert.equal(await result, 'done');
  assert.equal(await countEntries(client, 'a'), 0);
  const failure = new Error('the routine failed');
  await assert.rejects(
    one.using(['a'], 2_000, { retryCount: 1 }, async () => {
      throw failure;
    }),
    failure,
  );
  assert.equal(await countEntries(client, 'a'), 0);
});

test('closing the client keeps the lock of using() until the routine has ended', async (t) => {
  const { cluster, two } = await scene(t);
  const closing = cluster.client();
  const order: string[] = [];
  const first = new Redlock(closing).using(['a'], 5_000, async (signal) => {
    order.push('began');
    await new Promise((resolve) => closing.closing.addEventListener('abort', resolve));
    await pause(closing.clock, 15_000); // Longer than the TTL.
    order.push(signal.aborted ? 'lost' : 'ended');
    return 'done';
  });
  await cluster.advanceUntil(() => order.length > 0, 1_000);
  const next = two.using(['a'], 5_000, { retryCount: -1 }, async () => order.push('next'));
  const closed = closing.close({ drainMs: 20_000 });
  await cluster.advanceUntil(next, 60_000);
  await closed;
  assert.deepEqual(order, ['began', 'ended', 'next']);
  assert.equal(await first, 'done');
});

test('using() aborts its signal before another client can acquire a lost lock, and rejects', async (t) => {
  const { cluster, two } = await scene(t);
  const apart = new Redlock(cluster.client());
  const order: string[] = [];
  let start = (): void => {};
  const started = new Promise<void>((resolve) => {
    start = resolve;
  });
  const result = apart.using(['a'], 5_000, async (signal) => {
    start();
    await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    order.push(`aborted: ${signal.error instanceof LockLostError}`);
    throw new Error('it stopped');
  });
  result.catch(() => {});
  await started;
  cluster.cutClients();
  await cluster.advance(4_600);
  assert.deepEqual(order, ['aborted: true']);
  cluster.restoreClients();
  const next = await cluster.advanceUntil(two.acquire(['a'], 5_000, { retryCount: -1 }));
  order.push('taken');
  await assert.rejects(
    cluster.advanceUntil(result),
    (error) => error instanceof LockLostError && /it stopped/.test(`${error.cause}`),
  );
  assert.deepEqual(order, ['aborted: true', 'taken']);
  await next.release();
});

test('a lost lock is not released while the routine is still running', async (t) => {
  const { cluster, client, one } = await scene(t);
  let end = (): void => {};
  const isRunning = new Promise<string>((started) => {
    one
      .using(['a', 'b'], 5_000, async (_, { lock }) => {
        started(lock.value);
        await new Promise<void>((resolve) => {
          end = resolve;
        });
      })
      .catch(() => {});
  });
  await client.delete(await isRunning);
  await cluster.advance(1_000);
  assert.equal(await countEntries(client, 'b'), 1);
  end();
  await cluster.advance(1_000);
  assert.equal(await countEntries(client, 'b'), 0);
});

test('Redlock and Mutex exclude each other for the same name', async (t) => {
  const { cluster, one } = await scene(t);
  const session = await Session.open(cluster.client());
  const held = await new Mutex(session, 'a').acquire();
  await assert.rejects(one.acquire(['a'], 5_000, { retryCount: 0 }), ExecutionError);
  await held.release();
  const lock = await one.acquire(['a'], 5_000, { retryCount: 0, identity: 'old program' });
  const { holder } = await new Mutex(session, 'a').inspect();
  assert.deepEqual([holder?.identity, holder?.token], ['old program', lock.token]);
});

test('quit() releases all locks and revokes their leases', async (t) => {
  const { one, client } = await scene(t);
  await one.acquire(['a'], 60_000);
  await one.acquire(['b', 'c'], 60_000);
  assert.equal((await client.leases.list()).length, 2);
  await one.quit();
  for (const name of 'abc') assert.equal(await countEntries(client, name), 0);
  assert.equal((await client.leases.list()).length, 0);
});

test('acquire() rejects with an ExecutionError and the reason when the cluster is unreachable', async (t) => {
  const { cluster, one } = await scene(t);
  cluster.cutClients('all', 'refused');
  await assert.rejects(
    cluster.advanceUntil(one.acquire(['a'], 5_000)),
    (error) =>
      error instanceof ExecutionError && /could not be acquired: .*refused/.test(error.message),
  );
});

test('an unknown setting causes a warning, and a duration of hours does not', async (t) => {
  const warnings: string[] = [];
  t.mock.method(process, 'emitWarning', (text: string) => void warnings.push(text));
  const { client } = await scene(t);
  const redlock = new Redlock(client, { retries: 3 } as object);
  await (await redlock.acquire(['a'], 10_000_000)).release();
  assert.deepEqual(warnings.length, 1);
  assert.match(warnings[0] ?? '', /^Redlock has no option "retries"; /);
});

test('Redlock rejects invalid arguments', async (t) => {
  const { one, client } = await scene(t);
  const isInvalid = (message: RegExp) => (error: unknown) =>
    error instanceof InvalidError && message.test(error.message);
  await assert.rejects(one.acquire([], 5_000), isInvalid(/a non-empty array of names/));
  await assert.rejects(one.acquire('a' as never, 5_000), isInvalid(/a non-empty array of names/));
  await assert.rejects(one.acquire([''], 5_000), isInvalid(/is empty/));
  for (const duration of [0, -1, Number.NaN, 1e9]) {
    await assert.rejects(one.acquire(['a'], duration), isInvalid(/duration must be/));
  }
  await assert.rejects(
    one.acquire(['a'], 5_000, { retryCount: 0.5 }),
    isInvalid(/retryCount is 0.5/),
  );
  await assert.rejects(one.using(['a'], 5_000, {} as never), isInvalid(/the routine is missing/));
  assert.throws(() => new Redlock([] as never), isInvalid(/must be a Lockstep client/));
  assert.throws(() => new Redlock(client, { retryDelay: -1 }), isInvalid(/retryDelay is -1/));
  assert.equal((await client.leases.list()).length, 0);
});

test('extend() fails while the cluster is unreachable, because the lease would end earlier', async (t) => {
  const { cluster, one } = await scene(t);
  const lock = await one.acquire(['a'], 5_000);
  cluster.cutClients('all');
  await cluster.advance(4_000);
  await cluster.advanceUntil(assert.rejects(lock.extend(5_000), ExecutionError));
});

test('a lock lasts for the duration of extend(), even if an outage follows', async (t) => {
  const { cluster, client } = await scene(t);
  const holder = cuttableClient(cluster);
  const lock = await new Redlock(holder.client).acquire(['a'], 30_000);
  await cluster.advance(9_000);
  await lock.extend(30_000);
  holder.cutOff(true);
  await cluster.advance(29_900);
  assert.equal(await countEntries(client, 'a'), 1);
});

test('after quit(), the next holder waits for the end of a routine', async (t) => {
  const { cluster, one, two, client } = await scene(t);
  const steps: string[] = [];
  const first = one.using(['a'], 5_000, async (signal) => {
    await pause(client.clock, 1_000);
    steps.push(`first ends, aborted: ${signal.aborted}`);
  });
  await cluster.advance(100);
  const second = two.using(['a'], 5_000, async () => steps.push('second begins'));
  await one.quit();
  await cluster.advanceUntil(Promise.all([assert.rejects(first, LockLostError), second]));
  assert.deepEqual(steps, ['first ends, aborted: true', 'second begins']);
});
