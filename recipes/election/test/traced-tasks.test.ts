/** The tracing channel `lockstep.task`. */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { tracingChannel } from 'node:diagnostics_channel';
import { type TestContext, test } from 'node:test';
import { pause, type TracedTask } from '@lockstep/client';
import { Election, type JobContext, PeriodicJob } from '@lockstep/election';
import { AllOf, type Lock, Mutex, ReentryError, RwLock, Semaphore } from '@lockstep/locks';
import { startCluster } from '../../../test/support/contests/contenders.ts';

const nothing = (): void => {};
const refused = new Error('connection refused');
const span = new AsyncLocalStorage<unknown>();

function fail(): never {
  throw refused;
}

function record(t: TestContext): { tasks: TracedTask[]; events: string[]; lines(): string[] } {
  const tasks: TracedTask[] = [];
  const events: string[] = [];
  const note =
    (event: string) =>
    (task: object): void => {
      events.push(event);
      if (event === 'start') tasks.push(task as TracedTask);
    };
  const subscribers = {
    start: note('start'),
    end: note('end'),
    error: note('error'),
    asyncStart: note('asyncStart'),
    asyncEnd: note('asyncEnd'),
  };
  const channel = tracingChannel('lockstep.task');
  channel.subscribe(subscribers);
  channel.start.bindStore(span);
  t.after(() => {
    channel.unsubscribe(subscribers);
    channel.start.unbindStore(span);
  });
  const lines = (): string[] =>
    tasks.map(({ kind, name, outcome, durationMs }) => `${kind} ${name} ${outcome} ${durationMs}`);
  return { tasks, events, lines };
}

test('lock and leader tasks are traced, and run in the bound store', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const { tasks, lines } = record(t);
  const task = async ({ token }: Lock): Promise<void> => {
    await pause(client.clock, 1_000);
    assert.equal(span.getStore(), tasks.at(-1));
    assert.equal(tasks.at(-1)?.token, token);
  };
  await cluster.advanceUntil(new Mutex(client, 'a').run(task));
  await cluster.advanceUntil(new RwLock(client, 'b').read.tryRun(task));
  await cluster.advanceUntil(new Semaphore(client, 'c', { limit: 1 }).run(task));
  await cluster.advanceUntil(new AllOf([new Mutex(client, 'd'), new Mutex(client, 'e')]).run(task));
  await cluster.advanceUntil(new Election(client, 'f').run(task));
  const names = ['mutex a', 'rwlock b', 'semaphore c', 'several d, e', 'election f'];
  assert.deepEqual(
    lines(),
    names.map((name) => `${name} succeeded 1000`),
  );
});

test('each attempt of a job is traced, but not its term', async (t) => {
  const cluster = await startCluster(t, 1);
  const { tasks } = record(t);
  const task = ({ attempt }: JobContext): unknown => attempt === 1 && fail();
  const job = new PeriodicJob(cluster.client(), 'mail', { everyMs: 60_000, retries: 1, task });
  void job.run({ onError: nothing });
  await cluster.advance(61_000);
  assert.deepEqual(
    tasks.map(({ kind, run, attempt, outcome }) => `${kind} ${run}.${attempt} ${outcome}`),
    ['job 1.1 failed', 'job 1.2 succeeded', 'job 2.1 failed'],
  );
});

test('a task that throws synchronously publishes all five events', async (t) => {
  const client = (await startCluster(t, 1)).client();
  const { tasks, events } = record(t);
  await assert.rejects(new Mutex(client, 'a').run(fail), refused);
  assert.deepEqual(events, ['start', 'end', 'error', 'asyncStart', 'asyncEnd']);
  assert.equal(tasks[0]?.error, refused);
});

test('the outcome says why a task was cut short', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const { lines } = record(t);
  const returns = ({ signal }: Lock): Promise<void> => pause(client.clock, 60_000, signal);
  const throws = (lock: Lock): Promise<void> =>
    returns(lock).then(() => lock.signal.throwIfAborted());
  const all = Promise.allSettled([
    new Mutex(client, 'a').run(throws, { maxMs: 1_000 }),
    new Mutex(client, 'b').run(returns),
    new Mutex(client, 'c').run(throws),
    new Mutex(client, 'd').run(returns),
  ]);
  await cluster.advance(2_000);
  await client.delete((await new Mutex(client, 'b').inspect()).holder?.key ?? '');
  await cluster.advance(1_000);
  await cluster.advanceUntil(Promise.all([all, client.close()]));
  assert.deepEqual(lines().toSorted(), [
    'mutex a timeout 1000',
    'mutex b lost 2000',
    'mutex c aborted 3000',
    'mutex d succeeded 3000',
  ]);
});

test('tracing hides neither reentry nor deadlocks', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  record(t);
  const nest = (outer: string, inner: string): Promise<void> =>
    new Mutex(client, outer).run(async () => {
      await pause(client.clock, 100);
      await new Mutex(client, inner).run(nothing);
    });
  await cluster.advanceUntil(assert.rejects(nest('a', 'a'), ReentryError), 11_000);
  const crossed = Promise.all([nest('a', 'b'), nest('b', 'a')]);
  await cluster.advanceUntil(assert.rejects(crossed, { name: 'DeadlockError' }), 11_000);
});

test("a traced job's maxMs reaches the lock that it awaits", async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const { lines } = record(t);
  const task = (): Promise<void> =>
    new Mutex(client, 'a').run(({ signal }) => pause(client.clock, 60_000, signal));
  const job = new PeriodicJob(client, 'mail', { everyMs: 60_000, maxMs: 1_000, task });
  void job.run({ onError: nothing });
  await cluster.advance(2_000);
  assert.deepEqual(lines(), ['job mail timeout 1000', 'mutex a timeout 1000']);
});
