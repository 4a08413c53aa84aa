import assert from 'node:assert/strict';
import { test } from 'node:test';
import { warningsOf } from '../../../test/support/warnings.ts';
import {
  contendForMutex,
  contendForPermits,
  contendForRwLock,
  contendForSeveral,
} from './support/lock-contests.ts';
import { contendInService } from './support/lock-service.ts';

// More seeds: npm run sim -- --world locks.
test('a mutex with twenty clients has one holder at a time, and guarded writes are in token order', async (t) => {
  const { entries } = await contendForMutex(t, 1);
  assert.ok(entries > 40, `${entries} writes`);
});

test('a readers-writer lock excludes writers from readers and other writers, also after a downgrade', async (t) => {
  const { shared, entries } = await contendForRwLock(t, 11);
  assert.ok(shared > 20, `${shared} of ${entries} shared`);
});

test('a semaphore never grants permits above its limit while the limit changes', async (t) => {
  const { shared, entries } = await contendForPermits(t, 21);
  assert.ok(shared > 20, `${shared} of ${entries} shared`);
});

test('acquireAll does not deadlock with many clients', async (t) => {
  const { entries } = await contendForSeveral(t, 31);
  assert.ok(entries > 20, `${entries} entries of the least acquired lock`);
});

test('requests of a service get their locks while replicas are suspended, killed and replaced', async (t) => {
  const { finished } = await contendInService(t, 2);
  assert.ok(finished > 40, `${finished} requests`);
});

test('a lock convoy clears while a replica spends minutes shutting down gracefully', async (t) => {
  warningsOf(t);
  const { deadlocks } = await contendInService(t, 155_879_759);
  assert.ok(deadlocks > 0, 'the convoy includes deadlocks');
});

test('a deadlock may be reported just after one of its clients has begun to close', async (t) => {
  warningsOf(t);
  const { deadlocks } = await contendInService(t, 295_077_920);
  assert.ok(deadlocks > 0, 'the run includes deadlocks');
});
