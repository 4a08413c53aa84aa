import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { ClosedError, DeadlineError, pause, Session } from '@lockstep/client';
import { DeadlockError, LockLostError, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';

test('closing the client stops a task under a lock, and keeps the lock until the task has ended', async () => {
  await using cluster = await createTestCluster();
  const [one, two] = [cluster.client(), cluster.client()];
  const log: string[] = [];
  const first = new Mutex(await Session.open(one), 'nightly').run(async (lock) => {
    const { signal: stop } = lock;
    log.push('began');
    await new Promise((resolve) => stop.addEventListener('abort', resolve));
    assert.ok(stop.reason instanceof ClosedError);
    await pause(one.clock, 15_000); // Longer than the TTL of the session.
    lock.assertHeld();
    await lock.txn().do().commit();
    log.push('ended');
    return 'done';
  });
  const second = cluster.advanceUntil(
    new Mutex(await Session.open(two), 'nightly').run(() => log.push('next')),
    60_000,
  );
  const closed = one.close({ drainMs: 20_000 });
  await second;
  assert.deepEqual(log, ['began', 'ended', 'next']);
  assert.equal(await first, 'done');
  await closed;
});

test('a client that is being closed lets work finish that a task has started and does not await', async () => {
  await using cluster = await createTestCluster();
  const [one, two] = [cluster.client(), cluster.client()];
  const held = await new Mutex(two, 'mail').acquire();
  const mailed: string[] = [];
  await new Mutex(one, 'order').run(() => {
    new Mutex(one, 'mail').run(() => mailed.push('invoice'));
  });
  await cluster.advance(100);
  const closed = one.close({ drainMs: 20_000 });
  await cluster.advance(10_000);
  await held.release();
  await cluster.advanceUntil(closed);
  assert.deepEqual(mailed, ['invoice']);
});

test('a task that outlasts drainMs loses the lock, and its lease expires', async () => {
  await using cluster = await createTestCluster();
  const [one, two] = [cluster.client(), cluster.client()];
  const session = await Session.open(one, { ttl: 10 });
  let [isRunning, lostAt] = [false, 0];
  const task = new Mutex(session, 'nightly').run(async (lock) => {
    isRunning = true;
    lock.lost.addEventListener('abort', () => {
      assert.equal(lock.endedBy, 'close');
      lostAt = cluster.now;
    });
    await pause(two.clock, 60_000);
  });
  const refused = assert.rejects(task, LockLostError);
  await cluster.advanceUntil(() => isRunning, 1_000);
  const closing = one.close({ drainMs: 2_000 });
  const lock = await cluster.advanceUntil(
    new Mutex(await Session.open(two), 'nightly').acquire(),
    60_000,
  );
  await closing;
  assert.ok(lostAt > 0 && cluster.now - lostAt > 5_000, 'the lease was not revoked');
  lock.assertHeld();
  await cluster.advanceUntil(refused, 60_000);
});

test('a task can close the client itself, and a waiting acquire ends', async () => {
  await using cluster = await createTestCluster();
  const [one, two] = [cluster.client(), cluster.client()];
  const session = await Session.open(one);
  const mutex = new Mutex(session, 'nightly');
  await assert.rejects(
    mutex.run(async () => {
      const waiting = assert.rejects(
        new Mutex(session, 'nightly').run(() => {}),
        ClosedError,
      );
      await one.close();
      await waiting;
    }),
    LockLostError,
  );
  assert.equal(session.endedBy, 'close');
  const next = await new Mutex(await Session.open(two), 'nightly').tryAcquire();
  assert.notEqual(next, undefined);
});

test('a callback that a task has only created closes the client after that task', async () => {
  await using cluster = await createTestCluster();
  const [one, two] = [cluster.client(), cluster.client()];
  const log: string[] = [];
  let closed: Promise<void> | undefined;
  const first = new Mutex(one, 'nightly').run(async () => {
    closed = pause(one.clock, 1_000).then(() => one.close({ drainMs: 25_000 }));
    await pause(one.clock, 4_000);
    log.push('ended');
  });
  await cluster.advance(500);
  await cluster.advanceUntil(new Mutex(two, 'nightly').run(() => log.push('next')));
  await cluster.advanceUntil(Promise.all([first, closed]));
  assert.deepEqual(log, ['ended', 'next']);
});

test('a task that awaits a close which has begun does not wait for itself', async () => {
  await using cluster = await createTestCluster();
  const one = cluster.client();
  const running = new Mutex(one, 'nightly').run(
    async ({ signal: stop }) => {
      await pause(one.clock, 60_000, stop);
      return one.close();
    },
    { maxMs: 90_000 },
  );
  const ended = assert.rejects(running, LockLostError);
  await cluster.advance(500);
  await cluster.advanceUntil(Promise.all([one.close({ drainMs: 25_000 }), ended]), 1_000);
});

test('locks share a new session after a loss, unless the session was closed', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const session = await Session.open(client);
  const [a, b] = [new Mutex(session, 'a'), new Mutex(session, 'b')];
  const held = await a.acquire();
  await client.leases.revoke(session.leaseId);
  await cluster.advanceUntil(() => session.lost.aborted, 10_000);
  assert.deepEqual([session.endedBy, held.endedBy], ['loss', 'loss']);
  const [first, second] = await Promise.all([a.acquire(), b.acquire()]);
  assert.notEqual(first.session, session);
  assert.equal(first.session, second.session);
  await session.close();
  assert.equal(first.endedBy, 'close');
  await assert.rejects(a.acquire(), ClosedError);
});

