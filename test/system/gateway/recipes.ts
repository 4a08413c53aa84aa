/** Uses of the recipes during which a gateway is killed. */
import assert from 'node:assert/strict';
import { type Client, op, type Session } from '@lockstep/client';
import { Election, PeriodicJob } from '@lockstep/election';
import { acquireAll, type Lock, type Lockable, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { Mirror } from '@lockstep/redis';
import { Barrier, DoubleBarrier, Group } from '@lockstep/rendezvous';
import type { RedisProcess } from '../../../recipes/redis/test/support/redis-process.ts';
import { until } from '../../support/processes/processes.ts';

export interface RecipeScene {
  /** Connected to the gateway that is killed. */
  readonly first: Client;
  /** Connected to the other gateway. */
  readonly second: Client;
  readonly redis: RedisProcess;
  /** Opens a session that must survive the loss of the gateway. */
  open(client: Client): Promise<Session>;
  /** Resolves when the first gateway has been killed. */
  gatewayLost(): Promise<void>;
}

/** Two clients hold locks while another waits; it acquires its lock when both are released. */
async function handOver(
  scene: RecipeScene,
  holders: readonly Lockable[],
  waiter: Lockable,
): Promise<void> {
  const held: Lock[] = [];
  for (const holder of holders) held.push(await holder.acquire());
  let isQueued = false;
  let isAcquired = false;
  const onQueued = (): void => {
    isQueued = true;
  };
  const waiting = waiter.acquire({ onQueued }).finally(() => {
    isAcquired = true;
  });
  await until('the other client waits', () => isQueued);
  await scene.gatewayLost();
  for (const lock of held) {
    await lock
      .txn()
      .do(op.put(`${waiter.name}.log`, 'held'))
      .commit();
    lock.assertHeld();
  }
  assert.equal(isAcquired, false);
  for (const lock of held) assert.equal(await lock.release(), true);
  const next = await waiting;
  assert.ok(next.token > Math.max(...held.map(({ token }) => token)));
  await next.release();
}

async function useMutex(scene: RecipeScene): Promise<void> {
  const [one, other] = [await scene.open(scene.first), await scene.open(scene.second)];
  await handOver(scene, [new Mutex(one, 'mutex')], new Mutex(other, 'mutex'));
}

async function useRwLock(scene: RecipeScene): Promise<void> {
  const [one, other] = [await scene.open(scene.first), await scene.open(scene.second)];
  const third = await scene.open(scene.first);
  const readers = [one, other].map((session) => new RwLock(session, 'rw').read);
  await handOver(scene, readers, new RwLock(third, 'rw').write);
}

async function useSemaphore(scene: RecipeScene): Promise<void> {
  const clients = [scene.first, scene.second, scene.first];
  const sessions = await Promise.all(clients.map((client) => scene.open(client)));
  const [one, other, third] = sessions.map(
    (session) => new Semaphore(session, 'semaphore', { limit: 2 }),
  );
  assert.ok(one !== undefined && other !== undefined && third !== undefined);
  await handOver(scene, [one, other], third);
}

async function useSeveralNames(scene: RecipeScene): Promise<void> {
  const [one, other] = [await scene.open(scene.first), await scene.open(scene.second)];
  const both = (session: Session): Mutex[] =>
    ['several/a', 'several/b'].map((name) => new Mutex(session, name));
  const held = await acquireAll(both(one));
  const waiting = acquireAll(both(other).toReversed());
  await scene.gatewayLost();
  await held.txn().do(op.put('several.log', 'held')).commit();
  for (const lock of both(other)) assert.equal(await lock.tryAcquire(), undefined);
  assert.equal(await held.release(), true);
  const next = await waiting;
  assert.ok(next.token > held.token);
  await next.release();
}

async function useElection(scene: RecipeScene): Promise<void> {
  const terms: string[] = [];
  const stops = [scene.first, scene.second].map((client, at) => {
    const over = new AbortController();
    const election = new Election(client, 'election', { value: `${at}` });
    const running = election.run(
      async (term) => {
        const { signal: stop } = term;
        terms.push(`${at} leads`);
        await new Promise((resolve) => stop.addEventListener('abort', resolve, { once: true }));
        terms.push(`${at} ended by ${term.endedBy ?? 'the program'}`);
      },
      { signal: over.signal },
    );
    return { over, running };
  });
  const observer = new Election(scene.second, 'election');
  await until('both are candidates', async () => (await observer.candidates()).length === 2);
  const leader = Number((await observer.leader())?.value);
  await scene.gatewayLost();
  assert.equal((await observer.leader())?.value, `${leader}`);
  const other = 1 - leader;
  stops[leader]?.over.abort();
  await until('the other candidate leads', () => terms.includes(`${other} leads`));
  stops[other]?.over.abort();
  await Promise.all(stops.map(({ running }) => running));
  const expected = [leader, other].flatMap((at) => [`${at} leads`, `${at} ended by the program`]);
  assert.deepEqual(terms, expected);
}

async function usePeriodicJob(scene: RecipeScene): Promise<void> {
  const runs: number[] = [];
  const over = new AbortController();
  const jobs = [scene.first, scene.second].map((client) => {
    const task = ({ number }: { readonly number: number }): void => {
      runs.push(number);
    };
    return new PeriodicJob(client, 'job', { everyMs: 100, task }).run({ signal: over.signal });
  });
  await until('the job has run', () => runs.length >= 3);
  await scene.gatewayLost();
  const before = runs.length;
  await until('the job continues', () => runs.length >= before + 3);
  over.abort();
  await Promise.all(jobs);
  assert.deepEqual(
    runs,
    runs.map((_, at) => at + 1),
  );
}

async function useBarrier({ first, second, gatewayLost }: RecipeScene): Promise<void> {
  const [one, other] = [new Barrier(first, 'barrier'), new Barrier(second, 'barrier')];
  assert.equal(await one.close(), true);
  let opened = 0;
  const waiting = [one, other].map(async (barrier) => {
    await barrier.wait();
    opened++;
  });
  await gatewayLost();
  assert.notEqual(await one.inspect(), undefined);
  assert.equal(opened, 0);
  assert.equal(await other.open(), true);
  await Promise.all(waiting);
}

async function useDoubleBarrier(scene: RecipeScene): Promise<void> {
  const [one, other] = [await scene.open(scene.first), await scene.open(scene.second)];
  const enter = (session: Session, id: string) =>
    new DoubleBarrier(session, 'double', { count: 2, id }).enter();
  const entering = enter(one, 'one');
  await scene.gatewayLost();
  const visits = await Promise.all([entering, enter(other, 'other')]);
  await Promise.all(visits.map((visit) => visit.leave()));
}

async function useGroup({ first, second, gatewayLost }: RecipeScene): Promise<void> {
  const [one, other] = [new Group<number>(first, 'group'), new Group<number>(second, 'group')];
  const changes: string[] = [];
  const over = new AbortController();
  const watching = (async () => {
    for await (const { joined, left } of one.watch({ signal: over.signal })) {
      changes.push(...joined.map(({ id }) => `+${id}`), ...left.map(({ id }) => `-${id}`));
    }
  })();
  const a = await one.join({ id: 'a', value: 1 });
  const b = await other.join({ id: 'b', value: 2 });
  await until('both joined', () => changes.length === 2);
  await gatewayLost();
  const c = await one.join({ id: 'c', value: 3 });
  assert.deepEqual(
    (await other.members()).map(({ id, value }) => `${id}${value}`),
    ['a1', 'b2', 'c3'],
  );
  await b.leave();
  await until('the group has changed', () => changes.length === 4);
  assert.deepEqual(changes, ['+a', '+b', '+c', '-b']);
  assert.ok(a.stands);
  over.abort();
  await assert.rejects(watching, { name: 'AbortError' });
  await Promise.all([a.leave(), c.leave()]);
}

async function useMirror({ first, second, redis, gatewayLost }: RecipeScene): Promise<void> {
  const connection = redis.connect();
  const mirror = new Mirror(first, connection, { prefix: 'config/', keyPrefix: 'cfg:' });
  try {
    await mirror.ready();
    const { header } = await second.put('config/a', '1');
    await mirror.waitFor(header.revision);
    await gatewayLost();
    await second.delete('config/a');
    const last = await second.put('config/b', '2');
    await mirror.waitFor(last.header.revision, { timeoutMs: 20_000 });
    assert.deepEqual(await connection.mget('cfg:a', 'cfg:b'), [null, '2']);
  } finally {
    await mirror.close();
    connection.disconnect();
  }
}

export const recipes: Readonly<Record<string, (scene: RecipeScene) => Promise<void>>> = {
  'a mutex': useMutex,
  'a read-write lock': useRwLock,
  'a semaphore': useSemaphore,
  'a lock of several names': useSeveralNames,
  'an election': useElection,
  'a periodic job': usePeriodicJob,
  'a barrier': useBarrier,
  'a double barrier': useDoubleBarrier,
  'a group': useGroup,
  'a Redis mirror': useMirror,
};
