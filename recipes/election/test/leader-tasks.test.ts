import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op, pause } from '@lockstep/client';
import { Election } from '@lockstep/election';
import { createTestCluster } from '@lockstep/server/testing';

test('the task of a leader has the shape of a task under a lock', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const end = new AbortController();
  const running = new Election(client, 'billing').run(
    async ({ signal, txn }) => {
      await pause(client.clock, 60_000, signal);
      return txn().do(op.put('why', signal.reason)).commit();
    },
    { signal: end.signal },
  );
  await cluster.advance(100);
  end.abort('deploy');
  await cluster.advanceUntil(running, 100);
  assert.equal((await client.get('why'))?.value, 'deploy');
});

test('close waits for a term from campaign if it has drainMs, and otherwise warns', async (t) => {
  const warnings: string[] = [];
  t.mock.method(process, 'emitWarning', (text: string) => void warnings.push(text));
  await using cluster = await createTestCluster();
  const [one, two] = [cluster.client(), cluster.client()];
  const term = await new Election(one, 'billing').campaign();
  const closed = one.close({ drainMs: 25_000 });
  const next = new Election(two, 'billing');
  const late = next.campaign({ timeoutMs: 20_000 });
  await cluster.advanceUntil(assert.rejects(late, { name: 'DeadlineError', waitedFor: 'lock' }));
  await Promise.all([term.resign(), closed, next.campaign()]);
  assert.equal(warnings.length, 0);
  await two.close();
  assert.match(warnings.join(), /is releasing "billing", which/);
});
