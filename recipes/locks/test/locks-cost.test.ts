/** Counts the WebSocket frames between clients and the cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, Session } from '@lockstep/client';
import { type Lock, Mutex, Semaphore } from '@lockstep/locks';
import type { TestCluster } from '@lockstep/server/testing';
import { startCluster } from '../../../test/support/contests/contenders.ts';

interface Counted {
  readonly session: Session;
  /** The number of notifications of a turn, and of events received by each watch. */
  wakeUps(): number;
  /** The number of requests with this method. */
  requests(method: string): number;
  /** The number of received frames that contain a key. */
  framesWithKeys(): number;
  receivedBytes(): number;
}

/** Returns a new client, with a counter for its frames. */
async function counted(cluster: TestCluster, ttl = 10): Promise<Counted> {
  let wakeUps = 0;
  let receivedBytes = 0;
  let framesWithKeys = 0;
  const requests = new Map<string, number>();
  const { dial } = cluster.clientOptions();
  const client = cluster.client({
    dial: (url, handler) => {
      const transport = dial(url, {
        opened: () => handler.opened(),
        closed: (end) => handler.closed(end),
        alive: () => handler.alive(),
        frame: (text) => {
          receivedBytes += text.length;
          if (text.includes('"key":')) framesWithKeys++;
          for (const { method, params } of messagesIn(text)) {
            if (method === 'watch.events') wakeUps += params?.watchIds?.length ?? 0;
            if (method === 'watch.turn') wakeUps++;
          }
          handler.frame(text);
        },
      });
      return {
        send: (frames) => {
          for (const { method = '' } of frames.flatMap(messagesIn)) {
            requests.set(method, (requests.get(method) ?? 0) + 1);
          }
          transport.send(frames);
        },
        close: () => transport.close(),
      };
    },
  });
  const session = await Session.open(client, { ttl });
  return {
    session,
    receivedBytes: () => receivedBytes,
    wakeUps: () => wakeUps,
    framesWithKeys: () => framesWithKeys,
    requests: (method) => requests.get(method) ?? 0,
  };
}

interface Message {
  readonly method?: string;
  readonly params?: { readonly watchIds?: readonly number[] };
}

/** A frame contains a message or an array of messages. */
function messagesIn(text: string): readonly Message[] {
  const frame: Message | readonly Message[] = JSON.parse(text);
  return Array.isArray(frame) ? frame : [frame as Message];
}

test('a free lock takes one request and its release another, and no response contains a key', async (t) => {
  const { session, requests, framesWithKeys } = await counted(await startCluster(t, 1));
  const lock = await new Mutex(session, 'free').acquire();
  await lock.release();
  const methods = ['kv.put', 'kv.deleteRange', 'kv.txn', 'kv.range', 'watch.create'];
  assert.deepEqual(methods.map(requests), [1, 1, 0, 0, 0]);
  assert.equal(framesWithKeys(), 0);
});

test('a lock with a wait takes one request too, with no read and no watch', async (t) => {
  const cluster = await startCluster(t, 1);
  const [first, second, third] = [
    await counted(cluster),
    await counted(cluster),
    await counted(cluster),
  ];
  const held = await new Mutex(first.session, 'a').acquire();
  const runs = [second, third].map(({ session }) => new Mutex(session, 'a').run(() => {}));
  await cluster.advance(1_000);
  await cluster.advanceUntil(Promise.all([held.release(), ...runs]));
  const methods = ['kv.put', 'kv.deleteRange', 'kv.txn', 'kv.range', 'watch.create', 'watch.turn'];
  for (const { requests } of [second, third])
    assert.deepEqual(methods.map(requests), [1, 1, 0, 0, 0, 0]);
});

test('a release of a lock sends an event only to the next client in the queue', async (t) => {
  const cluster = await startCluster(t, 1);
  const processes = await Promise.all(Array.from({ length: 10 }, () => counted(cluster)));
  const [first] = processes;
  assert.ok(first !== undefined);
  let holder = await new Mutex(first.session, 'queue').acquire();
  const taken: { readonly lock: Lock; readonly by: Counted }[] = [];
  for (let round = 0; round < 20; round++) {
    for (const by of processes) {
      new Mutex(by.session, 'queue').acquire().then(
        (lock) => taken.push({ lock, by }),
        () => {},
      );
    }
  }
  await cluster.advance(1_000);
  const { waiting } = await new Mutex(first.session, 'queue').inspect();
  assert.equal(waiting.length, 200);
  assert.deepEqual(
    processes.map(({ wakeUps }) => wakeUps()),
    processes.map(() => 0),
    'no client gets an event when another client enters the queue',
  );
  for (let release = 1; release <= 15; release++) {
    const before = processes.map(({ wakeUps }) => wakeUps());
    await holder.release();
    await cluster.advance(200);
    assert.equal(taken.length, release);
    const { lock, by } = taken[release - 1] ?? assert.fail();
    assert.equal(lock.token, waiting[release - 1]?.token, 'first come, first served');
    assert.deepEqual(
      processes.map(({ wakeUps }, at) => wakeUps() - (before[at] ?? 0)),
      processes.map((each) => (each === by ? 1 : 0)),
    );
    holder = lock;
  }
});

