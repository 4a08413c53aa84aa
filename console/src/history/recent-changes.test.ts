import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { KeyHistory, op } from '@lockstep/client';
import { emptyBytes } from '@lockstep/client/internal/protocol';
import { createTestCluster } from '@lockstep/server/testing';
import { CurrentUser } from '../login/current-user.ts';
import { RecentChanges } from './recent-changes.ts';

/** Opens the list of changes in a store that has one change. */
async function openList(t: TestContext) {
  const cluster = await createTestCluster({ members: 1 });
  t.after(() => cluster.close());
  const client = cluster.client();
  await client.put('first', '1');
  const recent = new RecentChanges(client, new CurrentUser(client, undefined), () => {});
  t.after(() => recent.close());
  recent.follow(emptyBytes, false);
  recent.read();
  await cluster.advance(100);
  return {
    recent,
    /** Writes keys in one revision, and reports them as the watch does. */
    async write(count: number): Promise<void> {
      const puts = Array.from({ length: count }, (_, at) => op.put(`key/${1000 + at}`, ''));
      const success = Array.from({ length: Math.ceil(count / 100) }, (_, at) =>
        op.txn({ success: puts.slice(at * 100, (at + 1) * 100) }),
      );
      await client.txn({ success });
      const { events } = await new KeyHistory(client).changes({ prefix: '' }, { limit: count });
      for (const event of events) recent.add(event);
    },
    async readOlder(): Promise<void> {
      assert.ok(recent.hasOlder, 'the button is shown');
      recent.readOlder();
      await cluster.advance(1_000);
    },
    /** Returns the number of keys in each row, with a "+" if there may be more. */
    rows: (): string[] =>
      recent.log.revisions.map(
        (events) => `${events.length}${recent.isPartial(events[0].modRevision) ? '+' : ''}`,
      ),
  };
}

test('changes that an import pushes out of the list are one click away', async (t) => {
  const { recent, write, readOlder, rows } = await openList(t);
  assert.equal(recent.hasOlder, false);
  await write(2);
  await write(150);
  assert.deepEqual(rows(), ['100+']);
  await readOlder();
  assert.deepEqual([rows(), recent.hasOlder], [['150', '2', '1'], false]);
});

test('one click also gets past an import that is too large to list', async (t) => {
  const { recent, write, readOlder, rows } = await openList(t);
  await write(900);
  await readOlder();
  assert.deepEqual([rows(), recent.hasOlder], [['600+', '1'], false]);
});

test('no change is skipped after the list overflows while paused and while it has older pages', async (t) => {
  const { recent, write, readOlder, rows } = await openList(t);
  for (let count = 0; count < 4; count++) await write(60);
  await readOlder();
  recent.log.pause('button');
  for (let count = 0; count < 8; count++) await write(60);
  recent.log.resume('button');
  for (let click = 0; click < 20 && recent.hasOlder; click++) await readOlder();
  assert.deepEqual(rows(), [...Array(12).fill('60'), '1']);
});
