/** No attempt starts beside a task that still works. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { pause } from '@lockstep/client';
import {
  type CronJobOptions,
  inspectJob,
  type JobContext,
  PeriodicJob,
  type PeriodicJobOptions,
} from '@lockstep/election';
import { remarkOn } from '@lockstep/election/internal';
import { Mutex } from '@lockstep/locks';
import type { TestCluster } from '@lockstep/server/testing';
import { cuttableClient, startCluster } from '../../../test/support/contenders.ts';
import { NodeProcess } from '../../../test/support/node-process.ts';

const daily = { everyMs: 86_400_000, retries: 3 };
const nothing = (): void => {};
type Work = (process: NodeProcess, context: JobContext) => unknown;

/** Two replicas, of which the first leads. Only the first attempt does the work. */
class Replicas {
  /** The replica and the second of each start. */
  readonly starts: string[] = [];
  readonly processes: readonly NodeProcess[];
  readonly #cluster: TestCluster;

  constructor(t: TestContext, cluster: TestCluster) {
    this.#cluster = cluster;
    this.processes = [new NodeProcess(cluster), new NodeProcess(cluster)];
    for (const process of this.processes) t.after(() => process.kill());
  }

  async start(
    name: string,
    options: Omit<PeriodicJobOptions, 'task'> | Omit<CronJobOptions, 'task'>,
    work: Work,
  ): Promise<void> {
    for (const [at, process] of this.processes.entries()) {
      const task = (context: JobContext): unknown => {
        this.starts.push(`${name} on ${'ab'[at]} at ${Math.round(this.#cluster.now / 1_000)}`);
        return context.attempt === 1 && work(process, context);
      };
      new PeriodicJob(process.client, name, { ...options, task })
        .run({ onError: nothing })
        .catch(nothing);
      await this.#cluster.advance(10);
    }
  }