test('release resolves while the store is down, and the key is deleted later', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client({ callTimeoutMs: 1_000 });
  const lock = await new Mutex(await Session.open(client), 'a').acquire();
  cluster.members[0]?.kill();
  assert.equal(await cluster.advanceUntil(lock.release(), 5_000), true);
  assert.equal(lock.endedBy, 'release');
  cluster.members[0]?.restart();
  await cluster.advance(5_000);
  assert.equal(await client.get(lock.key), undefined);
});

test('run with maxMs stops the task, and then gives up the lock of a task that hangs', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const mutex = new Mutex(await Session.open(client), 'a');
  const obedient = mutex.run(({ signal: stop }) => pause(client.clock, 60_000, stop), {
    maxMs: 1_000,
  });
  await cluster.advanceUntil(obedient, 1_500);
  const hanging = mutex.run(() => new Promise(() => {}), { maxMs: 1_000 });
  await cluster.advanceUntil(assert.rejects(hanging, DeadlineError), 12_000);
  assert.notEqual(await mutex.tryAcquire(), undefined);
  await assert.rejects(
    mutex.run(() => {}, { maxMs: 0 }),
    /maxMs is 0/,
  );
});

test('a task that ignores maxMs loses its lock, and the next holder waits for handoverDelayMs', async () => {
  await using cluster = await createTestCluster();
  const session = await Session.open(cluster.client(), { handoverDelayMs: 15_000 });
  const ends: unknown[] = [];
  const began = cluster.now;
  const note = (what: unknown) => ends.push([what, Math.round((cluster.now - began) / 1_000)]);
  const hanging = new Mutex(session, 'a').run(
    (lock) => new Promise(() => lock.lost.addEventListener('abort', () => note(lock.endedBy))),
    { maxMs: 1_000 },
  );
  const refused = assert.rejects(hanging, DeadlineError);
  await cluster.advance(100);
  await cluster.advanceUntil(
    new Mutex(cluster.client(), 'a').run(() => note('next')),
    30_000,
  );
  await refused;
  assert.deepEqual(ends, [
    ['loss', 11],
    ['next', 26],
  ]);
});

