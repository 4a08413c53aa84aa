import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { warningsOf } from '../../../test/support/warnings.ts';

test("a lock's uncommitted transaction warns when the lock is released", async (t) => {
  const warnings = warningsOf(t);
  const client = (await startCluster(t, 1)).client();
  const prepare = async (lock) => lock.txn().do(op.put('report', 'done'));
  await new Mutex(client, 'careful').run(async (lock) => {
    const later = await prepare(lock);
    await new Mutex(client, 'other').run(({ txn }) => txn().do(op.get('a')).commit());
    await later.commit();
  });
  assert.deepEqual(warnings, []);
  await new Mutex(client, 'careless').run(prepare);
  assert.equal(warnings.length, 1);
  assert.match(warnings[0], /on "report" was awaited but never committed/);
});
