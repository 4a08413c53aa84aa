// A web service with several replicas. Each request takes a lock, a job runs on one replica, and a
// graceful shutdown lets running work finish.
import { createServer } from 'node:http';
import { setTimeout as work } from 'node:timers/promises';
import { Client, closeOnSignals, DeadlineError } from 'lockstep/client';
import { PeriodicJob } from 'lockstep/election';
import { Mutex } from 'lockstep/locks';

const { REPLICA = `replica ${process.pid}`, PORT = '8080', EVERY_MS = '60000' } = process.env;
const client = Client.fromEnv();
const log = (text) => console.log(`${REPLICA}: ${text}`);

const server = createServer(async ({ url }, response) => {
  const order = new Mutex(client, `order ${encodeURIComponent(url)}`);
  let [status, text] = [200, 'changed'];
  try {
    await order.run(
      async () => {
        log(`updating ${url}`);
        await work(1_000);
        log(`updated ${url}`);
      },
      { timeoutMs: 5_000 },
    );
  } catch (error) {
    const isBusy = error instanceof DeadlineError && error.waitedFor === 'lock';
    [status, text] = [isBusy ? 409 : 503, error.message];
  }
  // A proxy that keeps its connection open would prevent the server from closing.
  if (!server.listening) response.setHeader('connection', 'close');
  response.writeHead(status).end(`${text}\n`);
});
server.listen(Number(PORT), '127.0.0.1', () => log(`http://127.0.0.1:${server.address().port}/`));

const report = new PeriodicJob(client, 'report', {
  identity: REPLICA,
  everyMs: Number(EVERY_MS),
  task: async ({ scheduledAt }) => {
    log(`starting report ${scheduledAt.toISOString()}`);
    await work(3_000);
    log(`finished report ${scheduledAt.toISOString()}`);
  },
});

closeOnSignals(client, {
  // Finish the requests already accepted, some of which may still be waiting for a lock.
  before: () => new Promise((done) => server.close(done)),
  after: () => log('stopped'),
});
await report.run();
