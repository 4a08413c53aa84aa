/** Safety must not depend on async stack traces, which only speed up some failures. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { op } from '@lockstep/client';
import { LockLostError, Mutex } from '@lockstep/locks';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { warningsOf } from '../../../test/support/warnings.ts';
import { contendForMutex, contendForPermits } from './support/lock-contests.ts';

function disableTraces(t) {
  setFlagsFromString('--no-async-stack-traces');
  t.after(() => setFlagsFromString('--async-stack-traces'));
}

test('without stack traces, locks exclude and fence their holders', async (t) => {
  disableTraces(t);
  assert.ok((await contendForMutex(t, 1)).entries > 40);
  assert.ok((await contendForPermits(t, 21)).shared > 20);
});

test('without stack traces, a task learns that it has lost its lock', async (t) => {
  disableTraces(t);
  const cluster = await startCluster(t, 1);
  const run = new Mutex(cluster.client(), 'a').run(async ({ key, lost, txn }) => {
    await cluster.client().delete(key);
    await new Promise((resolve) => lost.addEventListener('abort', resolve));
    await txn().do(op.put('x', '1')).commit();
  });
  await assert.rejects(cluster.advanceUntil(run), LockLostError);
  assert.equal(await cluster.client().get('x'), undefined);
});

test('without stack traces, a reentrant request warns and waits until it times out', async (t) => {
  disableTraces(t);
  const warnings = warningsOf(t);
  const cluster = await startCluster(t, 1);
  const mutex = new Mutex(cluster.client(), 'a');
  const run = mutex.run(async () => await mutex.run(assert.fail, { timeoutMs: 30_000 }));
  await assert.rejects(cluster.advanceUntil(run), { name: 'DeadlineError', waitedFor: 'lock' });
  assert.match(warnings.join(), /still waiting for the lock "a"/);
});
