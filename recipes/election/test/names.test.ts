import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Session } from '@lockstep/client';
import { Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { Group } from '@lockstep/rendezvous';
import { createTestCluster } from '@lockstep/server/testing';
import { Election } from '../src/election.ts';
import { PeriodicJob } from '../src/jobs/periodic-job.ts';

const name = 'billing';

test('recipes and keys of the same name do not affect each other', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const session = await Session.open(client);
  await client.put(`${name}/own`, 'a key of the user');
  await client.put(`${name}/leased`, 'another one', { lease: session.leaseId });
  const group = new Group(client, name);
  await group.join({ id: 'host-1', value: { port: 1 } });

  const election = new Election(client, name, { value: 'leader' });
  const term = await election.campaign({ timeoutMs: 1_000 });
  const mutex = await new Mutex(session, name).acquire({ timeoutMs: 1_000 });
  const writer = await new RwLock(session, name).write.acquire({ timeoutMs: 1_000 });
  const permit = await new Semaphore(session, name, { limit: 1 }).acquire({ timeoutMs: 1_000 });
  let runs = 0;
  const stop = new AbortController();
  const job = new PeriodicJob(client, name, {
    everyMs: 60_000,
    task: () => {
      runs++;
    },
  });
  const running = job.run({ signal: stop.signal });
  await cluster.advanceUntil(() => runs === 1, 5_000);

  assert.equal((await election.leader())?.value, 'leader');
  assert.deepEqual(
    (await group.members()).map(({ id }) => id),
    ['host-1', 'leased'],
  );
  for (const lock of [mutex, writer, permit, term]) lock.assertHeld();
  stop.abort();
  await cluster.advanceUntil(running, 5_000);
});

test('a name may end with a slash, and is then different from the name without it', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const session = await Session.open(client);
  const url = 'crawl:https://example.com';
  for (const each of [url, `${url}/`]) {
    const locks = [
      new Mutex(session, each),
      new RwLock(session, each).write,
      new Semaphore(session, each, { limit: 1 }),
    ];
    for (const lock of locks) {
      assert.notEqual(await lock.tryAcquire(), undefined, `${each} is free`);
      assert.equal(await lock.tryAcquire(), undefined, `${each} is held`);
    }
    const election = new Election(client, each, { value: each });
    await election.campaign({ timeoutMs: 1_000 });
    await new Group(client, each).join({ id: each.length.toString(), value: {} });
  }
  assert.equal((await new Election(client, url).leader())?.value, url);
  assert.equal((await new Group(client, url).members()).length, 1);
});

test('a lock waits for entries of early 0.1 and of etcdctl, and for its own kind', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const other = await Session.open(client);
  const session = await Session.open(client);
  const lease = BigInt(other.leaseId).toString(16);
  const mutex = new Mutex(session, name);
  for (const id of [lease, `${lease}.deadbeef-1234-4321-8888-123456789abc`, `${lease}.mutex-1`]) {
    const key = `${name}/${id}`;
    await client.put(key, '', { lease: other.leaseId });
    assert.equal(await mutex.tryAcquire(), undefined, id);
    const waiting = mutex.acquire();
    await client.delete(key);
    await (await waiting).release();
  }
  await client.put(`${name}/${lease}.semaphore-1`, '', { lease: other.leaseId });
  assert.notEqual(await mutex.tryAcquire(), undefined);
});