test('locks that are acquired in opposite order end with an error that names both', async () => {
  await using cluster = await createTestCluster();
  const [one, two] = [await Session.open(cluster.client()), await Session.open(cluster.client())];
  const transfer = (session: Session, from: string, to: string): Promise<string> =>
    new Mutex(session, from).run(async () => {
      await pause(session.client.clock, 100);
      return new Mutex(session, to).run(() => `${from} to ${to}`);
    });
  const both = Promise.allSettled([transfer(one, 'ada', 'bob'), transfer(two, 'bob', 'ada')]);
  const results = await cluster.advanceUntil(both, 10_000);
  const failed = results.flatMap((each) => (each.status === 'rejected' ? [each.reason] : []));
  assert.equal(failed.length, 1);
  assert.ok(failed[0] instanceof DeadlockError);
  assert.match(failed[0].message, /holds "(ada|bob)" and is waiting for "(ada|bob)", whose holder/);
});

test('work that is started under a lock and not awaited is no deadlock', async () => {
  await using cluster = await createTestCluster();
  const [one, two] = [await Session.open(cluster.client()), await Session.open(cluster.client())];
  const { clock } = one.client;
  let mail: Promise<string> | undefined;
  const first = new Mutex(one, 'order').run(async () => {
    await pause(clock, 500);
    mail = new Mutex(one, 'invoice').run(() => 'mailed');
    await pause(clock, 30_000);
  });
  const second = new Mutex(two, 'invoice').run(async () => {
    await pause(clock, 1_500);
    return new Mutex(two, 'order').run(() => 'both');
  });
  assert.equal(await cluster.advanceUntil(second, 40_000), 'both');
  assert.equal(await cluster.advanceUntil(mail ?? first, 5_000), 'mailed');
  await first;
});

test('a closing client gives locks to code outside running work, which may need it, and names the caller afterwards', async () => {
  await using cluster = await createTestCluster();
  const [one, two] = [cluster.client(), cluster.client()];
  const { clock } = one;
  const session = await Session.open(one);
  const held = await new Mutex(await Session.open(two), 'held').acquire();
  // Neither the pool nor the queued wait belong to the async context of the running task.
  let submit = (): void => {};
  const pool = new Promise<void>((resolve) => {
    submit = resolve;
  }).then(() => new Mutex(session, 'pool').run(() => 'from the pool'));
  const queued = new Mutex(session, 'held').run(() => 'from the queue');
  const task = new Mutex(session, 'task').run(async () => {
    await new Promise((resolve) => one.closing.addEventListener('abort', resolve));
    await pause(clock, 2_000);
    submit();
    await held.release();
    return Promise.all([pool, queued]);
  });
  await cluster.advance(1_000);
  const closed = one.close({ drainMs: 20_000 });
  assert.deepEqual(await cluster.advanceUntil(task, 5_000), ['from the pool', 'from the queue']);
  await closed;
  const namedCaller = async (): Promise<unknown> => new Mutex(session, 'late').run(() => {});
  await assert.rejects(namedCaller(), ({ stack }: Error) => /namedCaller/.test(stack ?? ''));
});

test('loops that always have a lock do not keep a client open, and none of their tasks is cut off', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const session = await Session.open(client);
  const [began, ended] = [[] as string[], [] as string[]];
  const loop = async (name: string, ms: number): Promise<void> => {
    for (;;) {
      await new Mutex(session, name).run(async () => {
        began.push(name);
        await pause(client.clock, ms);
        ended.push(name);
      });
    }
  };
  const loops = [loop('a', 300), loop('b', 500), loop('c', 700)];
  const refused = Promise.all(
    loops.map((each) => assert.rejects(each, (error: Error) => error instanceof ClosedError)),
  );
  await cluster.advance(2_000);
  await cluster.advanceUntil(client.close({ drainMs: 60_000 }), 3_000);
  await refused;
  assert.deepEqual(ended.sort(), began.sort());
});

for (const how of ['acquire', 'tryAcquire'] as const) {
  test(`with drainMs, close waits for the release of a lock from ${how}`, async () => {
    await using cluster = await createTestCluster();
    const [one, two] = [cluster.client(), cluster.client()];
    const lock = await new Mutex(one, 'import')[how]();
    const closed = one.close({ drainMs: 25_000 });
    await cluster.advance(20_000);
    assert.equal(await new Mutex(two, 'import').tryAcquire(), undefined);
    assert.equal(await lock?.release(), true);
    await cluster.advanceUntil(closed, 100);
    assert.ok(await new Mutex(two, 'import').tryAcquire());
  });
}

