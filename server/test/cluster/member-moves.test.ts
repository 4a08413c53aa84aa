import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Client, Maintenance, Members } from '@lockstep/client';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';

const elsewhere = 'elsewhere.test:2380';

interface Scene {
  readonly cluster: TestCluster;
  readonly client: Client;
  update(name: string, peerAddress: string): Promise<void>;
  /** Advances time until the member has applied a new write. */
  catchesUp(name: string): Promise<void>;
}

async function start(t: TestContext): Promise<Scene> {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const client = cluster.client();
  return {
    cluster,
    client,
    update: async (name, peerAddress) => {
      const members = await cluster.advanceUntil(new Members(client).list());
      const { memberId } = members.find((one) => one.name === name) ?? assert.fail(name);
      await cluster.advanceUntil(new Members(client).update(memberId, peerAddress));
    },
    catchesUp: async (name) => {
      const { header } = await cluster.advanceUntil(client.put('now', name));
      await cluster.advanceUntil(() => cluster.member(name).revision >= header.revision, 10_000);
    },
  };
}

test('a member that moves after its address was updated is reachable at the new address, also for restarted members', async (t) => {
  const { cluster, client, update, catchesUp } = await start(t);
  await update('b', elsewhere);
  cluster.move('b', elsewhere);
  await catchesUp('b');
  cluster.restart('a');
  await catchesUp('a');
  cluster.kill('c');
  await catchesUp('b');
  assert.equal((await cluster.advanceUntil(client.get('now')))?.value, 'b');
});

test('a member works between the update of its address and its move, even after a partition or a restart', async (t) => {
  const { cluster, update, catchesUp } = await start(t);
  await update('b', elsewhere);
  const { term } = cluster.member('b');
  await cluster.advance(10_000);
  assert.equal(cluster.member('b').term, term, 'there was no election');
  cluster.kill('c');
  await catchesUp('b');
  cluster.partition('b');
  await cluster.advance(10_000);
  cluster.heal();
  await catchesUp('b');
  cluster.restart('b');
  await catchesUp('b');
});

test('a member that moves without an update of its address is reachable at the address in its introduction', async (t) => {
  const { cluster, client, catchesUp } = await start(t);
  cluster.move('b', elsewhere);
  await catchesUp('b');
  cluster.kill('c');
  await catchesUp('b');
  const { errors } = await cluster.advanceUntil(new Maintenance(client).status());
  assert.equal(errors.filter((error) => error.includes('no link to b')).length, 0);
});

test('a member that was added with a wrong address joins after the address is corrected', async (t) => {
  const { cluster, client, catchesUp } = await start(t);
  const added = new Members(client).add({ peerAddress: 'typo.test:2380', learner: true });
  const { member } = await cluster.advanceUntil(added);
  await cluster.advance(5_000);
  const right = new Members(client).update(member.memberId, cluster.peerAddress('d'));
  await cluster.advanceUntil(right);
  cluster.join('d');
  await catchesUp('d');
});
