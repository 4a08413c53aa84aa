import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Client,
  ClosedError,
  codecs,
  DeadlineError,
  DecodeError,
  KeyExistsError,
  LeaseLostError,
  Session,
  TooLargeError,
} from '@lockstep/client';
import { Barrier, Countdown, Group, type GroupChange, ReplacedError } from '@lockstep/rendezvous';
import {
  contender,
  cuttableClient,
  startCluster,
} from '../../../test/support/contests/contenders.ts';
import { reportReplacedStore } from '../../../test/support/members/replaced-store.ts';

function webOf(client: Client): Group<string> {
  return new Group<string>(client, 'web');
}

async function listed(client: Client): Promise<string[]> {
  return (await webOf(client).members()).map(({ id, value }) => `${id}=${value}`);
}

/** Records the changes of a group until the test ends. */
function recordChanges(t: TestContext, client: Client): { readonly lines: string[] } {
  const stop = new AbortController();
  const lines: string[] = [];
  const ids = (change: readonly { readonly id: string }[]) => change.map(({ id }) => id).join('');
  const run = async (): Promise<void> => {
    for await (const { joined, left, changed, members } of webOf(client).watch(stop)) {
      lines.push(`+${ids(joined)} -${ids(left)} ~${ids(changed)} =${ids(members)}`);
    }
  };
  const running = run().catch(() => {});
  t.after(async () => {
    stop.abort();
    await running;
  });
  return { lines };
}

test('watch() yields members that join, change and leave', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const [one, two] = [cluster.client(), cluster.client()];
  const { lines } = recordChanges(t, cluster.client());
  await cluster.advance(10);
  const b = await webOf(two).join({ id: 'b', value: 'tuesday' });
  const a = await webOf(one).join({ id: 'a', value: 'monday' });
  assert.deepEqual(await listed(two), ['a=monday', 'b=tuesday']);
  await a.update('wednesday');
  assert.deepEqual(await listed(two), ['a=wednesday', 'b=tuesday']);
  assert.equal(a.stands, true);
  await b.leave();
  await b.leave();
  assert.deepEqual(await listed(one), ['a=wednesday']);
  assert.equal(b.ended.aborted, true);
  assert.equal(b.stands, false);
  await cluster.advance(60_000);
  assert.deepEqual(await listed(one), ['a=wednesday'], 'the entry is not written again');
  assert.deepEqual(lines, ['+ - ~ =', '+b - ~ =b', '+a - ~ =ab', '+ - ~a =ab', '+ -b ~ =a']);
  await one.close({ drainMs: 0 });
});

test('a member is removed when its lease expires or its client is closed', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const [dying, closing, other] = [cuttableClient(cluster), cluster.client(), cluster.client()];
  await webOf(dying.client).join({ id: 'a', value: '1', ttl: 5 });
  const b = await webOf(closing).join({ id: 'b', value: '2' });
  await cluster.advanceUntil(closing.close());
  assert.ok(b.ended.reason instanceof ClosedError);
  assert.deepEqual(await listed(other), ['a=1']);
  dying.cutOff(true);
  await cluster.advance(10_000);
  assert.deepEqual(await listed(other), []);
});

test('a member restores its entry when it was deleted or overwritten', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const [client, other] = [cluster.client(), cluster.client()];
  const { session } = await contender(cluster);
  const memberships = [
    await webOf(client).join({ id: 'own', value: '1' }),
    await webOf(session.client).join({ id: 'given', value: '2', session }),
  ];
  await other.delete({ prefix: 'web/' });
  assert.deepEqual(await listed(other), []);
  await cluster.advance(1_000);
  assert.deepEqual(await listed(other), ['given=2', 'own=1']);
  await other.put('web/own', '"by hand, and for ever"');
  await cluster.advance(1_000);
  const { kvs } = await other.range({ prefix: 'web/' });
  assert.deepEqual(await listed(other), ['given=2', 'own=1']);
  assert.ok(kvs.every(({ lease }) => lease !== '0'));
  for (const { ended, stands } of memberships) {
    assert.deepEqual([ended.aborted, stands], [false, true]);
  }
});

test('a membership opens a new session after a loss, but ends if its session was passed to join()', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const [own, given, other] = [
    cuttableClient(cluster),
    await contender(cluster, 5),
    cluster.client(),
  ];
  const healing = await webOf(own.client).join({ id: 'a', value: '1', ttl: 5 });
  const ending = await webOf(given.client).join({ id: 'b', value: '2', session: given.session });
  for (const { cutOff } of [own, given]) cutOff(true);
  await cluster.advance(20_000);
  assert.deepEqual(await listed(other), []);
  assert.equal(healing.stands, false);
  assert.equal(ending.ended.aborted, true);
  assert.ok(ending.ended.reason instanceof LeaseLostError);
  for (const { cutOff } of [own, given]) cutOff(false);
  await cluster.advance(40_000);
  assert.deepEqual(await listed(other), ['a=1']);
  assert.equal(healing.stands, true);
  // Revoke the leases before the sessions detect the loss.
  const slow = await webOf(own.client).join({ id: 'slow', value: '3', ttl: 600 });
  for (const { lease } of await webOf(other).members()) await other.leases.revoke(lease);
  await cluster.advance(4_000);
  assert.deepEqual(await listed(other), ['a=1', 'slow=3']);
  assert.equal(slow.stands, true);
});