test('a client that leaves the queue ends its own wait, and wakes only the client behind it', async (t) => {
  const cluster = await startCluster(t, 1);
  const processes = await Promise.all(Array.from({ length: 6 }, () => counted(cluster)));
  const [first, ...others] = processes;
  assert.ok(first !== undefined);
  await new Mutex(first.session, 'queue').acquire();
  const giveUp = new AbortController();
  const ends: Promise<unknown>[] = [];
  for (const [at, { session }] of others.entries()) {
    const options = at === 2 ? { signal: giveUp.signal } : {};
    ends.push(new Mutex(session, 'queue').acquire(options).catch(() => {}));
    await cluster.advance(100);
  }
  giveUp.abort(new Error('changed my mind'));
  await cluster.advance(1_000);
  assert.deepEqual(
    processes.map(({ wakeUps }) => wakeUps()),
    [0, 0, 0, 1, 1, 0],
  );
});

test('a session with a thousand locks sends as many lease renewals as a session without locks', async (t) => {
  const cluster = await startCluster(t, 1);
  const ttl = 30;
  const [many, none] = [await counted(cluster, ttl), await counted(cluster, ttl)];
  const locks: Lock[] = [];
  for (let batch = 0; batch < 10; batch++) {
    const names = Array.from({ length: 100 }, (_, at) => `lock-${batch}-${at}`);
    locks.push(
      ...(await Promise.all(names.map((name) => new Mutex(many.session, name).acquire()))),
    );
  }
  await cluster.advance(1_000);
  const wakeUps = many.wakeUps();
  assert.ok(wakeUps <= locks.length, 'a shared watch may begin before the creation of a key');
  const before = [many, none].map(({ requests }) => requests('lease.keepAlive'));
  await cluster.advance(ttl * 1_000);
  const renewals = [many, none].map(
    ({ requests }, at) => requests('lease.keepAlive') - (before[at] ?? 0),
  );
  assert.deepEqual(renewals, [3, 3]);
  for (const lock of locks) lock.assertHeld();
  assert.equal(many.wakeUps(), wakeUps);
});

test('a permit costs as many bytes among 300 holders as among 30', async (t) => {
  const cluster = await startCluster(t, 1);
  const bytesAmong = async (length: number): Promise<number> => {
    const { session, receivedBytes } = await counted(cluster);
    const semaphore = new Semaphore(session, `among-${length}`, { limit: 1_000 });
    const acquire = () => semaphore.acquire({ onQueued: () => assert.fail('a permit is free') });
    await cluster.advanceUntil(Promise.all(Array.from({ length }, acquire)));
    return receivedBytes() / length;
  };
  const [few, many] = [await bytesAmong(30), await bytesAmong(300)];
  assert.ok(many < few * 1.5, `${few} and ${many} bytes`);
});

test('a waiter learns its place with as many bytes among 100 waiters as among 10', async (t) => {
  const cluster = await startCluster(t, 1);
  const bytesAmong = async (length: number): Promise<number> => {
    const { session, receivedBytes } = await counted(cluster);
    const mutex = new Mutex(session, `among-${length}`);
    await mutex.acquire();
    const expected = Array.from({ length }, (_, at) => at + 1);
    const places = expected.map(
      () => new Promise((onQueued, reject) => mutex.acquire({ onQueued }).catch(reject)),
    );
    assert.deepEqual(await cluster.advanceUntil(Promise.all(places)), expected);
    return receivedBytes() / length;
  };
  const [few, many] = [await bytesAmong(10), await bytesAmong(100)];
  assert.ok(many < few * 1.5, `${few} and ${many} bytes`);
});

test('a client that is closed right after a lock leaves no timer that delays the exit', async (t) => {
  const cluster = await startCluster(t);
  const options = cluster.clientOptions();
  const timers = new Set<{ ms: number }>();
  const { clock } = options;
  const after = clock.after.bind(clock);
  t.mock.method(clock, 'after', (ms, run) => {
    const timer = { ms };
    timers.add(timer);
    const cancel = after(ms, () => timers.delete(timer) && run());
    return () => timers.delete(timer) && cancel();
  });
  const client = new Client(options);
  await new Mutex(client, 'a').run(() => {});
  await client.close();
  assert.deepEqual([...timers], []);
});

for (const isShared of [true, false]) {
  test(`releasing a permit costs as many bytes with 200 waiters as with 70, ${isShared ? 'in two clients' : 'each in its own client'}`, async (t) => {
    const bytesWith = async (length) => {
      const cluster = await startCluster(t, 1);
      const processes = await Promise.all(
        Array.from({ length: isShared ? 2 : length }, () => counted(cluster)),
      );
      const held = [];
      for (let at = 0; at < length; at++) {
        const { session } = processes[at % processes.length];
        new Semaphore(session, 'a', { limit: 3 }).acquire().then(
          (permit) => held.push(permit),
          () => {},
        );
        await cluster.advance(1);
      }
      const total = () => processes.reduce((sum, { receivedBytes }) => sum + receivedBytes(), 0);
      const before = total();
      for (let at = 0; at < 30; at++) {
        await held[at].release();
        await cluster.advance(1);
      }
      assert.equal(held.length, 33);
      return total() - before;
    };
    const [few, many] = [await bytesWith(70), await bytesWith(200)];
    assert.ok(many < few * 1.1, `${few} and ${many} bytes`);
  });
}