  /** Blocks the event loop of a process. */
  async block(process: NodeProcess, ms: number): Promise<void> {
    process.suspend('loop');
    await pause(this.#cluster.clock, ms);
    process.resume();
  }

  async history(name: string): Promise<string[]> {
    const { history = [] } = await inspectJob(this.#cluster.client(), name);
    return history.map((one) => `${one.state}: ${remarkOn(one)}`);
  }
}

async function replicasOf(t: TestContext): Promise<[TestCluster, Replicas]> {
  const cluster = await startCluster(t, 1);
  return [cluster, new Replicas(t, cluster)];
}

const overlap = 'the task was still running when the next attempt or run started';

test('a task that blocks the event loop keeps its job, and the locks on its session', async (t) => {
  const [cluster, replicas] = await replicasOf(t);
  await replicas.start('job', daily, (process, { session }) =>
    new Mutex(session, 'inner').run(() => replicas.block(process, 40_000)),
  );
  await cluster.advance(90_000);
  assert.deepEqual(replicas.starts, ['job on a at 0']);
  assert.deepEqual(await replicas.history('job'), ['succeeded: ']);
});

test("with keepAlive: 'loop' it loses the job, and the history shows the overlap", async (t) => {
  const [cluster, replicas] = await replicasOf(t);
  await replicas.start('job', { ...daily, keepAlive: 'loop' }, (process) =>
    replicas.block(process, 40_000),
  );
  await cluster.advance(90_000);
  assert.deepEqual(replicas.starts, ['job on a at 0', 'job on b at 15']);
  assert.deepEqual(await replicas.history('job'), [`succeeded: ${overlap}`]);
});

for (const how of ['blocks the event loop', 'waits'] as const) {
  test(`a task that ${how} keeps its job until one TTL after maxMs, and learns of the loss first`, async (t) => {
    const [cluster, replicas] = await replicasOf(t);
    const held: boolean[] = [];
    // This run would keep the shared lease for ever.
    await replicas.start('other', daily, () => new Promise(nothing));
    await replicas.start('job', { ...daily, maxMs: 20_000 }, async (process, term) => {
      if (how !== 'waits') process.suspend('loop');
      for (const ms of [29_000, 2_000]) {
        await pause(cluster.clock, ms);
        held.push(term.remainingMs() > 0);
      }
      await pause(cluster.clock, 30_000);
      process.resume();
    });
    await cluster.advance(90_000);
    assert.deepEqual(held, [true, false]);
    assert.deepEqual(replicas.starts, ['other on a at 0', 'job on a at 0', 'job on b at 35']);
    assert.deepEqual(await replicas.history('job'), [`succeeded: ${overlap}`]);
  });
}

test("with keepAlive: 'worker' a blocked task keeps its job beyond maxMs", async (t) => {
  const [cluster, replicas] = await replicasOf(t);
  const options = { ...daily, maxMs: 5_000, keepAlive: 'worker' } as const;
  await replicas.start('job', options, (process) => replicas.block(process, 40_000));
  await cluster.advance(39_000);
  assert.deepEqual(replicas.starts, ['job on a at 0']);
});

test('the other jobs of a blocked process go to another replica', async (t) => {
  const [cluster, replicas] = await replicasOf(t);
  await replicas.start('short', { everyMs: 20_000 }, nothing);
  await replicas.start('long', daily, (process) => replicas.block(process, 50_000));
  await cluster.advance(70_000);
  assert.deepEqual(replicas.starts, [
    'short on a at 0',
    'long on a at 0',
    ...[20, 40, 60].map((second) => `short on b at ${second}`),
  ]);
});

test('a task that ignores its signal keeps its job through a restart of the only member', async (t) => {
  const [cluster, replicas] = await replicasOf(t);
  await replicas.start('job', daily, (process) => process.pause(60_000));
  await cluster.advance(2_000);
  cluster.kill('a');
  await cluster.advance(15_000);
  cluster.restart('a');
  await cluster.advance(90_000);
  assert.deepEqual(replicas.starts, ['job on a at 0']);
  assert.deepEqual(await replicas.history('job'), [
    'succeeded: the task returned after it was signaled to stop',
  ]);
});

for (const end of ['returns', 'throws'] as const) {
  test(`a task whose lease has expired keeps its job once it reaches the store again, until it ${end}`, async (t) => {
    const [cluster, replicas] = await replicasOf(t);
    const options = {
      cron: '0 0 0 * * *',
      retries: 1,
      retryDelayMs: 10_000,
      startWithinMs: 20_000,
    };
    cluster.jumpWallClock(86_399_000);
    await replicas.start('job', options, async (process, { signal }) => {
      await process.pause(40_000);
      await replicas.block(process, 20_000);
      if (end === 'throws') signal.throwIfAborted();
    });
    await cluster.advance(2_000);
    cluster.cutClients('all', 'refused');
    await cluster.advance(15_000);
    cluster.restoreClients('all');
    await cluster.advance(90_000);
    const retries = end === 'throws' ? [71] : [];
    assert.deepEqual(
      replicas.starts.map((start) => Number(start.split(' at ')[1])),
      [1, ...retries],
    );
    assert.match((await replicas.history('job')).join(), /^succeeded: [^;]*$/);
    assert.deepEqual((await cluster.client().range({ prefix: 'job.candidates/claims/' })).kvs, []);
  });
}

test('the history shows an overlap after a partition, although the old task never ends', async (t) => {
  const [cluster, replicas] = await replicasOf(t);
  const { client, cutOff } = cuttableClient(cluster);
  const task = (): Promise<void> => new Promise(nothing);
  new PeriodicJob(client, 'job', { ...daily, task }).run({ onError: nothing }).catch(nothing);
  await cluster.advance(100);
  await replicas.start('job', daily, nothing);
  cutOff(true);
  await cluster.advance(30_000);
  cutOff(false);
  await cluster.advance(15_000);
  assert.deepEqual(await replicas.history('job'), [`succeeded: ${overlap}`]);
});
