import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeadlineError, InvalidError, op } from '@lockstep/client';
import {
  LimitMismatchError,
  type Lock,
  NoLimitError,
  ReentryError,
  resizeSemaphore,
  Semaphore,
} from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import { contender, startCluster } from '../../../test/support/contests/contenders.ts';

/** Requests permits one after the other, and records which are granted. */
async function queue(
  cluster: { advance(ms: number): Promise<void> },
  semaphore: Semaphore,
  weights: readonly number[],
): Promise<{ readonly inside: number[]; readonly permits: Promise<Lock>[] }> {
  const inside: number[] = [];
  const permits: Promise<Lock>[] = [];
  for (const [at, weight] of weights.entries()) {
    const permit = semaphore.acquire({ weight });
    permit.then(
      () => inside.push(at),
      () => {},
    );
    permits.push(permit);
    await cluster.advance(10);
  }
  return { inside, permits };
}

test('a semaphore grants permits up to its limit, and another one after a release', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session } = await contender(cluster);
  const semaphore = new Semaphore(session, 'a', { limit: 2 });
  const { inside, permits } = await queue(cluster, semaphore, [1, 1, 1, 1]);
  assert.deepEqual(inside, [0, 1]);
  await (await permits[1])?.release();
  await cluster.advance(100);
  assert.deepEqual(inside, [0, 1, 2]);
  const { limit, inUse, holders, waiting } = await semaphore.inspect();
  assert.deepEqual([limit, inUse, holders.length, waiting.length], [2, 2, 2, 1]);
  await (await permits[0])?.txn().do(op.put('x', '1')).commit();
});

test('a permit with a small weight does not overtake a permit with a large weight', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session } = await contender(cluster);
  const semaphore = new Semaphore(session, 'a', { limit: 4 });
  const { inside, permits } = await queue(cluster, semaphore, [2, 1, 3, 1]);
  assert.deepEqual(inside, [0, 1], 'the small permit waits, although the limit would allow it');
  assert.equal(await semaphore.tryAcquire(), undefined);
  await (await permits[0])?.release();
  await cluster.advance(100);
  assert.deepEqual(inside, [0, 1, 2]);
  await (await permits[1])?.release();
  await cluster.advance(100);
  assert.deepEqual(inside, [0, 1, 2, 3]);
});

test('onQueued reports the position in the queue of a semaphore; the first client has position 1', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session } = await contender(cluster);
  const semaphore = new Semaphore(session, 'a', { limit: 1 });
  const held = await semaphore.acquire({ onQueued: () => assert.fail('the semaphore is free') });
  const positions: Record<string, number[]> = { one: [], two: [] };
  const waiting = ['one', 'two'].map((who) =>
    semaphore.acquire({ onQueued: (position) => positions[who]?.push(position) }),
  );
  await cluster.advance(100);
  await held.release();
  const one = await waiting[0];
  await cluster.advance(100);
  await one?.release();
  await waiting[1];
  assert.deepEqual(positions, { one: [1], two: [2, 1] });
});

test('resize admits waiting clients if the limit is higher, and revokes no permits if it is lower', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session, client } = await contender(cluster);
  const semaphore = new Semaphore(session, 'a', { limit: 1 });
  const { inside, permits } = await queue(cluster, semaphore, [1, 1, 1, 1, 1]);
  assert.deepEqual(inside, [0]);
  await semaphore.resize(4);
  await cluster.advance(100);
  assert.deepEqual(inside, [0, 1, 2, 3]);
  await resizeSemaphore(client, 'a', 2);
  for (const at of [0, 1, 2]) {
    const permit = await permits[at];
    permit?.assertHeld();
    await cluster.advance(100);
    assert.equal(inside.length, 4, 'the weight still exceeds the limit');
    await permit?.release();
  }
  await cluster.advance(100);
  assert.deepEqual(inside, [0, 1, 2, 3, 4]);
  await semaphore.resize(0);
  assert.equal(await semaphore.tryAcquire(), undefined);
  const paused = semaphore.acquire({ weight: 9, timeoutMs: 1_000 });
  await assert.rejects(
    cluster.advanceUntil(paused),
    DeadlineError,
    'with a limit of 0, acquire waits and does not throw',
  );
});

test('permits are released when the lease of the holder expires, and expired entries do not block the queue', async (t) => {
  const cluster = await startCluster(t);
  const [one, two, three] = [
    await contender(cluster, 5),
    await contender(cluster, 5),
    await contender(cluster),
  ];
  const of = ({ session }: { session: typeof one.session }) =>
    new Semaphore(session, 'a', { limit: 3 });
  await of(one).acquire({ weight: 2 });
  const heavy = assert.rejects(of(two).acquire({ weight: 2 }));
  await cluster.advance(100);
  const light = of(three).acquire({ weight: 3 });
  one.cutOff(true);
  two.cutOff(true);
  await cluster.advanceUntil(heavy);
  const permit = await cluster.advanceUntil(light);
  const { inUse, holders } = await of(three).inspect();
  assert.deepEqual([inUse, holders.map(({ key }) => key)], [3, [permit.key]]);
});

