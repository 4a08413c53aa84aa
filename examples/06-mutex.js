// Run a task on one client at a time, and prevent writes after the lock is lost.
import { Client, op } from 'lockstep/client';
import { LockLostError, Mutex } from 'lockstep/locks';

const client = Client.fromEnv();
const mutex = new Mutex(client, 'nightly', { identity: 'host-1', ttl: 5 });

await mutex.run(async ({ txn }) => {
  await txn().do(op.put('report', 'made by host-1')).commit();
  console.log('the report was', (await client.get('report'))?.value);
});

// A second acquisition waits in the queue, which is first-in, first-out.
const first = await mutex.acquire();
let second;
const position = await new Promise((resolve) => {
  second = mutex.acquire({ onQueued: resolve });
});
const { holder } = await mutex.inspect();
console.log(`held by ${holder?.identity}, and waiting at position ${position}`);
await first.release();
const lock = await second;
console.log('the next token is larger:', lock.token > first.token);

// An operator deletes the key of the lock. The transaction fails although this program has not yet noticed the loss.
await client.delete(lock.key);
try {
  await lock.txn().do(op.put('report', 'too late')).commit();
} catch (error) {
  if (!(error instanceof LockLostError)) throw error;
  console.log('refused:', error.message);
}
console.log('the report was still', (await client.get('report'))?.value);
console.log('released after the loss:', await lock.release());

await client.close();