test('a restarted member replaces its old entry immediately', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const [dead, reborn] = [cuttableClient(cluster), cluster.client()];
  const { lines } = recordChanges(t, cluster.client());
  const stale = await webOf(dead.client).join({ id: 'a', value: 'old', ttl: 30 });
  dead.cutOff(true);
  const before = cluster.now;
  await webOf(reborn).join({ id: 'a', value: 'new' });
  assert.equal(cluster.now, before, 'before the old lease expires');
  assert.deepEqual(await listed(reborn), ['a=new']);
  // The old member reconnects and ends without replacing the new one.
  dead.cutOff(false);
  await cluster.advance(60_000);
  assert.ok(stale.ended.reason instanceof ReplacedError);
  assert.deepEqual(await listed(reborn), ['a=new']);
  await stale.leave();
  assert.deepEqual(
    await listed(reborn),
    ['a=new'],
    'the old membership does not delete the new entry',
  );
  assert.deepEqual(lines, ['+ - ~ =', '+a - ~ =a', '+ - ~a =a']);
});

test('a member whose lease expired while it was disconnected does not replace a newer member with the same id', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const [slow, reborn] = [cuttableClient(cluster), cluster.client()];
  const stale = await webOf(slow.client).join({ id: 'a', value: 'old', ttl: 5 });
  slow.cutOff(true);
  await cluster.advance(20_000);
  assert.deepEqual(await listed(reborn), []);
  const newer = await webOf(reborn).join({ id: 'a', value: 'new' });
  slow.cutOff(false);
  await cluster.advance(60_000);
  assert.ok(stale.ended.reason instanceof ReplacedError);
  assert.equal(newer.stands, true);
  assert.deepEqual(await listed(reborn), ['a=new']);
  assert.equal((await reborn.leases.list()).length, 1, 'its session is closed');
});

test('join() replaces a live member with the same id, or rejects with `ifTaken: refuse`', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const [one, two] = [cluster.client(), cluster.client()];
  const first = await webOf(one).join({ id: 'a', value: '1' });
  await assert.rejects(webOf(two).join({ id: 'a', value: '2', ifTaken: 'refuse' }), (error) => {
    assert.ok(error instanceof KeyExistsError);
    assert.match(error.message, /"a" is already in the group: "web\/a" was created at revision/);
    return true;
  });
  assert.equal(first.stands, true);
  await webOf(two).join({ id: 'a', value: '2' });
  await cluster.advance(10);
  assert.ok(first.ended.reason instanceof ReplacedError);
  await assert.rejects(first.update('3'), ReplacedError);
  // The same applies to two members with one session.
  const { session } = await contender(cluster);
  const group = webOf(session.client);
  const left = await group.join({ id: 'b', value: '1', session });
  const right = await group.join({ id: 'b', value: '2', session });
  await cluster.advance(10);
  assert.deepEqual([left.ended.aborted, right.stands], [true, true]);
  await left.leave();
  await cluster.advance(5_000);
  assert.deepEqual(await listed(one), ['a=2', 'b=2']);
  // Members without an id get a random one.
  const nameless = [await group.join({ value: 'x' }), await group.join({ value: 'y' })];
  assert.notEqual(nameless[0]?.id, nameless[1]?.id);
});

test('join(), update() and leave() succeed when responses are lost', async (t) => {
  const cluster = await startCluster(t, 3, 4);
  const client = cluster.client();
  const lossy = async <Result>(promise: Promise<Result>): Promise<Result> => {
    const dropped = cluster.dropReplies(2);
    const result = await cluster.advanceUntil(promise);
    assert.ok(dropped.count > 0);
    dropped.stop();
    return result;
  };
  const membership = await lossy(webOf(client).join({ id: 'a', value: '1' }));
  assert.deepEqual(await listed(client), ['a=1']);
  await lossy(membership.update('2'));
  assert.deepEqual(await listed(client), ['a=2']);
  await lossy(membership.leave());
  assert.deepEqual(await listed(client), []);
  const { session } = await contender(cluster);
  const given = await webOf(session.client).join({ id: 'b', value: '1', session });
  await lossy(given.leave());
  assert.deepEqual(await listed(client), []);
  assert.equal(session.lost.aborted, false);
});

