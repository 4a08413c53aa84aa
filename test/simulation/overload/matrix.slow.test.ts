/** A quick selection from the matrix. `npm run sim -- --overload` runs all of it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as gateways from '../../support/gateways/gateway-clusters.ts';
import { cells, nameOf, overload, runCell, startSlowCluster } from './matrix.ts';

const hotMutex = { kind: 'mutex', method: 'run', taskMs: 1, burst: 1 };

for (const changes of [
  {},
  { method: 'tryRun' },
  { kind: 'write lock', method: 'signal' },
  { kind: 'read and write locks', method: 'acquire', taskMs: 30, burst: 5 },
  { kind: 'semaphore of 1', method: 'onQueued' },
  { kind: 'semaphore of 10' },
  { kind: 'weighted semaphore', method: 'tryAcquire', taskMs: 200 },
  { kind: 'two mutexes', method: 'acquire' },
  { kind: 'mutex and permit', method: 'signal' },
]) {
  const cell = { ...hotMutex, ...changes };
  test(`an overloaded lock keeps working and recovers: ${nameOf(cell)}`, async () => {
    assert.deepEqual((await runCell(cell, 1)).violations, []);
  });
}

for (const name of [
  'mutex, uneven replicas, run',
  'semaphore of 1, mild overload, signal',
  'mutex and permit, slow replicas, run',
  'mutex, many clients, signal',
]) {
  test(`an overloaded lock keeps working for every client: ${name}`, async () => {
    const cell = cells.find((one) => nameOf(one) === name);
    assert.deepEqual((await runCell(cell, 1)).violations, []);
  });
}

test('an overloaded mutex keeps working through a gateway, with other keys below its name', async () => {
  await using cluster = await startSlowCluster(1, gateways.createTestCluster);
  const client = cluster.client();
  for (let at = 0; at < 10; at++) await cluster.advanceUntil(client.put(`hot/${at}`, ''));
  assert.deepEqual((await overload(cluster, hotMutex)).violations, []);
});
