// Two worker processes compete for a lock. When the holder is killed, the other worker gets the
// lock once the lease expires.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Client, op } from 'lockstep/client';
import { Mutex } from 'lockstep/locks';

const ttl = 3;

if (process.send !== undefined) await work(process.argv[2]);
else await superviseWorkers();

async function work(name) {
  const client = Client.fromEnv();
  await new Mutex(client, 'worker', { identity: name, ttl }).run(async ({ token, txn }) => {
    await txn().do(op.put('last-worker', name)).commit();
    process.send(token);
    // Hold the lock until this process is killed or receives a message.
    await once(process, 'message');
  });
  await client.close();
  process.disconnect();
}

async function superviseWorkers() {
  const script = fileURLToPath(import.meta.url);
  const one = fork(script, ['one']);
  const [token] = await once(one, 'message');
  console.log('worker one holds the lock');

  const two = fork(script, ['two']);
  const taken = once(two, 'message');
  await untilQueued();
  console.log('worker two is waiting');

  one.kill('SIGKILL');
  const killed = performance.now();
  const [nextToken] = await taken;
  const seconds = (performance.now() - killed) / 1_000;
  console.log(
    'worker two got the lock once the lease expired:',
    seconds > ttl - 1.5 && seconds < ttl + 3,
  );
  console.log('its token is larger:', nextToken > token);
  two.send('end');
  await once(two, 'exit');
}

async function untilQueued() {
  const client = Client.fromEnv();
  const watch = client.watch({ prefix: 'worker/', initial: true, noDelete: true });
  let entries = 0;
  for await (const _ of watch) if (++entries === 2) break;
  await client.close();
}
