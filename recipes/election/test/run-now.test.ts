import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, DeadlineError, DeniedError, type WatchRequest } from '@lockstep/client';
import { inspectJob, MissedRunError, PeriodicJob, runJobNow } from '@lockstep/election';
import { cuttableClient, startCluster } from '../../../test/support/contests/contenders.ts';
import { gate } from './support/elections.ts';
import { join, type Start } from './support/periodic-jobs.ts';

const numbers = (starts: readonly Start[]): number[] => starts.map(({ run }) => run.number);

// biome-ignore lint/correctness/useYield: it fails before the first item.
async function* denied(): AsyncGenerator<never> {
  throw new DeniedError('permission_denied', 'permission denied');
}

async function keysOf(client: Client): Promise<string[]> {
  return (await client.range({ prefix: 'nightly.run-now' })).kvs.map(({ key }) => key);
}

for (const schedule of [{ everyMs: 60_000 }, { cron: '* * * * *' }] as const) {
  test(`runNow starts one run immediately and does not change the schedule of ${Object.keys(schedule)}`, async (t) => {
    const cluster = await startCluster(t, 1);
    const [end, at, runs] = [new AbortController(), [] as number[], [] as number[]];
    t.after(() => end.abort());
    const job = new PeriodicJob(cluster.client(), 'nightly', {
      ...(schedule as { everyMs: number }),
      task: ({ number }) => {
        at.push(Math.round(cluster.now / 1_000));
        runs.push(number);
      },
    });
    job.run({ signal: end.signal }).catch(() => {});
    await cluster.advance(70_000);
    const client = cluster.client();
    const before = at.length;
    const { number } = await cluster.advanceUntil(job.runNow());
    assert.equal(number, before + 1);
    await cluster.advance(1_000);
    const { lastRun } = await inspectJob(client, 'nightly');
    assert.deepEqual([lastRun?.isRequested, lastRun?.state], [true, 'succeeded']);
    await cluster.advance(60_000);
    assert.deepEqual(at.slice(-3), [60, 70, 120]);
    assert.deepEqual(
      runs,
      runs.map((_, index) => index + 1),
    );
    assert.deepEqual(await keysOf(client), []);
  });
}

test('requests during a run start one run each when it has finished', async (t) => {
  const cluster = await startCluster(t, 1);
  const starts: Start[] = [];
  const first = gate();
  const task = (): Promise<void> | undefined => (starts.length === 1 ? first.opened : undefined);
  join(t, cluster, { by: 'a', starts, task });
  await cluster.advance(1_000);
  const requests = [1, 2].map(() => runJobNow(cluster.client(), 'nightly'));
  await cluster.advance(5_000);
  assert.deepEqual(numbers(starts), [1]);
  first.open();
  const runs = await cluster.advanceUntil(Promise.all(requests));
  assert.deepEqual(runs.map(({ number }) => number).sort(), [2, 3]);
  await cluster.advance(20_000);
  assert.deepEqual(numbers(starts), [1, 2, 3]);
});

test('runNow withdraws a request that no leader could start in time, and says why', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const request = async (message: RegExp): Promise<void> => {
    const isExpected = (error: unknown) =>
      error instanceof DeadlineError && message.test(error.message);
    await cluster.advanceUntil(assert.rejects(runJobNow(client, 'nightly'), isExpected));
    assert.deepEqual(await keysOf(client), []);
  };
  await request(
    /a run of "nightly" could not start within 10000 ms.*: no process is running this job/,
  );
  const starts: Start[] = [];
  const work = gate();
  join(t, cluster, { by: 'a', starts, task: () => work.opened });
  await cluster.advance(1_000);
  await request(/run 1 is still in progress/);
  const stop = new AbortController();
  const aborted = runJobNow(client, 'nightly', { signal: stop.signal });
  const rejected = assert.rejects(aborted, /enough/);
  await cluster.advance(1_000);
  stop.abort(new Error('enough'));
  await cluster.advanceUntil(rejected);
  work.open();
  await cluster.advance(10_000);
  assert.deepEqual(numbers(starts), [1]);
});

test('the next leader starts a requested run, or reports it if it was interrupted', async (t) => {
  const cluster = await startCluster(t, 1);
  const starts: Start[] = [];
  const errors: unknown[] = [];
  const { client, cutOff } = cuttableClient(cluster);
  const { opened } = gate();
  const task = (): Promise<void> | undefined => (starts.length === 3 ? opened : undefined);
  join(t, cluster, { by: 'a', starts, client });
  await cluster.advance(1_000);
  cutOff(true);
  const second = cuttableClient(cluster);
  join(t, cluster, { by: 'b', starts, client: second.client, task });
  const options = { timeoutMs: 30_000 };
  const run = runJobNow(cluster.client(), 'nightly', options);
  assert.equal((await cluster.advanceUntil(run)).number, 2);
  await cluster.advanceUntil(runJobNow(cluster.client(), 'nightly', options));
  await cluster.advance(1_000);
  second.cutOff(true);
  join(t, cluster, { by: 'c', starts, errors });
  await cluster.advance(20_000);
  assert.deepEqual(
    starts.map(({ by }) => by),
    ['a', 'b', 'b'],
  );
  assert.equal(errors.length, 1);
  assert.ok(errors[0] instanceof MissedRunError && errors[0].wasStarted);
});

test('a job whose user may not watch requests runs as scheduled, and reports it once', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const watch = client.watch.bind(client);
  t.mock.method(client, 'watch', (request: WatchRequest) => {
    const isAllowed = !JSON.stringify(request).includes('nightly.run-now');
    return isAllowed ? watch(request) : denied();
  });
  const [starts, errors] = [[] as Start[], [] as unknown[]];
  join(t, cluster, { by: 'a', starts, errors, client });
  await cluster.advance(121_000);
  assert.deepEqual(numbers(starts), [1, 2, 3]);
  assert.equal(errors.length, 1);
  assert.match(
    String(errors[0]),
    /"nightly" will respond to runNow\(\) and resume\(\) only after a delay/,
  );
});

test('runNow refuses invalid options and names', async (t) => {
  const client = (await startCluster(t, 1)).client();
  await assert.rejects(runJobNow(client, ''), /is empty/);
  await assert.rejects(runJobNow(client, 'nightly', { timeoutMs: 0 }), /timeoutMs is 0/);
});
