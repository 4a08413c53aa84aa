/** A hung holder and failing leaders are visible, and their healthy look-alikes are not reported. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Client, op, pause, Space } from '@lockstep/client';
import { Election, PeriodicJob } from '@lockstep/election';
import { hungHoldersOf, problemsOf, QueueMonitor } from '@lockstep/election/internal';
import { acquireAll, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { NodeProcess } from '../../../test/support/contests/node-process.ts';
import { warningsOf } from '../../../test/support/warnings.ts';

const minute = 60_000;
const nothing = (): void => {};
const forever = (): Promise<never> => new Promise(nothing);
const who = { identity: 'web-1' };

async function setUp(t: TestContext) {
  warningsOf(t);
  const cluster = await startCluster(t, 1);
  const process = new NodeProcess(cluster);
  const observer = cluster.client();
  const stop = new AbortController();
  t.after(() => {
    stop.abort();
    process.kill();
  });
  const now = (): number => cluster.clock.wall();
  const monitor = new QueueMonitor(observer, { signal: stop.signal, now });
  monitor.follow([{ prefix: '' }]);
  /** Lets time pass, and returns the hung holders at its end. */
  const hungAfter = async (ms: number): Promise<string[]> => {
    await cluster.advance(ms);
    const all = (await monitor.refresh()) ?? assert.fail('still scanning');
    return all.flatMap((one) =>
      hungHoldersOf(one).map(({ holder }) => {
        assert.equal(problemsOf(one, now())[0]?.kind, 'hung');
        return `${holder.identity} holds ${one.name}`;
      }),
    );
  };
  const marks = async (): Promise<string[]> =>
    (await observer.range({ prefix: '' })).kvs
      .map(({ key }) => key)
      .filter((key) => key.includes('.lockstep-'));
  return { cluster, process, client: process.client, observer, monitor, hungAfter, marks };
}

function startJob(client: Client, name: string, maxMs?: number): void {
  new PeriodicJob(client, name, { everyMs: 86_400_000, maxMs, task: forever, ...who })
    .run({ onError: nothing })
    .catch(nothing);
}

for (const [what, take] of Object.entries<(client: Client) => unknown>({
  mutex: (client) => new Mutex(client, 'db', who).acquire(),
  'read lock': (client) => new RwLock(client, 'db', who).read.acquire(),
  'write lock': (client) => new RwLock(client, 'db', who).write.acquire(),
  permit: (client) => new Semaphore(client, 'db', { limit: 2, ...who }).acquire(),
  job: (client) => startJob(client, 'db'),
  'term with a long TTL': (client) => new Election(client, 'db', { ttl: 30, ...who }).campaign(),
})) {
  test(`the blocked holder of a ${what} is reported after a minute, until it continues`, async (t) => {
    const { process, client, observer, hungAfter, marks } = await setUp(t);
    await take(client);
    assert.deepEqual(await hungAfter(5 * minute), []);
    process.suspend('loop');
    assert.deepEqual(await hungAfter(50_000), []);
    assert.deepEqual(await hungAfter(30_000), ['web-1 holds db']);
    assert.equal((await marks()).length, 1);
    const listed = await new Space(observer, 'db/').list();
    assert.doesNotMatch(JSON.stringify(listed), /lockstep-/);
    process.resume();
    assert.deepEqual(await hungAfter(5_000), []);
    assert.deepEqual(await marks(), []);
  });
}

test('a hang is reported once the last maxMs of its process has run out', async (t) => {
  const { cluster, process, client, observer, hungAfter, marks } = await setUp(t);
  await acquireAll([new Mutex(client, 'a', who), new Mutex(client, 'b', who)]);
  startJob(client, 'nightly', 10 * minute);
  await cluster.advance(1_000);
  process.suspend('loop');
  assert.deepEqual(await hungAfter(10 * minute), []);
  assert.equal((await new Mutex(observer, 'a').inspect()).holder?.blocked?.isWithinMaxMs, true);
  assert.deepEqual(await hungAfter(minute), ['web-1 holds a', 'web-1 holds b']);
  await observer.delete((await new Mutex(observer, 'a').inspect()).holder?.key ?? '');
  await cluster.advance(5_000);
  assert.deepEqual(
    (await marks()).map((key) => key[0]),
    ['b'],
  );
});