test('a lock still held after drainMs is freed only when its lease expires; without drainMs, immediately', async () => {
  await using cluster = await createTestCluster();
  for (const [options, leastMs, mostMs] of [
    [{ drainMs: 2_000 }, 8_000, 13_000],
    [{}, 0, 100],
  ] as const) {
    const [one, two] = [cluster.client(), cluster.client()];
    const writer = await new RwLock(one, 'import').write.acquire();
    const began = cluster.now;
    const [downgraded] = [writer.downgrade(), one.close(options)];
    await cluster.advanceUntil(new RwLock(two, 'import').write.run(() => {}));
    assert.ok(
      cluster.now - began >= leastMs && cluster.now - began <= mostMs,
      `${cluster.now - began} ms`,
    );
    assert.equal((await downgraded).endedBy, 'close');
  }
});

test('a task that closes its client with drainMs does not wait for its own lock', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const task = new Mutex(client, 'a').run(() => client.close({ drainMs: 25_000 }));
  await cluster.advanceUntil(assert.rejects(task, LockLostError), 1_000);
});

for (const limit of [1, 3]) {
  test(`no queued task starts after the ${limit} that ran at the close have ended, and none is cut off`, async () => {
    await using cluster = await createTestCluster({ networkDelayMs: 1 });
    const [one, two] = [cluster.client(), cluster.client()];
    const lockOf = (client: typeof one) =>
      limit === 1 ? new Mutex(client, 'a') : new Semaphore(client, 'a', { limit });
    const [starts, ends] = [[] as number[], [] as number[]];
    const tasks = Array.from({ length: 30 }, () =>
      lockOf(one).run(async () => {
        await pause(one.clock, 1_000 + 300 * (starts.push(cluster.now) % 3));
        ends.push(cluster.now);
      }),
    );
    const results = Promise.allSettled(tasks);
    await cluster.advance(500);
    await cluster.advanceUntil(one.close(), 3_500);
    const firstEnded = ends[limit - 1] ?? 0;
    assert.deepEqual(
      starts.filter((at) => at >= firstEnded),
      [],
    );
    const errors = (await results).flatMap((each) =>
      each.status === 'rejected' ? [each.reason.name] : [],
    );
    assert.deepEqual(errors, Array(30 - starts.length).fill('ClosedError'));
    assert.ok(await cluster.advanceUntil(lockOf(two).tryAcquire()));
  });
}

test('tryRun runs a task only if the lock is free, and a closing client waits for it', async () => {
  await using cluster = await createTestCluster();
  const [one, two] = [cluster.client(), cluster.client()];
  const running = new Mutex(one, 'a').tryRun(() => pause(one.clock, 3_000));
  await cluster.advance(100);
  const closed = one.close();
  await cluster.advance(2_000);
  assert.equal(await new Mutex(two, 'a').tryRun(() => assert.fail('it ran')), undefined);
  await cluster.advanceUntil(closed);
  assert.deepEqual(await running, { result: undefined });
  assert.deepEqual(await new Mutex(two, 'a').tryRun(() => 7), { result: 7 });
});

test('a plain close waits 5 s for a task, and then frees the locks of other sessions', async () => {
  await using cluster = await createTestCluster();
  const [one, two] = [cluster.client(), cluster.client()];
  const idle = await Session.open(one);
  await one.put('idle', '', { lease: idle.leaseId });
  void new Mutex(one, 'hangs').run(() => new Promise(() => {}));
  await cluster.advance(100);
  const closed = one.close();
  await cluster.advance(4_900);
  assert.ok(await one.get('idle'), 'the client still accepts calls');
  await cluster.advanceUntil(closed, 200);
  assert.equal(await two.get('idle'), undefined);
  assert.equal(await new Mutex(two, 'hangs').tryAcquire(), undefined);
  await assert.rejects(one.get('idle'), ClosedError);
});

