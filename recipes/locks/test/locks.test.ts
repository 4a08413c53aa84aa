import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClosedError, DeadlineError, LeaseLostError, op } from '@lockstep/client';
import { type Lock, LockLostError, Mutex, ReentryError } from '@lockstep/locks';
import { contender, startCluster } from '../../../test/support/contests/contenders.ts';

test('a second client waits until a mutex is released, and gets a larger token', async (t) => {
  const cluster = await startCluster(t);
  const [one, two] = [await contender(cluster), await contender(cluster)];
  const first = await new Mutex(one.session, 'nightly').acquire();
  const positions: number[] = [];
  const taken: Lock[] = [];
  const waiting = new Mutex(two.session, 'nightly')
    .acquire({ onQueued: (position) => positions.push(position) })
    .then((lock) => taken.push(lock));
  await cluster.advance(1_000);
  assert.equal(taken.length, 0);
  assert.equal(await first.release(), true);
  await waiting;
  assert.ok((taken[0]?.token ?? 0) > first.token);
  assert.deepEqual(positions, [1]);
  assert.equal(await first.release(), true, 'a second release returns the result of the first');
});

test('waiting clients acquire a mutex in the order of their requests', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session } = await contender(cluster);
  const mutex = new Mutex(session, 'queue');
  const holder = await mutex.acquire();
  const served: number[] = [];
  const waiting: Promise<void>[] = [];
  for (let at = 0; at < 20; at++) {
    let queued = (): void => {};
    const isQueued = new Promise<void>((resolve) => {
      queued = resolve;
    });
    waiting.push(
      mutex.acquire({ onQueued: () => queued() }).then(async (lock) => {
        served.push(at);
        await lock.release();
      }),
    );
    await isQueued;
  }
  await holder.release();
  await Promise.all(waiting);
  assert.deepEqual(
    served,
    Array.from({ length: 20 }, (_, at) => at),
  );
});

test('tryAcquire acquires a free mutex, and otherwise does not enter the queue', async (t) => {
  const cluster = await startCluster(t, 1);
  const [one, two] = [await contender(cluster), await contender(cluster)];
  const lock = await new Mutex(one.session, 'a').tryAcquire();
  assert.ok(lock !== undefined);
  assert.equal(await new Mutex(two.session, 'a').tryAcquire(), undefined);
  assert.deepEqual((await new Mutex(two.session, 'a').inspect()).waiting, []);
  await lock.release();
  assert.ok((await new Mutex(two.session, 'a').tryAcquire()) !== undefined);
});

for (const ttl of [5, 10]) {
  test(`a disconnected holder detects the loss before the next client acquires the mutex, with TTL ${ttl}`, async (t) => {
    const cluster = await startCluster(t);
    const [one, two] = [await contender(cluster, ttl), await contender(cluster, ttl)];
    const held = await new Mutex(one.session, 'a').acquire();
    let lostAt = Number.NaN;
    held.lost.addEventListener('abort', () => {
      lostAt = cluster.clock.now();
    });
    let takenAt = Number.NaN;
    const taking = new Mutex(two.session, 'a').acquire().then((lock) => {
      takenAt = cluster.clock.now();
      return lock;
    });
    await cluster.advance(100);
    one.cutOff(true);
    await cluster.advance(3 * ttl * 1_000);
    await taking;
    assert.ok(lostAt < takenAt, `lost at ${lostAt}, taken at ${takenAt}`);
    assert.ok(held.lost.reason instanceof LockLostError);
    assert.throws(() => held.assertHeld(), LockLostError);
    assert.equal(held.remainingMs(), 0);
  });
}

test('lock.txn() does not commit after a loss that the holder has not detected', async (t) => {
  const cluster = await startCluster(t);
  const [one, two] = [await contender(cluster), await contender(cluster)];
  const stale = await new Mutex(one.session, 'a').acquire();
  // Another client revokes the lease, so the holder does not detect the loss.
  await two.client.leases.revoke(one.session.leaseId);
  const fresh = await new Mutex(two.session, 'a').acquire();
  await fresh.txn().do(op.put('balance', 'new')).commit();
  await assert.rejects(stale.txn().do(op.put('balance', 'old')).commit(), LockLostError);
  assert.equal((await two.client.get('balance'))?.value, 'new');
});

