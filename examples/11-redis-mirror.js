// Mirror configuration to Redis, for services that read only Redis.
import { Client, op } from 'lockstep/client';
import { Mirror } from 'lockstep/redis';
import { createRedis } from './redis/create-redis.js';

const client = Client.fromEnv();
await client.put('config/color', 'blue');

// The mirror can run in several processes. It owns all Redis keys that start with `cfg:`.
const redis = createRedis();
const mirror = new Mirror(client, redis, { prefix: 'config/', keyPrefix: 'cfg:' });
await mirror.ready();

// Prints the keys as a service reading from Redis would see them.
const show = async () => {
  const keys = (await redis.keys('cfg:*')).sort();
  for (const key of keys) console.log(key, '=', await redis.get(key));
};
await show();

console.log('-- two keys change in one transaction');
const { header } = await client
  .txn()
  .do(op.put('config/color', 'green'), op.put('config/size', 'large'))
  .commit();
// Both changes become visible in Redis atomically. The writer can wait for them.
await mirror.waitFor(header.revision);
await show();

console.log('-- while no mirror is running');
await mirror.close();
await client.delete('config/color');
await show();

console.log('-- after a new mirror starts');
const again = new Mirror(client, redis, { prefix: 'config/', keyPrefix: 'cfg:' });
await again.ready();
await show();
const shown = await redis.hget(again.markKey, 'revision');
console.log('Redis is at the latest revision:', Number(shown) === client.seenRevision);

await again.waitFor((await client.delete({ prefix: 'config/' })).header.revision);
await again.close();
await redis.del(again.markKey);
redis.disconnect();
await client.close();