test('join() leaves no entry when it is canceled or times out', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const own = cuttableClient(cluster);
  await own.client.put('warm', '1');
  own.cutOff(true);
  const late = assert.rejects(
    webOf(own.client).join({ id: 'a', value: '1', timeoutMs: 1_000 }),
    DeadlineError,
  );
  await cluster.advance(1_000);
  await cluster.advanceUntil(late);
  own.cutOff(false);
  await cluster.advance(60_000);
  const other = cluster.client();
  assert.deepEqual(await listed(other), []);
  assert.deepEqual(await other.leases.list(), []);
  const reason = new Error('changed my mind');
  await assert.rejects(
    webOf(other).join({ value: '1', signal: AbortSignal.abort(reason) }),
    reason,
  );
});

test('members restore deleted entries with random delays', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const fleet = Array.from({ length: 40 }, () => cluster.client());
  await Promise.all(
    fleet.map((client, at) => webOf(client).join({ id: `host-${at}`, value: 'up', ttl: 30 })),
  );
  const observer = cluster.client();
  const backAt: number[] = [];
  const watch = observer.watch({ prefix: 'web/', noDelete: true });
  const watching = (async () => {
    for await (const _ of watch) backAt.push(cluster.now);
  })();
  await cluster.advance(10);
  const from = cluster.now;
  await observer.delete({ prefix: 'web/' });
  await cluster.advance(2_000);
  assert.equal(backAt.length, 40);
  const spread = Math.max(...backAt) - Math.min(...backAt);
  assert.ok(spread > 500 && Math.max(...backAt) - from <= 1_000, `within ${spread} ms`);
  const simultaneous = backAt.filter((at) => at - (backAt[0] ?? 0) < 100).length;
  assert.ok(simultaneous <= 12, `${simultaneous} within 100 ms`);
  // The same applies after their leases were revoked.
  backAt.splice(0);
  for (const lease of await observer.leases.list()) await observer.leases.revoke(lease);
  await cluster.advance(30_000);
  assert.equal(new Set((await webOf(observer).members()).map(({ id }) => id)).size, 40);
  assert.ok(Math.max(...backAt) - Math.min(...backAt) > 500);
  watch.close();
  await watching;
});

test('watch() yields consistent changes after a compaction', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const [watcher, client] = [cuttableClient(cluster), cluster.client()];
  const seen = new Map<string, string>();
  let last: GroupChange<string> | undefined;
  const stop = new AbortController();
  const following = (async () => {
    for await (const change of webOf(watcher.client).watch({ signal: stop.signal })) {
      for (const { id, value } of [...change.joined, ...change.changed]) seen.set(id, value);
      for (const { id } of change.left)
        assert.ok(seen.delete(id), `${id} left without having joined`);
      assert.ok(
        change.joined.every(({ id }) => last?.members.every((one) => one.id !== id) ?? true),
      );
      last = change;
    }
  })();
  const stopped = assert.rejects(following, /aborted/);
  const [a, b] = [
    await webOf(client).join({ id: 'a', value: '1' }),
    await webOf(client).join({ id: 'b', value: '1' }),
  ];
  await cluster.advance(100);
  assert.deepEqual(
    [...seen],
    [
      ['a', '1'],
      ['b', '1'],
    ],
  );
  watcher.cutOff(true);
  await a.leave();
  await b.update('2');
  await webOf(client).join({ id: 'c', value: '3' });
  await client.compact((await client.put('noise', '1')).header.revision);
  await cluster.advance(10_000);
  watcher.cutOff(false);
  await cluster.advance(30_000);
  assert.deepEqual(
    [...seen],
    [
      ['b', '2'],
      ['c', '3'],
    ],
  );
  assert.deepEqual(
    last?.members.map(({ id }) => id),
    ['b', 'c'],
  );
  stop.abort();
  await stopped;
});

test('members() ignores keys on deeper levels and without a lease, and an invalid value does not affect other members', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const client = cluster.client();
  const ports = new Group(client, 'web', codecs.json<{ port: number }>());
  await ports.join({ id: 'a', value: { port: 80 } });
  const { id: lease } = await client.leases.grant({ ttl: 10 });
  await client.put('web/b', 'no json', { lease });
  await client.put('web/limit', '{}');
  await client.put('web/below/c', '{}');
  await client.put(new Uint8Array([0x77, 0x65, 0x62, 0x2f, 0xff]), 'no text');
  const members = await ports.members();
  assert.deepEqual(
    members.map(({ id }) => id),
    ['a', 'b'],
  );
  assert.deepEqual(members[0]?.value, { port: 80 });
  assert.throws(() => members[1]?.value, DecodeError);
  const [, b] = members;
  assert.deepEqual([b?.lease, b?.joinedRevision], [lease, b?.revision]);
});

