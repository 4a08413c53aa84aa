// Leader election with two candidates. When the leader is killed, the other candidate takes over.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Client, op } from 'lockstep/client';
import { Election } from 'lockstep/election';

const name = 'examples/billing';
const client = Client.fromEnv();
const identity = process.argv[2];
if (identity === undefined) await observe();
else await campaign();
await client.close();

/** Runs a candidate until the parent process disconnects. */
async function campaign() {
  const end = new AbortController();
  process.once('disconnect', () => end.abort());
  await new Election(client, name, { identity, ttl: 2 }).run(
    async ({ signal, txn }) => {
      // The transaction fails if this candidate is no longer the leader.
      await txn().do(op.put('examples/billing-by', identity)).commit();
      if (!signal.aborted) await once(signal, 'abort');
    },
    { signal: end.signal, restartOnError: true },
  );
}

/** Starts two candidates and kills the first leader. */
async function observe() {
  const children = {};
  const start = (host) => {
    children[host] = fork(fileURLToPath(import.meta.url), [host]);
  };
  const tokens = [];
  start('host-1');
  for await (const leader of new Election(client, name).observe()) {
    if (leader === undefined) continue;
    console.log(`${leader.identity} is the leader`);
    tokens.push(leader.token);
    if (tokens.length === 2) break;
    start('host-2');
    children[leader.identity].kill('SIGKILL');
  }
  console.log('the second token is larger:', tokens[1] > tokens[0]);
  // The candidate resigns when its IPC channel closes.
  children['host-2'].disconnect();
  await once(children['host-2'], 'exit');
}
