import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { ClosedError, DeadlineError, op, pause, Session } from '@lockstep/client';
import { acquireAll, LockLostError, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import { deleteEach } from '../../../test/support/delete-each.ts';

function warningsOf(t: TestContext): readonly string[] {
  const warnings: string[] = [];
  t.mock.method(process, 'emitWarning', (text: string) => void warnings.push(text));
  return warnings;
}

test('a task can take signal, token, txn and assertHeld out of its lock', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const running = new Mutex(client, 'a').run(async ({ signal, token, txn, assertHeld }) => {
    await txn()
      .do(op.put('by', `${token}`))
      .commit();
    await deleteEach(client, 'a/');
    await pause(client.clock, 60_000, signal);
    assert.throws(assertHeld, LockLostError);
    await assert.rejects(txn().do(op.put('by', 'late')).commit(), LockLostError);
    return `${token}`;
  });
  const lost = await cluster.advanceUntil(
    running.catch((error) => error),
    1_000,
  );
  assert.ok(lost instanceof LockLostError && lost.cause === undefined);
  assert.equal((await client.get('by'))?.value, lost.result);
});

test('the signal of a lock from acquire aborts at a loss, and when the client begins to close', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const [a, b] = [await new Mutex(client, 'a').acquire(), await new Mutex(client, 'b').acquire()];
  await client.delete(a.key);
  await cluster.advanceUntil(() => a.signal.reason instanceof LockLostError, 1_000);
  assert.equal(b.signal.aborted, false);
  const closed = client.close({ drainMs: 25_000 });
  assert.ok(b.signal.reason instanceof ClosedError);
  assert.equal(await b.release(), true);
  await closed;
});

test('locks with the same ttl share a lease, also after a loss', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const ttl = 30;
  const locks = [
    new Mutex(client, 'a', { ttl }),
    new RwLock(client, 'b', { ttl }).read,
    new RwLock(client, 'c', { ttl }).write,
    new Semaphore(client, 'd', { ttl, limit: 1 }),
  ];
  for (let round = 0; round < 3; round++) {
    const held = await Promise.all(locks.map((lock) => lock.acquire()));
    const [session, ...others] = new Set(held.map((lock) => lock.session));
    assert.ok(session !== undefined);
    assert.deepEqual([session.ttlMs, others], [30_000, []]);
    await client.leases.revoke(session.leaseId);
    await cluster.advanceUntil(() => session.lost.aborted);
  }
  const usual = new Mutex(client, 'e');
  await assert.rejects(acquireAll([usual, ...locks]), /the same ttl/);
  assert.equal((await acquireAll([usual, new Mutex(client, 'f', { ttl: 10 })])).keys.length, 2);
  assert.throws(() => new Mutex(client, 'a', { ttl: 0.5 }), /ttl is 0.5/);
});

test('closing a lost session closes a replacement that is still being opened', async () => {
  await using cluster = await createTestCluster();
  const session = await Session.open(cluster.client());
  await session.client.leases.revoke(session.leaseId);
  await cluster.advanceUntil(() => session.lost.aborted);
  const [next] = await Promise.all([session.current(), session.close()]);
  assert.equal(next.endedBy, 'close');
});

for (const kind of ['mutex', 'semaphore']) {
  test(`the DeadlineError of a ${kind} says what took too long`, async () => {
    await using cluster = await createTestCluster();
    const client = cluster.client();
    const lock =
      kind === 'mutex' ? new Mutex(client, 'a') : new Semaphore(client, 'a', { limit: 1 });
    const failure = async (meanwhile = (): void => {}): Promise<unknown> => {
      const running = lock.run(
        ({ signal }) => pause(client.clock, 60_000, signal).then(() => signal.throwIfAborted()),
        { timeoutMs: 500, maxMs: 300 },
      );
      client.clock.after(100, meanwhile);
      const error = await cluster.advanceUntil(running.catch((thrown: unknown) => thrown));
      assert.ok(error instanceof DeadlineError && error.code === 'deadline_exceeded');
      return [error.waitedFor, error.retryable, error.ambiguous];
    };
    assert.deepEqual(await failure(), ['task', false, true]);
    cluster.pause('a');
    assert.deepEqual(await failure(), ['store', true, false], 'a frozen member');
    cluster.resume('a');
    await cluster.advanceUntil(lock.acquire());
    assert.deepEqual(await failure(), ['lock', true, false]);
    const refuse = (): void => cluster.cutClients('all', 'refused');
    assert.deepEqual(await failure(refuse), ['store', true, false], 'an outage during the wait');
    assert.deepEqual(await failure(), ['store', true, false], 'an outage before the wait');
  });
}

test('a plain close aborts lost before it frees a lock from acquire, and names the lock', async (t) => {
  const warnings = warningsOf(t);
  await using cluster = await createTestCluster();
  const [one, two] = [cluster.client(), cluster.client()];
  await (await new Mutex(one, 'released').acquire()).release();
  const lock = await new RwLock(one, 'catalog').write.acquire();
  const log: string[] = [];
  lock.lost.addEventListener('abort', () => log.push('lost'));
  const next = new RwLock(two, 'catalog').write.run(() => log.push('next'));
  await cluster.advanceUntil(Promise.all([one.close(), next]), 100);
  await two.close();
  assert.deepEqual(log, ['lost', 'next']);
  assert.equal(warnings.length, 1);
  assert.match(warnings.join(), /is releasing "catalog", which this process still holds/);
});

test('a task gets one argument, so its default parameters apply', async () => {
  await using cluster = await createTestCluster();
  const mutex = new Mutex(cluster.client(), 'a');
  const task = (_lock: unknown, dryRun = false): boolean => dryRun;
  assert.deepEqual([await mutex.run(task), await mutex.tryRun(task)], [false, { result: false }]);
});

test('a task may have unrelated options as its second parameter', async () => {
  await using cluster = await createTestCluster();
  const mutex = new Mutex(cluster.client(), 'a');
  const task = (_lock: unknown, options?: { dryRun?: boolean }): object => ({ ...options });
  assert.deepEqual(await mutex.run(task), {});
  for (const batch of [5, 7])
    assert.equal(await mutex.run((_lock, options = {}) => (options.batch ??= batch)), batch);
});

test('maxMs gives a DeadlineError, also if a function of Node has wrapped it', async (t) => {
  const cluster = await createTestCluster({ members: 1 });
  t.after(() => cluster.close());
  const running = new Mutex(cluster.client(), 'a').run(
    ({ signal }) => once(new EventTarget(), 'never', { signal }),
    { maxMs: 300 },
  );
  await assert.rejects(cluster.advanceUntil(running), { name: 'DeadlineError', waitedFor: 'task' });
});
