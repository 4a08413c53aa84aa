import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { InvalidError, Session } from '@lockstep/client';
import { LockLostError, Mutex } from '@lockstep/locks';
import { Fence, type FencedCommand, StaleTokenError, type TokenHolder } from '@lockstep/redis';
import { createTestCluster } from '@lockstep/server/testing';
import { place, type RedisKind } from './redis.ts';

/** A client that has not noticed the loss of its lock. */
const holder = (token: number): TokenHolder => ({ token, assertHeld: () => {} });

const stale = (token: number, last: number) => (error: unknown) =>
  error instanceof StaleTokenError && error.token === token && error.last === last;

export function fenceSuite(kind: RedisKind): void {
  const claim = (name: string, run: (t: TestContext) => Promise<void> | void) =>
    test(`${kind.name}: fence: ${name}`, run);

  claim('a holder can write repeatedly, and its successor too', async (t) => {
    const { redis, own } = place(t, kind);
    const fence = new Fence(redis, own);
    await fence.set(holder(3), `${own}:a`, 'one');
    await fence.set(holder(3), `${own}:a`, 'two');
    assert.equal(await redis.get(`${own}:a`), 'two');
    await fence.set(holder(7), `${own}:a`, 'three');
    assert.equal(await redis.get(`${own}:a`), 'three');
    assert.equal(await redis.get(fence.fenceKey), '7');
  });

  claim('a smaller token is refused and writes nothing', async (t) => {
    const { redis, own } = place(t, kind);
    const fence = new Fence(redis, own);
    await fence.set(holder(7), `${own}:a`, 'right');
    await assert.rejects(fence.set(holder(6), `${own}:a`, 'stale'), stale(6, 7));
    await assert.rejects(fence.del(holder(6), `${own}:a`), stale(6, 7));
    await assert.rejects(fence.hset(holder(6), `${own}:h`, { x: 1 }), stale(6, 7));
    assert.equal(await redis.get(`${own}:a`), 'right');
    assert.equal(await redis.exists(`${own}:h`), 0);
    assert.equal(await redis.get(fence.fenceKey), '7');
  });

  claim(
    'a fence covers all keys: a stale holder cannot write a key that its successor did not use',
    async (t) => {
      const { redis, own } = place(t, kind);
      const fence = new Fence(redis, own);
      await fence.set(holder(9), `${own}:b`, '1');
      await assert.rejects(fence.set(holder(5), `${own}:a`, 'stale'), stale(5, 9));
      assert.equal(await redis.get(`${own}:a`), null);
    },
  );

  claim('raise() blocks the previous holder before the first write', async (t) => {
    const { redis, own } = place(t, kind);
    const fence = new Fence(redis, own);
    await fence.set(holder(4), `${own}:a`, 'before');
    await fence.raise(holder(8));
    await assert.rejects(fence.set(holder(4), `${own}:a`, 'late'), stale(4, 8));
    assert.equal(await redis.get(`${own}:a`), 'before');
  });

  claim('tokens up to 2^53 - 1 are compared as numbers and stored as decimal text', async (t) => {
    const { redis, own } = place(t, kind);
    const largest = Number.MAX_SAFE_INTEGER;
    const pairs = [
      [9, 10],
      [99, 100],
      [999_999_999_999_999, 1_000_000_000_000_000],
      [4_999_999_999_999_999, 5_000_000_000_000_000],
      [largest - 1, largest],
    ] as const;
    for (const [smaller, larger] of pairs) {
      const fence = new Fence(redis, `${own}:${larger}`);
      const key = `${own}:${larger}`;
      await fence.set(holder(smaller), key, 'smaller');
      await fence.set(holder(larger), key, 'larger');
      await fence.set(holder(larger), key, 'larger again');
      await assert.rejects(fence.set(holder(smaller), key, 'late'), stale(smaller, larger));
      assert.equal(await redis.get(key), 'larger again');
      assert.equal(await redis.get(fence.fenceKey), `${larger}`);
    }
  });

  claim('several commands run atomically, each with its reply', async (t) => {
    const { redis, own } = place(t, kind);
    const fence = new Fence(redis, own);
    const commands: FencedCommand[] = [
      ['SET', `${own}:a`, '1'],
      ['incrby', `${own}:a`, 41],
      ['hset', `${own}:h`, 'x', '1', 'y', '2'],
      ['hget', `${own}:h`, 'y'],
      ['get', `${own}:none`],
      ['set', `${own}:a`, 'never', 'NX'],
      ['del', `${own}:h`],
    ];
    const replies = await fence.run(holder(2), commands);
    assert.deepEqual(replies, ['OK', 42, 2, '2', null, null, 1]);
    await assert.rejects(fence.run(holder(1), commands), stale(1, 2));
    assert.equal(await redis.get(`${own}:a`), '42');
    assert.equal(await fence.del(holder(2), `${own}:a`), true);
    assert.equal(await fence.del(holder(2), `${own}:a`), false);
  });

  claim('values may be binary and may expire', async (t) => {
    const { redis, own } = place(t, kind);
    const fence = new Fence(redis, own);
    const bytes = Buffer.from(Array.from({ length: 256 }, (_, at) => at));
    await fence.set(holder(1), `${own}:a`, bytes);
    assert.deepEqual(await redis.getBuffer(`${own}:a`), bytes);
    await fence.set(holder(1), `${own}:a`, 'brief', { px: 60_000 });
    const left = await redis.pttl(`${own}:a`);
    assert.ok(left > 0 && left <= 60_000, `${left}`);
  });

  claim('concurrent writes have ascending tokens', async (t) => {
    const { redis, own } = place(t, kind);
    const fence = new Fence(redis, own);
    const tokens = Array.from({ length: 200 }, (_, at) => ((at * 7_919) % 997) + 1);
    const written = await Promise.allSettled(
      tokens.map((token) => fence.run(holder(token), [['rpush', `${own}:log`, token]])),
    );
    const log = (await redis.lrange(`${own}:log`, 0, -1)).map(Number);
    assert.deepEqual(
      log,
      log.toSorted((one, other) => one - other),
    );
    const refused = written.filter(({ status }) => status === 'rejected').length;
    assert.equal(log.length + refused, tokens.length);
    assert.ok(refused > 0 && log.length > 3, `${log.length} written, ${refused} refused`);
    assert.equal(log.at(-1), Math.max(...tokens));
  });

  claim(
    'a holder that has not noticed the loss of its lock cannot overwrite the values of its successor',
    async (t) => {
      const { redis, own } = place(t, kind);
      const cluster = await createTestCluster({ members: 1 });
      t.after(() => cluster.close());
      const sessions = [];
      for (const _ of 'ab') sessions.push(await Session.open(cluster.client(), { ttl: 5 }));
      const [one, two] = sessions;
      assert.ok(one && two);
      const fence = new Fence(redis, own);
      const first = await new Mutex(one, 'nightly').acquire();
      await fence.set(first, `${own}:report`, 'first');
      // The lock is removed while the holder's process is paused and cannot be notified.
      const paused = holder(first.token);
      await cluster.client().delete(first.key);
      const second = await new Mutex(two, 'nightly').acquire();
      await fence.set(second, `${own}:report`, 'second');
      await assert.rejects(fence.set(paused, `${own}:report`, 'late'), StaleTokenError);
      // After the pause the holder detects the loss and sends nothing to Redis.
      await cluster.advanceUntil(() => first.lost.aborted);
      await assert.rejects(fence.set(first, `${own}:report`, 'late'), LockLostError);
      assert.equal(await redis.get(`${own}:report`), 'second');
    },
  );

  claim('invalid input is refused without a request to Redis', async (t) => {
    const { redis, own } = place(t, kind);
    const fence = new Fence(redis, own);
    const key = `${own}:a`;
    for (const token of [0, -1, 1.5, Number.NaN, 2 ** 53]) {
      await assert.rejects(fence.set(holder(token), key, 'x'), InvalidError, `${token}`);
    }
    const faults: readonly (readonly [FencedCommand, RegExp])[] = [
      [
        ['mset', key, 'x'],
        /"mset" cannot be fenced; only these single-key commands are supported: .* set/,
      ],
      [['eval', key], /"eval" cannot be fenced/],
      [['set', ''], /set is missing its key/],
      [['set', key, {} as never], /must be a string, number or Buffer/],
      [['set', key, undefined as never], /must be a string, number or Buffer/],
      [['set', fence.fenceKey, '1'], /is reserved as the fence key/],
      [['rpush', key, ...Array.from({ length: 1_001 }, () => 'x')], /1001 arguments; at most 1000/],
    ];
    for (const [command, message] of faults) {
      await assert.rejects(fence.run(holder(1), [command]), message);
    }
    const many = Array.from({ length: 129 }, (): FencedCommand => ['incr', key]);
    await assert.rejects(fence.run(holder(1), many), /too many commands: got 129, but at most 128/);
    await assert.rejects(fence.set(holder(1), key, 'x', { px: 0 }), /px is 0/);
    assert.throws(() => new Fence(redis, ''), /a fence needs a name/);
    assert.throws(() => new Fence(redis, 'a}b'), /contains braces but no valid hash tag/);
    assert.equal(await redis.exists(key, fence.fenceKey), 0);
    await redis.set(fence.fenceKey, 'something else');
    await assert.rejects(fence.set(holder(1), key, 'x'), /"something else", which is not a token/);
    assert.equal(await redis.exists(key), 0);
  });

  if (kind.isServer) {
    claim('an error of Redis is reported, and the stored token is kept', async (t) => {
      const { redis, own } = place(t, kind);
      const fence = new Fence(redis, own);
      await fence.set(holder(5), `${own}:a`, 'text');
      await assert.rejects(fence.hset(holder(6), `${own}:a`, { x: 1 }), /WRONGTYPE/);
      await assert.rejects(fence.set(holder(5), `${own}:a`, 'late'), stale(5, 6));
    });
  }

  if (kind.isServer) {
    claim('a fence uses the key prefix of its client', async (t) => {
      const { redis, own } = place(t, kind);
      const prefixed = kind.connect({ keyPrefix: `${own}:` });
      t.after(() => prefixed.disconnect());
      const fence = new Fence(prefixed, 'a');
      await fence.set(holder(5), 'a', 'x');
      assert.equal(await redis.get(`${own}:a`), 'x');
      assert.equal(await redis.get(`${own}:${fence.fenceKey}`), '5');
      assert.equal(hashed(`${own}:${fence.fenceKey}`), hashed(`${own}:a`));
      for (const name of ['del', 'unlink']) {
        await redis.mset(`${own}:a`, 1, `${own}:${own}:b`, 1, `${own}:b`, 1);
        assert.deepEqual(await fence.run(holder(5), [[name, 'a', `${own}:b`]]), [2]);
        assert.deepEqual(await redis.mget(`${own}:${own}:b`, `${own}:b`), [null, '1']);
      }
    });
  }

  claim(
    'a fence key is in the cluster slot of its fence name, and differs from other fence keys',
    (t) => {
      const { redis } = place(t, kind);
      const names = ['nightly', '{nightly}', '{nightly}:report', 'a{b}c', 'a:b'];
      const keys = names.map((name) => new Fence(redis, name).fenceKey);
      assert.deepEqual(keys.map(hashed), names.map(hashed));
      assert.equal(new Set([...keys, ...names]).size, 2 * names.length);
      assert.equal(new Fence(redis, 'a}b', { fenceKey: 'own' }).fenceKey, 'own');
    },
  );
}

/** Returns the part of a key that Redis Cluster hashes. */
function hashed(key: string): string {
  return /^[^{]*\{([^}]+)\}/.exec(key)?.[1] ?? key;
}