test('a reported writer can still write, and its waiters take their turns', async (t) => {
  const { cluster, process, client, observer, hungAfter } = await setUp(t);
  const lock = await new RwLock(client, 'db', who).write.acquire();
  process.suspend('loop');
  assert.deepEqual(await hungAfter(2 * minute), ['web-1 holds db']);
  const next = new RwLock(observer, 'db').write.run(() => 'mine');
  process.resume();
  await cluster.advanceUntil(lock.txn().do(op.put('k', 'v')).commit());
  await cluster.advanceUntil(lock.release());
  assert.equal(await cluster.advanceUntil(next, 100), 'mine');
});

for (const [what, lockOf] of Object.entries({
  mutex: (client: Client) => new Mutex(client, 'db', who),
  'write lock': (client: Client) => new RwLock(client, 'db', who).write,
  permit: (client: Client) => new Semaphore(client, 'db', { limit: 1, ...who }),
})) {
  test(`a timeout says for how long the holder of a ${what} has been blocked`, async (t) => {
    const { cluster, process, client, observer } = await setUp(t);
    await lockOf(client).acquire();
    process.suspend('loop');
    await assert.rejects(
      cluster.advanceUntil(lockOf(observer).acquire({ timeoutMs: 2 * minute }), 3 * minute),
      /"web-1" .*, and its event loop had been blocked for 11\d\.\d s$/,
    );
  });
}

for (const failsAfterMs of [0, 5_000, 130_000]) {
  test(`leaders that fail after ${failsAfterMs} ms are reported until they recover`, async (t) => {
    const { cluster, monitor } = await setUp(t);
    const failingMs = () => monitor.failingLeaders.durations(cluster.clock.wall()).get('e');
    let isBroken = true;
    const task = async (): Promise<void> => {
      await pause(cluster.clock, failsAfterMs);
      await (isBroken ? Promise.reject(new Error('no route')) : forever());
    };
    for (const client of [cluster.client(), cluster.client()])
      new Election(client, 'e').run(task, { restartOnError: true, onError() {} }).catch(nothing);
    await cluster.advance(10 * minute);
    assert.ok((failingMs() ?? 0) > 5 * minute);
    isBroken = false;
    await cluster.advance(4 * minute);
    assert.equal(failingMs(), undefined);
  });
}

test('a long rolling deploy is no failure, whatever the stopped tasks throw', async (t) => {
  const { cluster, monitor } = await setUp(t);
  let terms = 0;
  for (let at = 0; at < 5; at++) {
    const client = cluster.client();
    const running = new Election(client, 'e').run(async ({ signal }) => {
      terms++;
      await pause(cluster.clock, minute, signal);
      throw new Error('the pool has been closed');
    });
    running.catch(nothing);
    await cluster.advance(20_000);
    await cluster.advanceUntil(client.close({ drainMs: 5_000 }));
  }
  assert.deepEqual([terms, monitor.failingLeaders.durations(cluster.clock.wall()).size], [5, 0]);
});

test("a failing leader writes no key that etcd's observers would take for a leader", async (t) => {
  const client = (await startCluster(t, 1)).client();
  await using watch = client.watch({ prefix: 'el' }, { noDelete: true });
  await watch.ready();
  await assert.rejects(
    new Election(client, 'el').run(() => assert.fail('broken')),
    /broken/,
  );
  await client.put('el.end', '');
  const keys = [];
  for await (const { key } of watch) if (keys.push(key) && key === 'el.end') break;
  assert.equal(keys.filter((key) => key.startsWith('el/')).length, 1);
  assert.equal(keys.filter((key) => key.includes('failed')).length, 1);
});
