import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op, pause, UnavailableError } from '@lockstep/client';
import { Election } from '@lockstep/election';
import { startCluster } from '../../../test/support/contests/contenders.ts';

for (const [restart, expected] of [
  ['always', { terms: 2, end: 'resolved' }],
  ['never', { terms: 1, end: 'rejected' }],
] as const) {
  test(`a leader whose write fails in an outage campaigns again: ${restart}`, async (t) => {
    const cluster = await startCluster(t, 1);
    const client = cluster.client();
    const errors: unknown[] = [];
    let terms = 0;
    const running = new Election(client, 'boss')
      .run(
        async ({ txn }) => {
          if (++terms === 1) cluster.kill('a');
          await pause(client.clock, 1_000);
          await txn().do(op.put('plan', 'ready')).commit();
        },
        { restart, onError: (error) => errors.push(error) },
      )
      .then(
        () => 'resolved',
        (error: unknown) => {
          errors.push(error);
          return 'rejected';
        },
      );
    await cluster.advance(20_000);
    cluster.restart('a');
    const end = await cluster.advanceUntil(running, 60_000);
    assert.deepEqual({ terms, end }, expected);
    assert.ok(errors[0] instanceof UnavailableError);
  });
}
