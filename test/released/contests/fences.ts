import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as redis from '@lockstep/redis';
import IORedisMock from 'ioredis-mock';
import { place } from '../../../recipes/redis/test/support/redis.ts';
import type { ReleasedVersion } from '../version.ts';

const mock = { name: 'mock', isServer: false, connect: () => new IORedisMock() };
const holder = (token: number): redis.TokenHolder => ({ token, assertHeld: () => {} });

export function testFences({ name: release, redis: earlier }: ReleasedVersion): void {
  for (const [stale, next, way] of [
    [earlier, redis, `${release} is refused after a write of this version`],
    [redis, earlier, `this version is refused after a write of ${release}`],
  ] as const) {
    test(`a Redis write of ${way} with a newer token`, async (t) => {
      const { redis: connection, own } = place(t, mock);
      const first = new stale.Fence(connection, own);
      await first.set(holder(3), `${own}:a`, 'one');
      await new next.Fence(connection, own).set(holder(7), `${own}:a`, 'two');
      await assert.rejects(first.set(holder(3), `${own}:a`, 'late'), stale.StaleTokenError);
      assert.equal(await connection.get(`${own}:a`), 'two');
    });
  }
}
