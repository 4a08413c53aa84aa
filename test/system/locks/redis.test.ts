/**
 * Tests the fence and the mirror with a real redis-server: Debian's package or the server at
 * REDIS_URL.
 */
import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import { Client, op } from '@lockstep/client';
import { Fence, Mirror, StaleTokenError } from '@lockstep/redis';
import { Cluster, Redis } from 'ioredis';
import { Redis as Redis5 } from 'ioredis-5';
import type { RedisKind } from '../../../recipes/redis/test/support/redis.ts';
import { fenceSuite } from '../../../recipes/redis/test/support/redis-fence-suite.ts';
import { mirrorSuite } from '../../../recipes/redis/test/support/redis-mirror-suite.ts';
import { noRedis, RedisProcess } from '../../../recipes/redis/test/support/redis-process.ts';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

const url = process.env.REDIS_URL ?? '';

describe('a real Redis', { skip: url === '' && noRedis }, () => {
  const server = new RedisProcess();
  const server6: RedisKind = {
    name: 'ioredis 6',
    isServer: true,
    connect: (options = {}) => (url === '' ? server.connect(options) : new Redis(url, options)),
  };
  const server5: RedisKind = {
    name: 'ioredis 5',
    isServer: true,
    connect: (options = {}) => new Redis5(url || server.address, options) as unknown as Redis,
  };
  before(() => (url === '' ? server.run() : undefined));
  after(() => server.kill());

  for (const kind of [server6, server5]) {
    fenceSuite(kind);
    mirrorSuite(kind);
  }

  test('a fence works with a client that returns numbers as strings', async (t) => {
    const redis = new Redis(url || server.address, { stringNumbers: true });
    t.after(() => redis.disconnect());
    const fence = new Fence(redis, 'strings');
    const holder = { token: 2, assertHeld: () => {} };
    await fence.set(holder, 'strings:a', 'x');
    assert.equal(await fence.del(holder, 'strings:a'), true);
    assert.equal(await fence.del(holder, 'strings:a'), false);
    await assert.rejects(fence.raise({ ...holder, token: 1 }), StaleTokenError);
    await redis.del(fence.fenceKey);
  });

  test('a mirror refuses a Redis Cluster', async () => {
    const redis = new Cluster([], { lazyConnect: true });
    const options = { prefix: 'config/', keyPrefix: 'cfg:' };
    assert.throws(() => new Mirror(new Client(), redis as never, options), /Redis Cluster/);
  });
});

describe('a mirror', {
  skip: noRedis,
}, () => {
  interface Setup {
    readonly server: RedisProcess;
    readonly client: Client;
    readonly mirror: Mirror;
    readonly redis: Redis;
    shown(): Promise<Record<string, string | null>>;
  }

  async function setUp(t: TestContext, options = {}): Promise<Setup> {
    const server = new RedisProcess();
    t.after(() => server.kill());
    await server.run();
    const cluster = await startCluster(t, 1);
    const client = new Client({ endpoints: cluster.endpoints });
    const redis = server.connect();
    const mirror = new Mirror(client, redis, { prefix: 'config/', keyPrefix: 'cfg:', ...options });
    t.after(async () => {
      await mirror.close();
      redis.disconnect();
      await client.close();
    });
    await mirror.ready();
    return {
      server,
      client,
      mirror,
      redis,
      async shown() {
        const keys = (await redis.keys('cfg:*')).sort();
        return Object.fromEntries(
          await Promise.all(keys.map(async (key) => [key.slice(4), await redis.get(key)])),
        );
      },
    };
  }

  test('loses no change when Redis is killed repeatedly under load', async (t) => {
    const { server, client, mirror, shown } = await setUp(t);
    const is: Record<string, string> = {};
    let written = 0;
    let isDone = false;
    const writing = (async () => {
      while (!isDone) {
        const key = `${written % 20}`;
        if (written % 3 === 0 && key in is) {
          await client.delete(`config/${key}`);
          delete is[key];
        } else {
          await client.put(`config/${key}`, `${written}`);
          is[key] = `${written}`;
        }
        written++;
      }
    })();
    t.after(() => {
      isDone = true;
    });
    for (let round = 0; round < 5; round++) {
      const from = written;
      await until('a hundred more writes are done', () => written >= from + 100);
      await server.kill();
      const without = written;
      await until('the store accepts writes without Redis', () => written >= without + 20);
      await server.run();
      await mirror.waitFor(client.seenRevision, { timeoutMs: 20_000 });
    }
    isDone = true;
    await writing;
    await mirror.waitFor(client.seenRevision, { timeoutMs: 20_000 });
    assert.deepEqual(await shown(), is);
    t.diagnostic(`${written} revisions, five runs of redis-server`);
  });

  test('fills a Redis that restarts empty, even if the store is idle', async (t) => {
    const { server, client, mirror, shown } = await setUp(t);
    await client.txn().do(op.put('config/a', '1'), op.put('config/b', '2')).commit();
    await mirror.waitFor(client.seenRevision);
    await server.kill();
    await until('the mirror has noticed the loss', () => mirror.state === 'filling');
    assert.match(`${mirror.lastError}`, /connection to Redis is closed|ECONNREFUSED/);
    await server.run();
    await mirror.ready({ timeoutMs: 20_000 });
    assert.deepEqual(await shown(), { a: '1', b: '2' });
  });

  test('disconnects from a paused Redis after the timeout, and catches up when Redis continues', async (t) => {
    const { server, client, mirror, shown } = await setUp(t, { redisTimeoutMs: 500 });
    server.pause();
    t.after(() => server.resume());
    await client.put('config/a', '1');
    await client.put('config/a', '2');
    await until('the mirror has noticed the pause', () => mirror.state === 'filling');
    await client.delete('config/a');
    await client.put('config/b', '3');
    server.resume();
    await mirror.waitFor(client.seenRevision, { timeoutMs: 20_000 });
    assert.deepEqual(await shown(), { b: '3' });
    assert.match(`${mirror.lastError}`, /did not respond within 500 ms/);
  });

  test('deletes keys that were deleted in the store while Redis was paused', async (t) => {
    const { server, client, mirror, shown } = await setUp(t);
    for (const key of 'abc') await client.put(`config/${key}`, '1');
    await mirror.waitFor(client.seenRevision);
    server.pause();
    t.after(() => server.resume());
    await client.delete({ prefix: 'config/' });
    await client.put('config/d', '1');
    server.resume();
    await mirror.waitFor(client.seenRevision, { timeoutMs: 20_000 });
    assert.deepEqual(await shown(), { d: '1' });
  });
});
