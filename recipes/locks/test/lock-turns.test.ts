/** Waits whose member changes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Session } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import type { TestCluster } from '@lockstep/server/testing';
import { contender, startCluster } from '../../../test/support/contests/contenders.ts';

/** Returns a session whose connection a test can break. */
async function movable(cluster: TestCluster) {
  const link = { isDeaf: false, cut: () => {} };
  const { dial } = cluster.clientOptions();
  const client = cluster.client({
    dial: (url, handler) => {
      const transport = dial(url, {
        ...handler,
        frame: (text) => {
          if (!link.isDeaf) handler.frame(text);
        },
      });
      link.cut = () => {
        transport.close();
        link.isDeaf = false;
        handler.closed({ reason: 'reset', inOrder: false });
      };
      return transport;
    },
  });
  return { link, session: await cluster.advanceUntil(Session.open(client, { ttl: 60 })) };
}

for (const when of ['before', 'after']) {
  test(`a wait keeps its one place if it moves to another member ${when} the response`, async (t) => {
    const cluster = await startCluster(t);
    const [holder, last] = [await contender(cluster, 60), await contender(cluster, 60)];
    const { link, session } = await movable(cluster);
    const mutex = new Mutex(holder.session, 'a');
    const held = await cluster.advanceUntil(mutex.acquire());
    const order: number[] = [];
    link.isDeaf = when === 'before';
    const runs = [new Mutex(session, 'a').run(({ token }) => order.push(token))];
    await cluster.advance(500);
    runs.push(new Mutex(last.session, 'a').run(({ token }) => order.push(token)));
    await cluster.advance(500);
    const { waiting } = await cluster.advanceUntil(mutex.inspect());
    assert.equal(waiting.length, 2);
    link.cut();
    await cluster.advance(2_000);
    assert.deepEqual((await cluster.advanceUntil(mutex.inspect())).waiting, waiting);
    assert.equal(order.length, 0);
    await cluster.advanceUntil(Promise.all([held.release(), ...runs]));
    assert.deepEqual(
      order,
      waiting.map(({ token }) => token),
    );
  });
}

test('a waiter gets a lock that was released while its member was down', async (t) => {
  const cluster = await startCluster(t);
  const [holder, waiter] = [await contender(cluster, 60), await contender(cluster, 60)];
  const held = await cluster.advanceUntil(new Mutex(holder.session, 'a').acquire());
  const waiting = new Mutex(waiter.session, 'a').acquire();
  await cluster.advance(500);
  const member = cluster.members.find(({ address }) => address === waiter.client.endpoint);
  waiter.cutOff(true);
  cluster.kill(member?.name ?? assert.fail());
  await cluster.advanceUntil(held.release());
  await cluster.advance(2_000);
  waiter.cutOff(false);
  assert.equal((await cluster.advanceUntil(waiting)).token, held.token + 1);
});