test('a waiting client does not acquire a mutex after its lease has expired', async (t) => {
  const cluster = await startCluster(t);
  const [one, two] = [await contender(cluster), await contender(cluster)];
  const held = await new Mutex(one.session, 'a').acquire();
  const waiting = assert.rejects(new Mutex(two.session, 'a').acquire(), (error) => {
    return error instanceof LockLostError || error instanceof LeaseLostError;
  });
  await cluster.advance(100);
  await one.client.leases.revoke(two.session.leaseId);
  await waiting;
  await held.release();
});

test('acquire throws when its session is lost during the wait', async (t) => {
  const cluster = await startCluster(t);
  const [one, two] = [await contender(cluster, 60), await contender(cluster, 5)];
  await new Mutex(one.session, 'a').acquire();
  const waiting = assert.rejects(new Mutex(two.session, 'a').acquire(), LeaseLostError);
  await cluster.advance(100);
  two.cutOff(true);
  await cluster.advance(6_000);
  await waiting;
});

test('a second release of a lock does not release the next lock of the same session', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session, client } = await contender(cluster);
  const mutex = new Mutex(session, 'a');
  const first = await mutex.acquire();
  await client.delete(first.key);
  const second = await mutex.acquire();
  assert.notEqual(second.key, first.key);
  assert.equal(await first.release(), false);
  assert.equal((await client.get(second.key))?.createRevision, second.token);
});

test('acquire leaves no queue entry after an abort or a timeout', async (t) => {
  const cluster = await startCluster(t, 1);
  const [one, two] = [await contender(cluster), await contender(cluster)];
  const held = await new Mutex(one.session, 'a').acquire();
  const mutex = new Mutex(two.session, 'a');
  const giveUp = new AbortController();
  const reason = new Error('changed my mind');
  const aborted = assert.rejects(mutex.acquire({ signal: giveUp.signal }), reason);
  const late = assert.rejects(mutex.acquire({ timeoutMs: 500 }), DeadlineError);
  await cluster.advance(100);
  giveUp.abort(reason);
  await aborted;
  await cluster.advance(500);
  await late;
  await assert.rejects(mutex.acquire({ signal: AbortSignal.abort(reason) }), reason);
  await cluster.advance(100);
  const { holder, waiting } = await mutex.inspect();
  assert.deepEqual([holder?.token, waiting], [held.token, []]);
});

test('a waiting client acquires the lock after a compaction', async (t) => {
  const cluster = await startCluster(t, 1);
  const [one, two] = [await contender(cluster), await contender(cluster)];
  const held = await new Mutex(one.session, 'a').acquire();
  const waiting = new Mutex(two.session, 'a').acquire();
  await cluster.advance(100);
  for (let at = 0; at < 20; at++) await one.client.put('noise', String(at));
  const { header } = await one.client.put('noise', 'last');
  cluster.cutClients();
  await cluster.advance(50);
  cluster.restoreClients();
  await cluster.advance(1_000);
  await one.client.compact(header.revision);
  await held.release();
  await waiting;
});

test('acquire leaves no second queue entry when a response is lost', async (t) => {
  const cluster = await startCluster(t);
  const { session, client } = await contender(cluster);
  await client.put('warm', '1');
  cluster.dropReplies(1);
  const acquiring = new Mutex(session, 'a').acquire();
  await cluster.advanceUntil(acquiring);
  const lock = await acquiring;
  const { kvs } = await client.range({ prefix: 'a/' });
  assert.deepEqual(
    kvs.map(({ createRevision }) => createRevision),
    [lock.token],
  );
});

