import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { pause } from '@lockstep/client';
import { DeadlockError } from '@lockstep/locks';
import { startCluster } from '../../../../test/support/contests/contenders.ts';
import { clientOf, present, type Version } from '../../../../test/support/versions.ts';
import { warningsOf } from '../../../../test/support/warnings.ts';

/** Four tasks each wait for the next one's lock. Every second task runs the `other` version. */
export async function assertOneDeadlockError(
  t: TestContext,
  other: Version = present,
): Promise<void> {
  warningsOf(t);
  const cluster = await startCluster(t, 1);
  const tasks = [present, other, present, other].map((version, at) => {
    const client = clientOf(cluster, version);
    const lock = (number: number) => new version.locks.Mutex(client, `account-${number % 4}`);
    return lock(at).run(async () => {
      await pause(client.clock, 1_000 - 100 * at);
      await lock(at + 1).run(() => {});
    });
  });
  const results = await cluster.advanceUntil(Promise.allSettled(tasks), 10_000);
  const errors = results.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []));
  assert.equal(errors.length, 1);
  assert.ok(errors[0] instanceof DeadlockError);
}
