// The deprecated Redlock class, which mimics node-redlock. Use a Mutex instead; see
// docs/extras/redlock.md.
import { Client } from 'lockstep/client';
import { ExecutionError, Redlock } from 'lockstep/redis'; // was: from 'redlock'

const client = Client.fromEnv();
const redlock = new Redlock(client, { retryCount: 3, retryDelay: 100 }); // was: new Redlock([redisA, redisB, redisC])

// As in Redlock, a lock has a duration in milliseconds and is extended and released explicitly.
let lock = await redlock.acquire(['orders:42'], 5_000);
console.log('held for more than 3 s:', lock.expiration - Date.now() > 3_000);
lock = await lock.extend(10_000);
console.log('held for more than 3 s:', lock.expiration - Date.now() > 3_000);

try {
  await redlock.acquire(['orders:42'], 5_000);
} catch (error) {
  if (!(error instanceof ExecutionError)) throw error;
  console.log('already locked');
}

// New in Lockstep: a fencing token that increases with each holder. Send it with every write to the
// protected storage.
console.log('has a fencing token:', lock.token > 0);
await lock.release();

// As in Redlock, using() runs a function while holding several locks, and the signal aborts if one
// is lost. In Lockstep, it aborts before another client can acquire the lock.
const stock = new Map([
  ['a', 3],
  ['b', 0],
]);
await redlock.using(['stock:a', 'stock:b'], 5_000, async (signal) => {
  for (let left = stock.get('a') ?? 0; left > 0; left--) {
    if (signal.aborted) throw signal.error;
    stock.set('a', left - 1);
    stock.set('b', (stock.get('b') ?? 0) + 1);
  }
});
console.log('moved:', [...stock].flat().join(' '));

await redlock.quit();
await client.close();
