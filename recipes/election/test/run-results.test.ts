/** What is recorded for a task that returns after a shutdown or a loss. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { type Client, pause } from '@lockstep/client';
import { inspectJob, type JobContext, PeriodicJob } from '@lockstep/election';
import { Mutex } from '@lockstep/locks';
import { startCluster } from '../../../test/support/contests/contenders.ts';

interface Tools {
  readonly client: Client;
  /** Takes ten seconds, unless the signal aborts. */
  work(signal?: AbortSignal): Promise<void>;
}

interface Row {
  task(context: JobContext, tools: Tools): Promise<unknown>;
  readonly cause?: 'loss';
  /** The run's result without retries, and whether it is repeated with them. */
  readonly expected: readonly ['succeeded' | 'interrupted', 'once' | 'repeated'];
}

const rows: Readonly<Record<string, Row>> = {
  'checks its signal first, and then finishes': {
    task: async ({ signal }, { work }) => signal.aborted || work(),
    expected: ['succeeded', 'repeated'],
  },
  'ignores its signal behind a wrapper': {
    task: ({ ...copy }, { work }) => work().then(() => copy.token),
    expected: ['succeeded', 'repeated'],
  },
  'returns because aborted is true': {
    task: ({ signal }, { work }) => work().then(() => signal.aborted),
    expected: ['interrupted', 'repeated'],
  },
  'follows only lost': {
    task: ({ lost }, { work }) => work(lost).then(() => lost.aborted),
    expected: ['succeeded', 'once'],
  },
  'takes lost, but stops in a listener of its signal': {
    task: ({ lost, signal }, { work }) => work(signal).then(() => lost),
    expected: ['succeeded', 'repeated'],
  },
  'stops on the signal of an inner mutex': {
    task: (_, { client, work }) => new Mutex(client, 'db').run(({ signal }) => work(signal)),
    expected: ['succeeded', 'repeated'],
  },
  'follows only lost, inside a mutex and with writes': {
    task: ({ lost }, { client, work }) =>
      new Mutex(client, 'db').run(() => work(lost).then(() => client.put('sent', ''))),
    expected: ['succeeded', 'once'],
  },
  'takes lost, but stops on the signal of an inner mutex': {
    task: ({ lost }, { client, work }) =>
      new Mutex(client, 'db').run(({ signal }) => work(signal).then(() => lost)),
    expected: ['succeeded', 'repeated'],
  },
  'takes lost, but stops because the client is closing': {
    task: ({ lost }, { client, work }) => work(lost).then(() => client.closing.aborted),
    expected: ['succeeded', 'repeated'],
  },
  'finishes, and then prints its argument': {
    task: (context, { work }) => work().then(() => inspect(context)),
    expected: ['succeeded', 'repeated'],
  },
  'returns because lost has aborted': {
    task: ({ lost }, { work }) => work(lost).then(() => lost.aborted),
    cause: 'loss',
    expected: ['interrupted', 'repeated'],
  },
  'stops in a listener of lost': {
    task: ({ lost }, { work }) => work(lost),
    cause: 'loss',
    expected: ['succeeded', 'repeated'],
  },
};

for (const [what, { task, cause, expected }] of Object.entries(rows)) {
  test(`a task that ${what}: ${expected[0]} without retries, ${expected[1]} with them`, async (t) => {
    const outcomes = [];
    for (const retries of [0, 1]) {
      const cluster = await startCluster(t, 1);
      const work = (signal?: AbortSignal): Promise<void> => pause(cluster.clock, 10_000, signal);
      const [first, second] = [cluster.client(), cluster.client()];
      let [calls, key] = [0, ''];
      for (const client of [first, second]) {
        const counted = (context: JobContext): unknown => {
          key = context.key;
          return ++calls === 1 && task(context, { client, work });
        };
        const job = new PeriodicJob(client, 'job', { everyMs: 3_600_000, retries, task: counted });
        void job.run({ onError: () => {} });
        await cluster.advance(1_000);
      }
      if (cause === 'loss') await second.delete(key);
      else await cluster.advanceUntil(first.close({ drainMs: 25_000 }));
      await cluster.advance(120_000);
      const { history = [] } = await inspectJob(second, 'job');
      outcomes.push(retries === 0 ? history[0]?.state : calls === 1 ? 'once' : 'repeated');
    }
    assert.deepEqual(outcomes, expected);
  });
}