test('run throws a LockLostError with the result of the task if the lock is lost during the task', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session, client } = await contender(cluster);
  const mutex = new Mutex(session, 'a');
  let finish = (): void => {};
  let lock: Lock | undefined;
  const running = mutex.run(async (held) => {
    lock = held;
    await new Promise<void>((resolve) => {
      finish = resolve;
    });
    return 'done';
  });
  await cluster.advance(100);
  await client.delete(lock?.key ?? '');
  await cluster.advance(100);
  assert.equal(lock?.lost.aborted, true);
  finish();
  await assert.rejects(running, (error) => {
    assert.ok(error instanceof LockLostError);
    assert.equal(error.result, 'done');
    return true;
  });
});

test('run throws a LockLostError with the error of the task as its cause if the lock is lost', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session, client } = await contender(cluster);
  const mutex = new Mutex(session, 'a');
  const failure = new Error('the work failed');
  await assert.rejects(
    mutex.run(() => {
      throw failure;
    }),
    failure,
  );
  assert.equal((await mutex.inspect()).holder, undefined, 'released despite the error');
  await assert.rejects(
    mutex.run(async ({ key }) => {
      await client.delete(key);
      await cluster.advance(100);
      throw failure;
    }),
    (error) => error instanceof LockLostError && error.cause === failure,
  );
});

test('assertHeld detects an expired lease while timers are blocked', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session } = await contender(cluster);
  const lock = await new Mutex(session, 'a').acquire();
  lock.assertHeld();
  // After a suspend, only the wall clock has advanced.
  cluster.jumpWallClock(60_000);
  assert.throws(() => lock.assertHeld(), LockLostError);
  assert.equal(lock.lost.aborted, true);
});

test('acquire ends with a ReentryError if the caller waits for a lock under which it runs', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session } = await contender(cluster);
  const mutex = new Mutex(session, 'a');
  const nested = mutex.run(() =>
    new Mutex(session, 'b').run(() =>
      assert.rejects(new Mutex(session, 'a').acquire(), ReentryError),
    ),
  );
  await cluster.advanceUntil(nested, 11_000);
  // Concurrent code of the same process has to wait like another client.
  const held = await mutex.acquire();
  const waiting = mutex.acquire();
  await held.release();
  await (await waiting).release();
});

test('a mutex refuses invalid names and closed sessions', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session } = await contender(cluster);
  for (const [name, fault] of [
    ['', /is empty/],
    ['\ud800', /is not valid Unicode/],
  ] as const) {
    assert.throws(() => new Mutex(session, name), fault);
  }
  await assert.rejects(
    new Mutex(session, 'a').acquire({ timeoutMs: 0 }),
    /timeoutMs is 0; .* positive number/,
  );
  await session.close();
  await assert.rejects(new Mutex(session, 'a').acquire(), ClosedError);
  await assert.rejects(new Mutex(session, 'a').tryAcquire(), ClosedError);
});

test('inspect returns the holder and the waiting clients, with identity and metadata', async (t) => {
  const cluster = await startCluster(t, 1);
  const [one, two] = [await contender(cluster), await contender(cluster)];
  const lock = await new Mutex(one.session, 'a', {
    identity: 'host-1',
    metadata: { pid: '7' },
  }).acquire();
  const waiting = new Mutex(two.session, 'a', { identity: 'host-2' }).acquire();
  await cluster.advance(100);
  const queue = await new Mutex(one.session, 'a').inspect();
  assert.deepEqual([queue.holder?.identity, queue.holder?.metadata], ['host-1', { pid: '7' }]);
  assert.equal(queue.holder?.token, lock.token);
  assert.deepEqual(
    queue.waiting.map(({ identity }) => identity),
    ['host-2'],
  );
  await lock.release();
  await waiting;
});

