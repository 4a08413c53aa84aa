// Run a task on one client at a time, and prevent writes after the lock is lost.
import { Client, op } from 'lockstep/client';
import { LockLostError, Mutex } from 'lockstep/locks';

const client = Client.fromEnv();
const mutex = new Mutex(client, 'nightly', { identity: 'host-1', ttl: 5 });

await mutex.run(async ({ txn }) => {
  await txn().do(op.put('report', 'written by host-1')).commit();
  console.log('report:', (await client.get('report'))?.value);
});

// A second acquire() waits in the lock's FIFO queue.
const first = await mutex.acquire();
let second;
const position = await new Promise((resolve) => {
  second = mutex.acquire({ onQueued: resolve });
});
const { holder } = await mutex.inspect();
console.log(`held by ${holder?.identity}, with a waiter at position ${position}`);
await first.release();
const lock = await second;
console.log('the next token is larger:', lock.token > first.token);

// An operator deletes the lock's key. The transaction fails even though this program has not
// noticed the loss yet.
await client.delete(lock.key);
try {
  await lock.txn().do(op.put('report', 'too late')).commit();
} catch (error) {
  if (!(error instanceof LockLostError)) throw error;
  console.log('rejected:', error.message);
}
console.log('report is unchanged:', (await client.get('report'))?.value);
console.log('release() after losing the lock:', await lock.release());

await client.close();
