import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AmbiguousError,
  DeadlineError,
  EvictedReplyError,
  type LockstepError,
} from '@lockstep/client';
import { limits } from '@lockstep/client/internal/protocol';
import { connect, startMember, startPair } from '../../test/support/members/clients.ts';
import type { FakeMember } from '../../test/support/members/fake-member.ts';
import { FakeClock } from './support/fake-clock.ts';

function onceParamsOf(member: FakeMember): unknown[] {
  return member.seenOf('kv.put').map(({ params }) => params.once);
}

/** Returns the client id of the latest put. */
function clientIdOf(member: FakeMember): string {
  return (onceParamsOf(member).at(-1) as { clientId: string }).clientId;
}

function sequencesOf(member: FakeMember): unknown[] {
  return member.seenOf('kv.put').map(({ params }) => {
    return (params.once as { sequence: number }).sequence;
  });
}

test('writes have request numbers for one client id, and reads have none', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.get('a');
  assert.equal(member.seenOf('client.register').length, 0);
  await Promise.all([client.put('a', '1'), client.put('a', '2')]);
  await client.put('a', '3');
  assert.equal(member.seenOf('client.register').length, 1);
  const clientId = clientIdOf(member);
  assert.deepEqual(onceParamsOf(member), [
    { clientId, sequence: 1, ackedBelow: 1 },
    { clientId, sequence: 2, ackedBelow: 1 },
    { clientId, sequence: 3, ackedBelow: 3 },
  ]);
  assert.equal(member.seenOf('kv.range')[0]?.params.once, undefined);
});

test('a write whose response was lost is retried with the same number and applied once', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, [one, two]);
  await client.put('warm', '1');
  const clientId = clientIdOf(one);
  one.swallowNext('kv.put');
  const arrived = one.next('kv.put');
  const put = client.put('a', '1', { prevKv: true });
  await arrived;
  await one.refuse();
  const { header, prevKv } = await put;
  assert.deepEqual([header.revision, prevKv], [3, undefined]);
  assert.equal((await client.get('a'))?.version, 1);
  assert.deepEqual(onceParamsOf(two), [{ clientId, sequence: 2, ackedBelow: 2 }]);
});

test('a write that may have been applied is retried on the same member', async (t) => {
  for (const code of ['leader_changed', 'timeout', 'server_stopped'] as const) {
    const member = await startMember(t);
    const client = connect(t, member);
    member.failNext('kv.put', code);
    await client.put('a', '1');
    assert.deepEqual(sequencesOf(member), [1, 1], code);
  }
});

test('an internal error is not retried, and its outcome is unknown', async (t) => {
  const member = await startMember(t);
  member.failNext('kv.put', 'internal');
  await assert.rejects(connect(t, member).put('a', '1'), (error) => {
    assert.ok(error instanceof AmbiguousError);
    assert.equal((error.cause as LockstepError).code, 'internal');
    return true;
  });
});

test('a write that may have been applied is ambiguous when its deadline passes before the retry', async (t) => {
  const member = await startMember(t);
  const clock = new FakeClock();
  clock.chance = 0.99;
  const client = connect(t, member, { clock });
  await client.put('warm', '1');
  member.failNext('kv.put', 'timeout');
  const put = client.put('a', '1', { timeoutMs: 10 });
  // Responses arrive in order, so the error has arrived before this one, and the retry is due
  // within 20 ms.
  await client.get('a');
  clock.advance(10);
  await assert.rejects(put, (error) => {
    assert.ok(error instanceof AmbiguousError, String(error));
    assert.equal((error.cause as LockstepError).code, 'timeout');
    return true;
  });
});

test('a write with an expired client id is retried with a new id if it was sent only once', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('a', '1');
  const expired = clientIdOf(member);
  member.store.forget();
  await Promise.all([client.put('a', '2'), client.put('a', '3')]);
  assert.equal((await client.get('a'))?.version, 3);
  const clientId = clientIdOf(member);
  assert.notEqual(clientId, expired);
  assert.deepEqual(onceParamsOf(member).slice(-2), [
    { clientId, sequence: 1, ackedBelow: 1 },
    { clientId, sequence: 2, ackedBelow: 1 },
  ]);
});

test('a write with an unknown outcome is ambiguous if its client id expires', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('a', '1');
  member.swallowNext('kv.put');
  const arrived = member.next('kv.put');
  const put = client.put('a', '2');
  await arrived;
  member.store.forget();
  member.cut();
  await assert.rejects(put, (error) => {
    assert.ok(error instanceof AmbiguousError, String(error));
    assert.equal((error.cause as LockstepError).code, 'client_expired');
    return true;
  });
  await client.put('a', '3');
  assert.equal((await client.get('a'))?.version, 3);
});

