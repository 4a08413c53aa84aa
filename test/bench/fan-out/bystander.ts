/**
 * Another client, which sends one request at a time. Its parent sends `{ endpoint, path, body }` to
 * start it, and any other message to stop it and receive the latencies in milliseconds.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { post } from '../clusters.ts';

const pauseMs = 5;
const [{ endpoint, path, body }] = await once(process, 'message');
const latencies: [sentAt: number, ms: number][] = [];
let isRunning = true;
process.once('message', () => {
  isRunning = false;
});
for (let warmUp = 0; warmUp < 200; warmUp++) await post(endpoint, path, body);
process.send?.('started');
while (isRunning) {
  const [sentAt, start] = [Date.now(), performance.now()];
  await post(endpoint, path, body);
  latencies.push([sentAt, performance.now() - start]);
  await sleep(pauseMs);
}
process.send?.(latencies);
// Keep running until killed, because the parent takes an exit for a failure.
process.on('message', () => {});
