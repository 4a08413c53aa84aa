import { Client, PeriodicJob } from 'lockstep';

const client = Client.fromEnv();
const job = new PeriodicJob(client, 'blocked', {
  everyMs: 3_600_000,
  ttl: 3,
  task({ assertHeld }) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 9_000);
    job.stop();
    assertHeld();
    console.log('still held');
  },
});
await job.run();
await client.close();