test('a later call of close does not shorten the time, also if a listener of closing makes it', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const lock = await new Mutex(client, 'a').acquire();
  client.closing.addEventListener('abort', () => client.close({ drainMs: 0 }));
  const closed = Promise.all([client.close({ drainMs: 25_000 }), client.close()]);
  await cluster.advance(20_000);
  assert.equal(await lock.release(), true);
  await cluster.advanceUntil(closed, 100);
});

for (const first of [{}, { drainMs: 1_000 }]) {
  test(`a longer drainMs wins over an earlier close(${JSON.stringify(first)}), also for locks from acquire`, async () => {
    await using cluster = await createTestCluster();
    const client = cluster.client();
    const lock = await new Mutex(client, 'a').acquire();
    const task = new Mutex(client, 'b').run(() => pause(client.clock, 10_000).then(() => 'done'));
    await cluster.advance(100);
    const closed = client.close(first);
    await cluster.advance(500);
    void client.close({ drainMs: 25_000 });
    await cluster.advance(20_000);
    assert.deepEqual([await task, await lock.release()], ['done', true]);
    await cluster.advanceUntil(closed, 100);
  });
}

test('closing a session frees its locks without waiting for their tasks', async () => {
  await using cluster = await createTestCluster();
  const session = await Session.open(cluster.client());
  const task = new Mutex(session, 'a').run(() => pause(session.client.clock, 3_000));
  await cluster.advance(100);
  await session.close();
  assert.ok(await new Mutex(cluster.client(), 'a').tryAcquire());
  await cluster.advanceUntil(assert.rejects(task, LockLostError));
});

test('code that gets a lock from acquire during the close can take a second lock', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  void new Mutex(client, 'a').run(() => pause(client.clock, 500));
  void new Mutex(client, 'other').run(() => pause(client.clock, 1_500));
  const request = async (): Promise<string> => {
    await using _ = await new Mutex(client, 'a').acquire();
    await pause(client.clock, 2_000);
    return await new Mutex(client, 'b').run(() => 'both');
  };
  const ends = Promise.all([request(), assert.rejects(request(), ClosedError)]);
  await cluster.advance(100);
  await cluster.advanceUntil(client.close({ drainMs: 25_000 }), 3_000);
  assert.equal((await ends)[0], 'both');
});

test('loops around acquire do not keep each other going during the close', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const loop = async (ms: number): Promise<void> => {
    for (;;) {
      await using _ = await new Mutex(client, `every ${ms}`).acquire();
      await pause(client.clock, ms);
    }
  };
  const ends = Promise.all([310, 530, 710].map((ms) => assert.rejects(loop(ms), ClosedError)));
  await cluster.advance(2_000);
  await cluster.advanceUntil(client.close({ drainMs: 60_000 }), 3_000);
  await ends;
});

test('a task that begins during the close, and fails by its signal, throws a ClosedError', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  void new Mutex(client, 'other').run(() => pause(client.clock, 2_000));
  const work = (): Promise<unknown> =>
    new Mutex(client, 'a')
      .run(({ signal }) => once(new EventTarget(), 'never', { signal }))
      .catch(({ name }: Error) => name);
  const names = Promise.all([work(), work()]);
  await cluster.advance(100);
  await cluster.advanceUntil(client.close());
  assert.deepEqual(await names, ['AbortError', 'ClosedError']);
});

for (const isCaller of [false, true]) {
  test(`close() ${isCaller ? 'skips' : 'awaits'} a task of session.waitUntil() that ${isCaller ? 'has' : 'has not'} called it`, async () => {
    await using cluster = await createTestCluster();
    const client = cluster.client();
    const session = await cluster.advanceUntil(Session.open(client));
    let isOver = false;
    const task = pause(cluster.clock, 5_000).then(() => {
      isOver = true;
    });
    session.waitUntil(task, () => isCaller);
    await cluster.advanceUntil(client.close({ drainMs: 20_000 }));
    assert.equal(isOver, !isCaller);
  });
}
