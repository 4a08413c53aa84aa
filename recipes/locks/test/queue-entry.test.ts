import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Session } from '@lockstep/client';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { leave, QueueEntry } from '../src/queue/queue-entry.ts';
import { type QueueRules, waitsBehind } from '../src/queue/queue-rules.ts';

const rules: QueueRules = {
  prefix: 'q/',
  scope: 'q/',
  value: () => '',
  ...waitsBehind({ queues: ['q/'], kind: 'mutex' }),
};

test('an entry whose put is overtaken by its removal is removed soon', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const session = await Session.open(client);
  const send = client.txn.bind(client);
  const late = t.mock.method(client, 'txn', async (request) => {
    late.mock.restore();
    client.clock.after(50, () => send(request));
    throw new Error('given up');
  });
  await assert.rejects(QueueEntry.takeIf(session, [rules], [], {}), /given up/);
  const count = async () => (await client.range({ prefix: 'q/' })).count;
  await cluster.advance(75);
  assert.equal(await count(), 1);
  await cluster.advance(200);
  assert.equal(await count(), 0);
});

test('an entry that replaces another waits for all older entries, but not for the replaced one', async (t) => {
  const cluster = await startCluster(t, 1);
  const session = await Session.open(cluster.client());
  const take = async (insteadOf?: QueueEntry) =>
    (await QueueEntry.take(session, [rules], {}, insteadOf))[0] ?? assert.fail();
  const first = await take(await take());
  assert.equal(first.hasTurn, true);

  const second = await take();
  const third = await take(await take());
  let hasTurn = false;
  const turn = third.waitForTurn({ signal: t.signal }).then(() => {
    hasTurn = true;
  });
  await leave([second]);
  await cluster.advance(1_000);
  assert.equal(hasTurn, false);
  await leave([first]);
  await turn;
});