test('update() waits for a connection until its timeout, and the latest value is written', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const [own, other] = [cuttableClient(cluster), cluster.client()];
  const membership = await webOf(own.client).join({ id: 'a', value: '1', ttl: 60 });
  own.cutOff(true);
  const late = assert.rejects(membership.update('2', { timeoutMs: 1_000 }), DeadlineError);
  await cluster.advance(1_000);
  await late;
  const newest = membership.update('3', { timeoutMs: 60_000 });
  own.cutOff(false);
  await cluster.advanceUntil(newest);
  assert.deepEqual(await listed(other), ['a=3']);
  await assert.rejects(membership.update('x'.repeat(2_000_000)), TooLargeError);
  await cluster.advance(10_000);
  assert.deepEqual(await listed(other), ['a=3']);
  await membership.update('4');
  assert.deepEqual(await listed(other), ['a=4']);
  const reason = new Error('changed my mind');
  await assert.rejects(membership.update('5', { signal: AbortSignal.abort(reason) }), reason);
});

test('a group rejects invalid names, ids and options, and closed sessions', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const client = cluster.client();
  for (const [name, fault] of [
    ['', /is empty/],
    ['\udc00', /is not valid Unicode/],
  ] as const) {
    assert.throws(() => new Group(client, name), fault);
  }
  const group = webOf(client);
  await assert.rejects(group.join({ id: '', value: '1' }), /the id "" is empty/);
  await assert.rejects(group.join({ id: 'a/b', value: '1' }), /must not contain a slash/);
  await assert.rejects(group.join({ value: '1', ttl: 0 }), /ttl is 0; it must be a whole number/);
  await assert.rejects(group.join({ value: '1', healMs: -1 }), /healMs is -1/);
  const ifTaken = 'share' as 'refuse';
  await assert.rejects(group.join({ value: '1', ifTaken }), /it must be 'replace' or 'refuse'/);
  const unwritable = new Group<unknown>(client, 'web').join({ value: undefined });
  await assert.rejects(unwritable, DecodeError);
  const { session } = await contender(cluster);
  const membership = await group.join({ id: 'a', value: '1' });
  await membership.leave();
  await assert.rejects(membership.update('2'), /leave\(\) was called/);
  await session.close();
  await assert.rejects(webOf(session.client).join({ value: '1', session }), ClosedError);
  await client.close();
  await assert.rejects(group.join({ value: '1' }), ClosedError);
  await assert.rejects(group.members(), ClosedError);
});

test('a member can join with a lost session, and uses the one that replaces it', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const { client, session } = await contender(cluster);
  const join = () => webOf(client).join({ id: 'a', value: '1', session });
  const first = await join();
  await client.leases.revoke(session.leaseId);
  await cluster.advanceUntil(() => first.ended.aborted, 10_000);
  const second = await cluster.advanceUntil(join(), 5_000);
  assert.deepEqual(await listed(client), ['a=1']);
  await session.close();
  assert.ok(second.ended.aborted);
  assert.deepEqual(await listed(client), []);
});

test('closing the client ends watch() and the membership without an error', async (t) => {
  const cluster = await startCluster(t, 1, 4);
  const client = cluster.client();
  const membership = await webOf(client).join({ id: 'a', value: '1' });
  const sizes: number[] = [];
  const watching = (async () => {
    for await (const { members } of webOf(client).watch()) sizes.push(members.length);
  })();
  await cluster.advanceUntil(() => sizes.length > 0, 1_000);
  await client.close();
  await watching;
  assert.deepEqual(sizes, [1]);
  assert.match(`${membership.ended.reason}`, /^ClosedError: the (client|session) is closed/);
  assert.deepEqual(await listed(cluster.client()), []);
  await assert.rejects(webOf(client).watch().next(), ClosedError);
});

test('a session in the place of the client is refused', async (t) => {
  const session = (await Session.open((await startCluster(t, 1)).client())) as never;
  for (const Recipe of [Group, Barrier, Countdown]) {
    assert.throws(() => new Recipe(session, 'web'), /not a Session: pass session\.client$/);
  }
});

for (const ifTaken of ['replace', 'refuse'] as const) {
  test(`a member returns after a restore with the entry of its predecessor: ${ifTaken}`, async (t) => {
    const cluster = await startCluster(t, 1, 4);
    const [client, other] = [cluster.client(), cluster.client()];
    const membership = await webOf(client).join({ id: 'a', value: 'new', ifTaken });
    const { id: lease } = await other.leases.grant({ ttl: 10 });
    reportReplacedStore(client);
    await other.put('web/a', '"old"', { lease });
    await cluster.advance(30_000);
    assert.deepEqual(await listed(other), ['a=new']);
    await webOf(other).join({ id: 'a', value: 'newer' });
    await cluster.advance(1_000);
    assert.ok(membership.ended.reason instanceof ReplacedError);
  });
}
