/** The two steps of a stop. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { announceStop } from '@lockstep/client/internal';
import { Election, PeriodicJob } from '@lockstep/election';
import { startCluster } from '../../../test/support/contenders.ts';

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
