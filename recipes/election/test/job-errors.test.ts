/** What a job's `onError` learns besides the error. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, pause } from '@lockstep/client';
import {
  type CronJobOptions,
  type JobContext,
  type JobErrorContext,
  PeriodicJob,
  type PeriodicJobOptions,
} from '@lockstep/election';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { NodeProcess } from '../../../test/support/contests/node-process.ts';

const everyMs = 60_000;
const first = { job: 'mail', run: 1, attempt: 1 };

function fail(): never {
  throw new Error('connection refused');
}

function start(
  client: Client,
  options: PeriodicJobOptions | CronJobOptions,
): { job: PeriodicJob; seen: JobErrorContext[] } {
  const seen: JobErrorContext[] = [];
  const job = new PeriodicJob(client, 'mail', options);
  job.run({ onError: (_, context) => seen.push(context) }).catch(() => {});
  return { job, seen };
}

test('onError can tell a retry from a final failure', async (t) => {
  const cluster = await startCluster(t, 1);
  const { seen } = start(cluster.client(), { everyMs, retries: 1, task: fail });
  await cluster.advance(everyMs + 1_000);
  assert.deepEqual(seen, [
    { ...first, willRetry: true },
    { ...first, attempt: 2, willRetry: false },
    { ...first, run: 2, willRetry: true },
  ]);
});

test('a last attempt that fails in a graceful shutdown is not final', async (t) => {
  const cluster = await startCluster(t, 1);
  const task = ({ attempt, signal }: JobContext): Promise<void> =>
    attempt === 2 ? pause(cluster.clock, everyMs, signal).then(fail) : fail();
  const old = start(cluster.client(), { everyMs, retries: 1, task });
  await cluster.advance(6_000);
  await cluster.advanceUntil(old.job.stop());
  const next = start(cluster.client(), { everyMs, retries: 1, task });
  await cluster.advance(20_000);
  assert.deepEqual(old.seen.at(-1), { ...first, attempt: 2, willRetry: true });
  assert.deepEqual(next.seen, [{ ...first, attempt: 3, willRetry: false }]);
});

test('the next leader reports a crashed run as final', async (t) => {
  const cluster = await startCluster(t, 1);
  const process = new NodeProcess(cluster);
  start(process.client, { everyMs, task: () => new Promise(() => {}) });
  await cluster.advance(100);
  process.kill();
  const { seen } = start(cluster.client(), { everyMs, task: fail });
  await cluster.advance(20_000);
  assert.deepEqual(seen, [{ ...first, willRetry: false }]);
});

test('a retry that is dropped is reported as final', async (t) => {
  const cluster = await startCluster(t, 1);
  const options = { cron: '* * * * *', retries: 1, startWithinMs: 2_000, task: fail };
  cluster.jumpWallClock(59_000);
  const old = start(cluster.client(), options);
  await cluster.advance(2_000);
  await cluster.advanceUntil(old.job.stop());
  await cluster.advance(20_000);
  const { seen } = start(cluster.client(), options);
  await cluster.advance(1_000);
  assert.deepEqual(seen, [{ ...first, willRetry: false }]);
});

test('an overdue run is not a failure, and a missed run has no number', async (t) => {
  const cluster = await startCluster(t, 1);
  const task = (): Promise<void> => pause(cluster.clock, 75_000);
  const { seen } = start(cluster.client(), { everyMs, missed: 'skip', task });
  await cluster.advance(80_000);
  assert.deepEqual(seen, [first, { job: 'mail' }]);
});