test('acquire refuses a different declared limit, except after a resize or with onMismatch adopt', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session } = await contender(cluster);
  await (await new Semaphore(session, 'a', { limit: 3 }).acquire()).release();
  const other = new Semaphore(session, 'a', { limit: 4 });
  await assert.rejects(other.acquire(), (error: Error) => {
    assert.ok(error instanceof LimitMismatchError);
    assert.match(
      error.message,
      /declares a limit of 4 for the semaphore "a", but other clients declare 3; declare the same limit, resize/,
    );
    return true;
  });
  await assert.rejects(other.tryAcquire(), LimitMismatchError);
  const adopting = new Semaphore(session, 'a', { limit: 4, onMismatch: 'adopt' });
  await (await adopting.acquire({ weight: 3 })).release();
  // After the resize, programs can declare either limit.
  await other.resize(4);
  for (const limit of [3, 4, undefined]) {
    const semaphore = new Semaphore(session, 'a', limit === undefined ? {} : { limit });
    await (await semaphore.acquire({ weight: 4 })).release();
  }
  assert.deepEqual((({ limit, declared }) => [limit, declared])(await other.inspect()), [4, 3]);
});

test('a semaphore refuses invalid limits, invalid weights and weights above the limit', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session, client } = await contender(cluster);
  const semaphore = new Semaphore(session, 'a', { limit: 2 });
  await assert.rejects(
    semaphore.acquire({ weight: 3 }),
    /weight 3 can never be granted: the semaphore "a" has a limit of 2/,
  );
  await assert.rejects(semaphore.inspect(), NoLimitError, 'no limit was declared');
  for (const weight of [0, -1, 1.5, Number.NaN]) {
    await assert.rejects(semaphore.acquire({ weight }), /weight is .* a whole number, 1 or more/);
    assert.throws(() => new Semaphore(session, 'a', { weight }), InvalidError);
  }
  for (const limit of [-1, 0.5, Number.POSITIVE_INFINITY]) {
    assert.throws(() => new Semaphore(session, 'a', { limit }), /limit is .* a whole number/);
    await assert.rejects(semaphore.resize(limit), InvalidError);
  }
  const fromEnvironment = { limit: '5' as never };
  assert.throws(() => new Semaphore(session, 'a', fromEnvironment), /limit is "5"; it must be/);
  await assert.rejects(new Semaphore(session, 'none').acquire(), NoLimitError);
  await assert.rejects(new Semaphore(session, 'none').inspect(), NoLimitError);
  await client.put('bad/limit', 'three');
  await assert.rejects(
    new Semaphore(session, 'bad').acquire(),
    /bad\/limit holds something other than a semaphore's limit/,
  );
  // After the resize, the permit of the first client is larger than the limit, so the client leaves
  // the queue.
  const held = await semaphore.acquire({ weight: 1 });
  const heavy = semaphore.acquire({ weight: 2 });
  heavy.catch(() => {});
  await cluster.advance(10);
  const light = semaphore.acquire();
  await cluster.advance(10);
  await semaphore.resize(1);
  await assert.rejects(heavy, /can never be granted/);
  await held.release();
  await light;
});

test('acquire ends with a ReentryError if the caller waits for a permit that it holds', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session } = await contender(cluster);
  const semaphore = new Semaphore(session, 'a', { limit: 1 });
  const nested = semaphore.run(() => assert.rejects(semaphore.acquire(), ReentryError));
  await cluster.advanceUntil(nested, 11_000);
});

test('a deleted limit is created again for clients that wait, and permits in use still count', async (t) => {
  const cluster = await startCluster(t, 1);
  const { session, client } = await contender(cluster);
  const semaphore = new Semaphore(session, 'customer', { limit: 1 });
  const first = await semaphore.acquire();
  const second = semaphore.acquire();
  await cluster.advance(1_000);
  assert.equal(await client.delete('customer/limit').then(({ deleted }) => deleted), 1);
  await cluster.advance(1_000);
  const { limit, inUse, waiting } = await semaphore.inspect();
  assert.deepEqual([limit, inUse, waiting.length], [1, 1, 1]);
  await first.release();
  assert.equal(await (await second).release(), true);
});

for (const [limit, granted] of [
  [100, 40],
  [25, 25],
]) {
  test(`40 overlapping calls of tryAcquire get ${granted} of ${limit} permits`, async (t) => {
    const cluster = await createTestCluster({ networkDelayMs: 1 });
    t.after(() => cluster.close());
    const semaphore = new Semaphore(cluster.client(), 'a', { limit });
    await cluster.advanceUntil(semaphore.run(() => {}));
    const tries: Promise<Lock | undefined>[] = [];
    for (let call = 0; call < 40; call++) {
      tries.push(semaphore.tryAcquire());
      await cluster.advance(1);
    }
    const permits = await cluster.advanceUntil(Promise.all(tries));
    assert.equal(permits.filter((permit) => permit !== undefined).length, granted);
  });
}

test('a program that declares a resized limit is accepted after further resizes', async (t) => {
  const client = (await startCluster(t, 1)).client();
  const tryWith = (limit: number) => new Semaphore(client, 'a', { limit }).tryRun(() => limit);
  for (const limit of [3, 5, 0]) await resizeSemaphore(client, 'a', limit);
  assert.equal(await tryWith(5), undefined);
  await resizeSemaphore(client, 'a', 8);
  for (const limit of [3, 5, 8]) assert.deepEqual(await tryWith(limit), { result: limit });
  await assert.rejects(tryWith(4), LimitMismatchError);
});