test('a write without a response gets a new client id after an orderly shutdown', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('warm', '1');
  const release = member.hold();
  const arrived = member.next('kv.put');
  const put = client.put('a', '1');
  await arrived;
  const again = member.next('kv.put');
  member.store.forget();
  member.stopInOrder();
  await again;
  release();
  await put;
  assert.equal((await client.get('a'))?.value, '1');
});

test('a write whose stored reply was evicted rejects with an EvictedReplyError', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('warm', '1');
  member.swallowNext('kv.put');
  const arrived = member.next('kv.put');
  const put = client.put('a', '1');
  await arrived;
  member.failNext('kv.put', 'reply_evicted');
  member.cut();
  await assert.rejects(put, (error) => {
    assert.ok(error instanceof EvictedReplyError, String(error));
    assert.deepEqual([error.code, error.ambiguous], ['reply_evicted', false]);
    return true;
  });
});

test('a write with an unknown outcome stays ambiguous if its retry is rejected with no_space', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  member.failNext('kv.put', 'no_space');
  await assert.rejects(client.put('a', '1'), { code: 'no_space' });
  member.swallowNext('kv.put');
  const arrived = member.next('kv.put');
  const put = client.put('a', '1');
  await arrived;
  member.failNext('kv.put', 'no_space');
  member.cut();
  await assert.rejects(put, AmbiguousError);
});

test('the number of pending writes is limited to the number of replies that the cluster stores', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('warm', '1');
  member.swallowNext('kv.put');
  const stuck = assert.rejects(client.put('stuck', '1'), AmbiguousError);
  const puts = Array.from({ length: 300 }, () => client.put('a', '1').catch(() => {}));
  await Promise.all(puts.slice(0, limits.onceRepliesMax - 1));
  // After another round trip, any further write would have arrived.
  await client.get('a');
  assert.deepEqual(sequencesOf(member).at(-1), 1 + limits.onceRepliesMax);
  await client.close({ drainMs: 0 });
  await Promise.all([stuck, ...puts]);
});

test('a write waits for a client id until its deadline', async (t) => {
  const member = await startMember(t);
  const clock = new FakeClock();
  const client = connect(t, member, { clock });
  member.swallowNext('client.register');
  const arrived = member.next('client.register');
  const put = client.put('a', '1', { timeoutMs: 20 });
  await arrived;
  clock.advance(20);
  await assert.rejects(put, (error) => {
    assert.ok(error instanceof DeadlineError, String(error));
    assert.match(error.message, /no response within 20 ms/);
    return true;
  });
  assert.equal(member.seenOf('kv.put').length, 0);
});

test('waiting writes reject when the client registration is rejected', async (t) => {
  const member = await startMember(t);
  member.failNext('client.register', 'permission_denied');
  const client = connect(t, member);
  await assert.rejects(client.put('a', '1'), { code: 'permission_denied' });
  await client.put('a', '2');
});

test('a client sends no calls to another cluster at the same address', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('a', '1');
  member.clusterId = '78';
  const states = client.connections();
  assert.equal((await states.next()).value?.state, 'connected');
  member.cut();
  assert.equal((await states.next()).value?.state, 'connecting');
  await assert.rejects(client.put('a', '2', { timeoutMs: 1_000 }), {
    code: 'unavailable',
    message: /the member belongs to cluster 78, but this client expects cluster 77/,
  });
  assert.equal(member.seenOf('kv.put').length, 1);
  member.clusterId = '77';
  await client.put('a', '3');
});

test('put() and get() in one tick are sent in order', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('a', '1');
  const [, found] = await Promise.all([client.put('a', '2'), client.get('a')]);
  assert.equal(found?.value, '2');
});

test('a read-only transaction is retried without a request number', async (t) => {
  const { compare, op } = await import('@lockstep/client');
  const member = await startMember(t);
  const client = connect(t, member, { exactlyOnce: false });
  member.failNext('kv.txn', 'leader_changed');
  const { succeeded } = await client.txn({
    compare: [compare.missing('a')],
    success: [op.get('a')],
  });
  assert.equal(succeeded, true);
  assert.deepEqual(
    member.seenOf('kv.txn').map(({ params }) => params.once),
    [undefined, undefined],
  );
});
