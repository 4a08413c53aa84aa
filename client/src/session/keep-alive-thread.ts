/** The worker thread of `keepAlive: 'worker'`. Renews one lease until it is terminated. */

import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { Client } from '../client.ts';
import { wireOf } from '../connection/wire.ts';
import { DeadlineError, LeaseNotFoundError } from '../errors.ts';
import type { KeyRead } from './keep-alive-worker.ts';
import {
  type Credentials,
  slots,
  type WorkerData,
  type WorkerMessage,
} from './keep-alive-worker-node.ts';

const { leaseId, ttlMs, endpoints, credentials: first, shared, keys }: WorkerData = workerData;
const sent = new BigInt64Array(shared);
const { tls, auth } = first;
let latest = first;
const client = new Client({
  endpoints,
  auth: auth && (() => latest.auth ?? auth),
  callTimeoutMs: Math.min(2_000, ttlMs / 6),
  tls: tls && (() => latest.tls ?? tls),
});
parentPort?.on('message', (credentials: Credentials) => {
  latest = credentials;
});
parentPort?.unref();

function post(message: WorkerMessage): void {
  parentPort?.postMessage(message);
}

const askEveryMs = 1_000;
let askedAt = Number.NEGATIVE_INFINITY;

/** Asks for the current password and certificate, because a change of them may be why a renewal has failed. */
function askForCredentials(): void {
  if (performance.now() - askedAt < askEveryMs) return;
  askedAt = performance.now();
  post('failing');
}

const followed = new Set<string>();
keys.on('message', ([key, isFollowed]: [string, boolean]) => {
  if (isFollowed) followed.add(key);
  else followed.delete(key);
});
keys.unref();

async function readFollowed(): Promise<void> {
  for (const key of followed) {
    const kv = await client.get(key);
    keys.postMessage({
      key,
      kv: kv && { createRevision: kv.createRevision, wireValue: kv.wireValue },
    } satisfies KeyRead);
  }
}

async function renew(): Promise<void> {
  let _reading: Promise<void> | undefined;
  for (;;) {
    const monotonic = process.hrtime.bigint();
    const wall = BigInt(Date.now());
    try {
      await client.leases.keepAlive(leaseId);
      Atomics.store(sent, slots.wall, wall);
      Atomics.store(sent, slots.monotonic, monotonic);
      // A read that fails is repeated at the next renewal.
      if (Atomics.exchange(sent, slots.unheard, 1n) === 1n) {
        _reading ??= readFollowed()
          .catch(() => {})
          .finally(() => {
            _reading = undefined;
          });
      }
      post('renewed');
      await sleep(ttlMs / 3);
    } catch (error) {
      if (error instanceof LeaseNotFoundError) {
        post('gone');
        break;
      }
      askForCredentials();
      if (error instanceof DeadlineError) wireOf(client).rotate('a lease keep-alive timed out');
      await sleep(20 + Math.random() * 180);
    }
  }
  await client.close({ drainMs: 0 });
}

post('started');
// A rejection ends the thread with an error, which the session reports.
void renew();
