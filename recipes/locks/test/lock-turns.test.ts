/** Waits whose member changes, also to one of version 1.0, which tells no turns. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Session } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import type { TestCluster } from '@lockstep/server/testing';
import { contender, startCluster } from '../../../test/support/contests/contenders.ts';

/**
 * Returns a session whose connection a test can break, and whose members can seem to be of version
 * 1.0.
 */
async function movable(cluster: TestCluster, isOld: boolean) {
  const link = { isOld, isDeaf: false, refused: [] as string[], cut: () => {} };
  const { dial } = cluster.clientOptions();
  const client = cluster.client({
    dial: (url, handler) => {
      const { isOld: old } = link;
      const transport = dial(url, {
        ...handler,
        frame: (text) => {
          if (!link.isDeaf) handler.frame(old ? text.replace(',"offersTurns":true', '') : text);
        },
      });
      link.cut = () => {
        transport.close();
        link.isDeaf = false;
        handler.closed({ reason: 'reset', inOrder: false });
      };
      const send = (frames: readonly string[]) => {
        if (old)
          link.refused.push(
            ...frames.filter((frame) => frame.includes('"kv.put"') && frame.includes('"turn"')),
          );
        transport.send(frames);
      };
      return { send, close: () => transport.close() };
    },
  });
  return { link, session: await cluster.advanceUntil(Session.open(client, { ttl: 60 })) };
}

const version = (isOld: boolean) => (isOld ? 'of 1.0' : 'of this version');

for (const [wasOld, isOld] of [
  [false, false],
  [false, true],
  [true, false],
  [true, true],
] as const) {
  for (const when of ['before', 'after']) {
    test(`a wait keeps its one place if it moves from a member ${version(wasOld)} to one ${version(isOld)} ${when} the response`, async (t) => {
      const cluster = await startCluster(t);
      const [holder, last] = [await contender(cluster, 60), await contender(cluster, 60)];
      const { link, session } = await movable(cluster, wasOld);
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
      link.isOld = isOld;
      link.cut();
      await cluster.advance(2_000);
      assert.deepEqual((await cluster.advanceUntil(mutex.inspect())).waiting, waiting);
      assert.equal(order.length, 0);
      await cluster.advanceUntil(Promise.all([held.release(), ...runs]));
      assert.deepEqual(
        order,
        waiting.map(({ token }) => token),
      );
      assert.deepEqual(link.refused, []);
    });
  }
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
