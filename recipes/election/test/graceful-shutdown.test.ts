/** The two steps of a stop. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { pause } from '@lockstep/client';
import { announceStop } from '@lockstep/client/internal';
import { Election, inspectJob, type JobContext, PeriodicJob } from '@lockstep/election';
import { remarkOn } from '@lockstep/election/internal';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { NodeProcess } from '../../../test/support/contests/node-process.ts';
import type { ContextTask } from '../src/jobs/task-types.ts';

test('after the first step of a stop, another replica starts the run that is due', async (t) => {
  const cluster = await startCluster(t, 1);
  const log: string[] = [];
  const clients = ['a', 'b', 'c'].map(() => cluster.client());
  for (const [at, client] of clients.entries()) {
    const job = new PeriodicJob(client, 'job', {
      cron: '10 0 0 * * *',
      task: () => log.push(`run on ${at}`),
    });
    void job
      .run({ onError: (error) => log.push(String(error)) })
      .then(() => log.push(`${at} over`));
    await cluster.advance(1_000);
  }
  const stopping = clients.slice(0, 2);
  for (const client of stopping) announceStop(client, 25_000);
  await cluster.advance(12_000);
  assert.deepEqual(log, ['run on 2']);
  await cluster.advanceUntil(Promise.all(stopping.map((client) => client.close())));
  await cluster.advance(100);
  assert.deepEqual(log, ['run on 2', '0 over', '1 over']);
});

test('running work is asked to end only at the second step, and has the time of the first', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const log: string[] = [];
  const work = async ({ signal, lost }: Record<'signal' | 'lost', AbortSignal>): Promise<void> => {
    await pause(client.clock, 60_000, signal);
    log.push('asked');
    await pause(client.clock, 10_000);
    log.push(lost.aborted ? 'cut off' : 'done');
  };
  const running = [
    new PeriodicJob(client, 'job', { everyMs: 1_000, task: work }).run({ onError: () => {} }),
    new Election(client, 'leader').run(work),
  ];
  await cluster.advance(1_000);
  announceStop(client, 25_000);
  await cluster.advance(5_000);
  assert.deepEqual(log, []);
  await cluster.advanceUntil(Promise.all([client.close(), ...running]));
  assert.deepEqual(log, ['asked', 'asked', 'done', 'done']);
});

test('a candidate of election.run is not elected after the first step of a stop', async (t) => {
  const cluster = await startCluster(t, 1);
  const term = await new Election(cluster.client(), 'leader').campaign();
  const client = cluster.client();
  const election = new Election(client, 'leader');
  const running = election.run(() => assert.fail('it leads'));
  await cluster.advance(1_000);
  announceStop(client, 25_000);
  await term.resign();
  await cluster.advance(1_000);
  assert.deepEqual(await election.candidates(), []);
  await cluster.advanceUntil(Promise.all([client.close(), running]));
});

for (const how of ['its signal', 'a child that got the signal first'] as const) {
  test(`a rolling deploy uses up no retry of a task that ends by ${how}`, async (t) => {
    const cluster = await startCluster(t, 1);
    let child = new AbortController();
    const task = async ({ signal }: JobContext): Promise<void> => {
      child = new AbortController();
      const end = how === 'its signal' ? signal : child.signal;
      await pause(cluster.clock, 25_000, end);
      end.throwIfAborted();
    };
    const clients = [1, 2, 3, 4].map(() => cluster.client());
    for (const client of clients) {
      void new PeriodicJob(client, 'job', { everyMs: 3_600_000, retries: 1, task }).run({
        onError: () => {},
      });
      await cluster.advance(100);
    }
    for (const client of clients.slice(0, 3)) {
      await cluster.advance(10_000);
      child.abort();
      await cluster.advance(5);
      await cluster.advanceUntil(client.close({ drainMs: 25_000 }));
    }
    await cluster.advance(40_000);
    const { lastRun } = await inspectJob(cluster.client(), 'job');
    assert.deepEqual([lastRun?.state, lastRun?.attempt], ['succeeded', 4]);
  });
}

test('without retries, the next leader reports a stopped run as such, and does not repeat it', async (t) => {
  const cluster = await startCluster(t, 1);
  const log: string[] = [];
  const task = async ({ signal }: JobContext): Promise<void> => {
    log.push('began');
    await pause(cluster.clock, 25_000, signal);
    signal.throwIfAborted();
  };
  for (const name of ['a', 'b']) {
    const client = cluster.client();
    const job = new PeriodicJob(client, 'job', { everyMs: 3_600_000, task });
    void job.run({ onError: (error) => log.push(`${name}: ${error}`) });
    await cluster.advance(10_000);
    await cluster.advanceUntil(client.close({ drainMs: 25_000 }));
    const { lastRun, history = [] } = await inspectJob(cluster.client(), 'job');
    assert.deepEqual(
      [lastRun?.wasStopped, history.map(remarkOn)],
      [true, ['its process was stopped']],
    );
  }
  assert.match(
    log.join(),
    /^began,b: MissedRunError: [^,]* was interrupted and will not be retried: its process was stopped$/,
  );
});

/**
 * Stops one replica after another during a task that never ends. Returns the attempts that have
 * started.
 */
async function attemptsOfDeploys(
  t: TestContext,
  options: { readonly everyMs: number; readonly retries: number },
  end: 'drain' | 'kill',
): Promise<number[]> {
  const cluster = await startCluster(t, 1);
  const attempts: number[] = [];
  const task: ContextTask = ({ number, attempt }) =>
    new Promise(() => number === 1 && attempts.push(attempt));
  for (let turn = 0; turn < 13; turn++) {
    const process = new NodeProcess(cluster);
    const job = new PeriodicJob(process.client, 'job', {
      ...options,
      retryDelayMs: 0,
      ttl: 2,
      task,
    });
    job.run({ onError: () => {} }).catch(() => {});
    await cluster.advance(4_000);
    if (end === 'drain') await cluster.advanceUntil(process.client.close({ drainMs: 1_000 }));
    else {
      announceStop(process.client, 1_000);
      await cluster.advance(1_000);
    }
    process.kill();
  }
  return attempts;
}

for (const [what, options, end, count] of [
  ['uses no retry, up to ten times', { everyMs: 3_600_000, retries: 1 }, 'drain', 12],
  ['uses no retry if SIGKILL follows', { everyMs: 3_600_000, retries: 1 }, 'kill', 12],
  ['uses a retry once the next run is due', { everyMs: 12_000, retries: 1 }, 'drain', 4],
  ['does not repeat a run without retries', { everyMs: 3_600_000, retries: 0 }, 'drain', 1],
] as const) {
  test(`a graceful shutdown that cuts a task off ${what}`, async (t) => {
    const expected = Array.from({ length: count }, (_, at) => at + 1);
    assert.deepEqual(await attemptsOfDeploys(t, options, end), expected);
  });
}