test('replaceOwn deletes only stale entries with the same identity in the same queue', async (t) => {
  const cluster = await startCluster(t, 1);
  const [crashed, restarted, other] = [
    await contender(cluster, 60),
    await contender(cluster),
    await contender(cluster),
  ];
  const stale = await new Mutex(crashed.session, 'a', { identity: 'host-1' }).acquire();
  // An entry of another lock whose name begins with the name of this lock.
  const below = await new Mutex(crashed.session, 'a/b', { identity: 'host-1' }).acquire();
  crashed.cutOff(true);
  const waiting = new Mutex(other.session, 'a', { identity: 'host-2' }).acquire();
  await cluster.advance(100);
  const again = new Mutex(restarted.session, 'a', { identity: 'host-1', replaceOwn: true });
  const mine = again.acquire();
  const theirs = await waiting;
  assert.ok(theirs.token > stale.token);
  assert.equal((await again.inspect()).holder?.identity, 'host-2', 'first come, first served');
  await theirs.release();
  await (await mine).release();
  const queue = await new Mutex(restarted.session, 'a/b').inspect();
  assert.equal(queue.holder?.key, below.key);
  assert.throws(
    () => new Mutex(restarted.session, 'a', { replaceOwn: true }),
    /replaceOwn requires an identity/,
  );
});

test('a lock remains held when the connection is lost', async (t) => {
  const cluster = await startCluster(t);
  const { session, client } = await contender(cluster);
  const lock = await new Mutex(session, 'a').acquire();
  for (const name of ['a', 'b', 'c']) {
    cluster.cutClients(name, 'refused');
    await cluster.advance(1_500);
    await cluster.advanceUntil(lock.txn().do(op.put('through', name)).commit());
    lock.assertHeld();
    cluster.restoreClients(name);
  }
  assert.equal((await client.get(lock.key))?.createRevision, lock.token);
});

test('a mutex ignores entries of locks whose names begin with its name', async (t) => {
  const cluster = await startCluster(t, 1);
  const [one, two] = [await contender(cluster), await contender(cluster)];
  const below = await new Mutex(one.session, 'jobs/nightly').acquire();
  const above = await new Mutex(two.session, 'jobs').acquire();
  assert.ok((await new Mutex(two.session, 'jobs').inspect()).waiting.length === 0);
  await above.release();
  const tried = await new Mutex(two.session, 'jobs').tryAcquire();
  assert.ok(tried !== undefined);
  // A client waits for the holder even if there is an unrelated entry between them.
  const waiting = new Mutex(one.session, 'jobs').acquire();
  await cluster.advance(100);
  await below.release();
  await cluster.advance(100);
  assert.equal((await new Mutex(one.session, 'jobs').inspect()).holder?.key, tried.key);
  await tried.release();
  await (await waiting).release();
});

test('a holder detects the deletion of its key even if the event was compacted', async (t) => {
  const cluster = await startCluster(t, 1);
  const [one, two] = [await contender(cluster, 60), await contender(cluster)];
  const lock = await new Mutex(one.session, 'a').acquire();
  const other = await new Mutex(one.session, 'b').acquire();
  await cluster.advance(500);
  one.cutOff(true);
  await two.client.delete(lock.key);
  const { header } = await two.client.put('noise', '1');
  await two.client.compact(header.revision);
  await cluster.advance(7_000);
  one.cutOff(false);
  await cluster.advanceUntil(() => lock.lost.aborted, 20_000);
  assert.match(String(lock.lost.reason), /a\/.+ was deleted/);
  assert.equal(other.lost.aborted, false);
});

test('handoverDelayMs delays the next acquisition after a loss, but not after a release', async (t) => {
  const cluster = await startCluster(t);
  const [one, two] = [
    await contender(cluster, 5, { handoverDelayMs: 7_000 }),
    await contender(cluster),
  ];
  assert.equal(one.session.ttlMs, 5_000);
  const first = await new Mutex(one.session, 'a').acquire();
  await first.release();
  const quick = await new Mutex(two.session, 'a').acquire();
  await quick.release();
  const held = await new Mutex(one.session, 'a').acquire();
  let lostAt = Number.NaN;
  held.lost.addEventListener('abort', () => {
    lostAt = cluster.clock.now();
  });
  one.cutOff(true);
  const next = new Mutex(two.session, 'a').acquire();
  await cluster.advanceUntil(next, 30_000);
  const gap = cluster.clock.now() - lostAt;
  assert.ok(gap >= 7_000 && gap < 10_000, `${gap} ms between the loss and the next holder`);
});
