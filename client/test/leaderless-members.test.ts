import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, startMember, startPair } from '../../test/support/members/clients.ts';
import { FakeClock } from './support/fake-clock.ts';

test('a new client sends nothing to a member without a leader if another member has one', async (t) => {
  const [partitioned, healthy] = await startPair(t);
  const [silent, alsoPartitioned] = await startPair(t);
  partitioned.hasLeader = alsoPartitioned.hasLeader = silent.greets = false;
  const client = connect(t, [partitioned, silent, alsoPartitioned, healthy], {
    exactlyOnce: false,
  });
  await client.put('a', '1');
  assert.equal(client.endpoint, healthy.address);
  assert.deepEqual([partitioned.seen, alsoPartitioned.seen], [[], []]);
});

test('a new client probes no other member if the first one has a leader', async (t) => {
  const [first, second] = await startPair(t);
  await connect(t, [first, second]).put('a', '1');
  assert.deepEqual([first.connectionsMade, second.connectionsMade], [1, 0]);
});

test('a new client stays if no other member of that cluster has a leader', async (t) => {
  const [first, second] = await startPair(t);
  const [down, foreign] = [await startMember(t), await startMember(t)];
  first.hasLeader = second.hasLeader = false;
  foreign.clusterId = '78';
  await down.refuse();
  for (const members of [[first], [first, second, down, foreign]]) {
    // The clock stands still, so the search must end without its timeout.
    const client = connect(t, members, { clock: new FakeClock() });
    assert.equal(await client.get('a', { serializable: true }), undefined);
    assert.equal(client.endpoint, first.address);
  }
});

test('a silent endpoint does not keep a new client from the only member left', async (t) => {
  const [survivor, silent] = await startPair(t);
  survivor.hasLeader = silent.greets = false;
  const client = connect(t, [survivor, silent], { connectTimeoutMs: 400 });
  assert.equal(await client.get('a', { serializable: true }), undefined);
  assert.equal(client.endpoint, survivor.address);
});
