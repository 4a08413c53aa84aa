import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { PeriodicJob } from '@lockstep/election';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { NodeProcess } from '../../../test/support/contests/node-process.ts';

const succeed = () => {};
const fail = () => Promise.reject(new Error('no database'));
const hang = ({ signal }) => once(signal, 'abort').then(() => signal.throwIfAborted());

/** Starts the replicas in order, and returns who made each attempt of the first two runs. */
async function attemptsOf(t, replicas): Promise<string> {
  const cluster = await startCluster(t, 1);
  const warnings = t.mock.method(process, 'emitWarning', () => {});
  const [end, attempts] = [new AbortController(), []];
  t.after(() => end.abort());
  for (const [name, { task, ...options }] of Object.entries(replicas)) {
    const job = new PeriodicJob(cluster.client(), 'report', {
      cron: '* * * * *',
      retries: 1,
      retryDelayMs: 100,
      maxMs: 2_000,
      ...options,
      task: (context) => {
        attempts.push(`${name}${context.number}`);
        return task(context);
      },
    });
    job.run({ signal: end.signal, onError: () => {} }).catch(() => {});
    await cluster.advance(1_000);
  }
  await cluster.advance(140_000);
  assert.equal(warnings.mock.callCount(), 0);
  return attempts.join(' ');
}

const cases = [
  ['a retry leaves a replica that fails', { task: fail }, succeed, 'a1 b1 b2'],
  ['a retry leaves a replica that times out', { task: hang }, succeed, 'a1 b1 b2'],
  ['without retries, the next run moves', { task: fail, retries: 0 }, succeed, 'a1 b2'],
  ['a task that fails everywhere gets no extra attempts', { task: fail }, fail, 'a1 b1 a2 b2'],
  ['a healthy leader keeps the job', { task: succeed }, succeed, 'a1 a2'],
  ['a preferred replica keeps the job', { task: fail, priority: 1 }, succeed, 'a1 a1 a2 a2'],
];

for (const [title, a, task, expected] of cases) {
  test(title, async (t) => assert.equal(await attemptsOf(t, { a, b: { task } }), expected));
}

/** Returns how long after a failure a second replica retries, if it joins this much later. */
async function retryGapMs(t, aheadMs, joinsAfterMs) {
  const cluster = await startCluster(t, 1);
  const [first, second, starts] = [new AbortController(), new AbortController(), []];
  t.after(() => second.abort());
  const start = (client, signal) => {
    const task = async () => {
      if (starts.push(cluster.now) > 1) return;
      await pause(cluster.clock, 1_000);
      await fail();
    };
    const options = { everyMs: 86_400_000, retries: 1, retryDelayMs: 30_000, task };
    void new PeriodicJob(client, 'report', options).run({ signal, onError: () => {} });
  };
  start(cluster.client(), first.signal);
  await cluster.advance(1_000 + joinsAfterMs);
  start(new NodeProcess(cluster, { aheadMs }).client, second.signal);
  await cluster.advance(1_000);
  first.abort();
  await cluster.advance(60_000);
  return starts[1] - starts[0] - 1_000;
}

for (const aheadMs of [-3_600_000, -200, 0, 200, 3_600_000]) {
  test(`a standby whose clock is ${aheadMs} ms ahead waits for retryDelayMs`, async (t) => {
    const gapMs = await retryGapMs(t, aheadMs, -500);
    assert.ok(gapMs >= 30_000 && gapMs < 30_100, `${gapMs} ms`);
  });
}

test('a replica that starts during the retry delay waits only for the rest of it', async (t) => {
  const gapMs = await retryGapMs(t, 0, 20_000);
  assert.ok(gapMs >= 30_000 && gapMs < 30_100, `${gapMs} ms`);
});

test('a new replica with a slow clock waits for at most one more retry delay', async (t) => {
  const gapMs = await retryGapMs(t, -3_600_000, 20_000);
  assert.ok(gapMs >= 30_000 && gapMs < 51_100, `${gapMs} ms`);
});

test('restarts of one replica after another do not postpone a retry', async (t) => {
  const cluster = await startCluster(t, 1);
  const [replicas, starts] = [Array.from({ length: 4 }, () => new AbortController()), []];
  t.after(() => replicas[3].abort());
  const task = async () => {
    if (starts.push(cluster.now) > 1) return;
    await pause(cluster.clock, 1_000);
    await fail();
  };
  const options = { everyMs: 86_400_000, retries: 1, retryDelayMs: 30_000, task };
  for (const { signal } of replicas) {
    void new PeriodicJob(cluster.client(), 'report', options).run({ signal, onError: () => {} });
    await cluster.advance(100);
  }
  for (const replica of replicas.slice(0, 3)) {
    await cluster.advance(9_000);
    replica.abort();
  }
  await cluster.advance(60_000);
  const gapMs = starts[1] - starts[0] - 1_000;
  assert.ok(gapMs >= 30_000 && gapMs < 30_100, `${gapMs} ms`);
});
