// Write to Redis while holding a lock. Late writes from a previous holder are rejected.
import { Client, Session } from 'lockstep/client';
import { Mutex } from 'lockstep/locks';
import { Fence, StaleTokenError } from 'lockstep/redis';
import { createRedis } from './redis/create-redis.js';

const client = Client.fromEnv();
const redis = createRedis();
// The fence stores the largest token in Redis. Use it for every write to the keys that the lock
// protects.
const fence = new Fence(redis, 'report');

// Two workers. In practice, these would be separate processes.
const one = await Session.open(client, { ttl: 5 });
const two = await Session.open(client, { ttl: 5 });

const first = await new Mutex(one, 'report').acquire();
await fence.set(first, 'report:today', 'by the first worker');
console.log('written', await redis.get('report:today'));

// The first worker stalls, for example in a long garbage collection pause, and its lease expires.
// Simulate a holder that has not noticed the loss yet.
const stale = { token: first.token, assertHeld() {} };
await client.leases.revoke(one.leaseId);

const second = await new Mutex(two, 'report').acquire();
await fence.set(second, 'report:today', 'by the second worker');
console.log('written', await redis.get('report:today'));

// The first worker resumes and writes with its old token.
try {
  await fence.set(stale, 'report:today', 'by the first worker, too late');
} catch (error) {
  if (!(error instanceof StaleTokenError)) throw error;
  console.log('rejected because its token is stale:', error.token < error.last);
}
console.log('still written', await redis.get('report:today'));

// Run several commands atomically with one token.
const replies = await fence.run(second, [
  ['hset', 'report:totals', 'rows', '12'],
  ['hincrby', 'report:totals', 'rows', '30'],
]);
console.log('replies', replies.join());

await first.release();
await second.release();
await redis.del('report:today', 'report:totals', fence.fenceKey);
redis.disconnect();
await client.close();
