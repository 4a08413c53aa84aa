/** A service that the tests package in several ways. `MODE` selects what it does with `NAME`. */
export const service = `
import { Client, Mutex, PeriodicJob } from 'lockstep';

const { MODE: mode, NAME: name } = process.env;
const client = Client.fromEnv();

/** Blocks the event loop for three TTLs. */
async function runJob() {
  const task = ({ attempt }) => {
    console.log('attempt ' + attempt + ' started');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6_000);
    console.log('finished');
  };
  const options = { everyMs: 3_600_000, ttl: 2, retries: 1, retryDelayMs: 0, task };
  await new PeriodicJob(client, name, options).run();
}

/** Blocks the event loop for three TTLs, and fails if the lock is lost. */
async function runUnderLock() {
  await new Mutex(client, name, { ttl: 2 }).run(() => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6_000);
  });
  console.log('still held');
  await client.close();
}

async function holdLock() {
  await new Mutex(client, name, { ttl: 600, releaseOnDeath: true }).acquire();
  console.log('held');
  setInterval(() => {}, 1_000);
}

console.log('started');
client
  .ready()
  .then({ job: runJob, task: runUnderLock, lock: holdLock }[mode])
  .catch((error) => {
    console.log(String(error));
    process.exit(1);
  });
`;
