import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AmbiguousError,
  Client,
  ClosedError,
  CompactedError,
  compare,
  DeadlineError,
  LockstepError,
  Maintenance,
  Members,
  op,
  UnavailableError,
} from '@lockstep/client';
import {
  connect,
  fastReconnect,
  iterate,
  startMember,
  startPair,
  take,
} from '../../test/support/members/clients.ts';
import { FakeClock } from './support/fake-clock.ts';

test('put, get, range and delete return the data of the store', async (t) => {
  const client = connect(t, await startMember(t));
  await client.put('a/1', 'one');
  const { prevKv } = await client.put('a/1', 'uno', { prevKv: true });
  assert.equal(prevKv?.value, 'one');
  await client.put('a/2', 'two');
  const found = await client.get('a/1');
  assert.equal(found?.value, 'uno');
  assert.equal(found?.version, 2);
  assert.equal(await client.get('nowhere'), undefined);
  const { kvs, count, more } = await client.range({ prefix: 'a/' }, { limit: 1 });
  assert.deepEqual([kvs.map(({ key }) => key), count, more], [['a/1'], 2, true]);
  const gone = await client.delete({ prefix: 'a/' }, { prevKv: true });
  assert.deepEqual([gone.deleted, gone.prevKvs.map(({ value }) => value)], [2, ['uno', 'two']]);
});

test('keys and values that are not valid UTF-8 are preserved, and throw when read as text', async (t) => {
  const client = connect(t, await startMember(t));
  const key = new Uint8Array([0xff, 0]);
  const value = new Uint8Array([0x80, 0x81]);
  await client.put(key, value);
  const kv = await client.get(key);
  assert.deepEqual([kv?.keyBytes, kv?.valueBytes], [key, value]);
  assert.throws(() => kv?.value, { code: 'not_text' });
  await client.put('text', new TextEncoder().encode('grüße'));
  assert.equal((await client.get('text'))?.value, 'grüße');
});

test('fromKey can be empty', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('z', '1');
  assert.equal((await client.range({ fromKey: '' })).count, 1);
  assert.deepEqual(member.seenOf('kv.range')[0]?.params, { key: '\0', rangeEnd: '\0' });
});

test('an error of a member has its code and flags', async (t) => {
  const client = connect(t, await startMember(t));
  await assert.rejects(client.put('', 'v'), (error) => {
    assert.ok(error instanceof LockstepError);
    assert.deepEqual([error.code, error.retryable, error.ambiguous], ['empty_key', false, false]);
    return true;
  });
});

test('get() rejects with a CompactedError for a compacted revision', async (t) => {
  const member = await startMember(t);
  member.failNext('kv.range', 'compacted');
  await assert.rejects(connect(t, member).get('a', { revision: 1 }), CompactedError);
});

test('calls of one tick succeed, even if there are more than can be in flight', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await Promise.all(Array.from({ length: 1000 }, (_, at) => client.put(`k${at}`, 'v')));
  assert.equal((await client.range({ prefix: 'k' }, { countOnly: true })).count, 1000);
});

test('at most 256 calls are in flight', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.get('warm');
  const release = member.hold();
  const all = Promise.all(Array.from({ length: 300 }, () => client.get('a')));
  const marker = member.next('kv.range');
  await marker;
  // Held calls arrive together, so after the first one all of them have been sent.
  while (member.seenOf('kv.range').length < 257) await member.next('kv.range');
  assert.equal(member.seenOf('kv.range').length, 257);
  release();
  await all;
  assert.equal(member.seenOf('kv.range').length, 301);
});

test('a call rejects at its deadline with the connection errors when no member is reachable', async (t) => {
  const member = await startMember(t);
  await member.refuse();
  const client = connect(t, member, { callTimeoutMs: 500 });
  await assert.rejects(client.put('a', '1'), (error) => {
    assert.ok(error instanceof UnavailableError, String(error));
    assert.equal(error.ambiguous, false);
    assert.ok(error.message.includes(`${member.address}: connection refused`), error.message);
    return true;
  });
});

test('a call made before the member has started succeeds afterwards', async (t) => {
  const member = await startMember(t);
  await member.refuse();
  const client = connect(t, member);
  const put = client.put('a', '1');
  await member.listenAgain();
  await put;
  assert.equal((await client.get('a'))?.value, '1');
});

test('a read is retried after a lost connection', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('a', '1');
  const release = member.hold();
  const arrived = member.next('kv.range');
  const read = client.get('a');
  await arrived;
  const again = member.next('kv.range');
  member.cut();
  await again;
  release();
  assert.equal((await read)?.value, '1');
  assert.equal(member.connectionsMade, 2);
});

test('without exactlyOnce, a write whose response was lost rejects with an AmbiguousError', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member, { exactlyOnce: false });
  member.swallowNext('kv.put');
  const arrived = member.next('kv.put');
  const put = client.put('a', '1');
  await arrived;
  member.cut();
  await assert.rejects(put, (error) => error instanceof AmbiguousError && error.ambiguous);
  assert.equal((await client.get('a'))?.value, '1');
  assert.equal(member.seenOf('kv.put').length, 1);
});

test('a write without a response before its deadline is ambiguous, a read is not', async (t) => {
  const member = await startMember(t);
  const clock = new FakeClock();
  const client = connect(t, member, { clock });
  await client.put('warm', '1');
  member.swallowNext('kv.put');
  member.swallowNext('kv.range');
  const arrived = Promise.all([member.next('kv.put'), member.next('kv.range')]);
  const put = assert.rejects(client.put('a', '1', { timeoutMs: 20 }), AmbiguousError);
  const read = assert.rejects(client.get('a', { timeoutMs: 30 }), DeadlineError);
  await arrived;
  clock.advance(20);
  await put;
  clock.advance(10);
  await read;
});

test('a write that was certainly not applied is retried', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  member.failNext('kv.put', 'no_leader');
  member.failNext('kv.put', 'too_many_requests');
  await client.put('a', '1');
  assert.equal(member.seenOf('kv.put').length, 3);
});

test('[W-13] a write without a response is retried after an orderly shutdown of the member', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  member.swallowNext('kv.put');
  const arrived = member.next('kv.put');
  const put = client.put('a', '1');
  await arrived;
  member.stopInOrder();
  await put;
  assert.equal(member.seenOf('kv.put').length, 2);
});

test('without exactlyOnce, a write that may have been applied is ambiguous, and a read is retried', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member, { exactlyOnce: false });
  for (const code of ['leader_changed', 'timeout', 'server_stopped', 'internal'] as const) {
    member.failNext('kv.put', code);
    await assert.rejects(client.put('a', '1'), (error) => {
      assert.ok(error instanceof AmbiguousError);
      assert.equal((error.cause as LockstepError).code, code);
      return true;
    });
  }
  member.failNext('kv.range', 'leader_changed');
  assert.equal(await client.get('a'), undefined);
});

test('a call that is rejected until its deadline has the last error as its cause, and is not ambiguous', async (t) => {
  const member = await startMember(t);
  const clock = new FakeClock();
  clock.chance = 0.99;
  const client = connect(t, member, { clock });
  await client.put('warm', '1');
  member.failNext('kv.put', 'no_leader');
  const put = client.put('a', '1', { timeoutMs: 10 });
  // Responses arrive in order, so the error has arrived before this one, and the retry is due
  // within 20 ms.
  await client.get('a');
  clock.advance(10);
  await assert.rejects(put, (error) => {
    assert.ok(error instanceof DeadlineError, String(error));
    assert.equal((error.cause as LockstepError).code, 'no_leader');
    return true;
  });
});

test("an aborted call rejects with the signal's reason", async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  member.hold();
  const abort = new AbortController();
  const arrived = member.next('kv.range');
  const read = client.get('a', { signal: abort.signal });
  await arrived;
  abort.abort(new Error('enough'));
  await assert.rejects(read, /enough/);
  await assert.rejects(client.get('a', { signal: abort.signal }), /enough/);
});

test('close() rejects pending and new calls, and ends watches', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('warm', '1');
  member.hold();
  const arrived = member.next('kv.put');
  const read = assert.rejects(client.get('a'), ClosedError);
  const put = assert.rejects(client.put('a', '1'), AmbiguousError);
  const watching = take(iterate(client.watch({ prefix: '' })), 1);
  await arrived;
  await client.close({ drainMs: 0 });
  await Promise.all([read, put]);
  assert.deepEqual(await watching, []);
  await assert.rejects(take(iterate(client.watch({ prefix: '' })), 1), ClosedError);
  await assert.rejects(client.get('a'), ClosedError);
});

test('a call beyond waitingCallsMax is rejected immediately', async (t) => {
  const member = await startMember(t);
  await member.refuse();
  const client = connect(t, member, { waitingCallsMax: 1, callTimeoutMs: 20 });
  const first = assert.rejects(client.get('a'), UnavailableError);
  await assert.rejects(client.get('b'), { code: 'too_many_requests' });
  await first;
});

test('a request that exceeds the frame size is rejected before it is sent', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await assert.rejects(client.put('a', 'x'.repeat(5 * 1024 * 1024)), { code: 'request_too_large' });
  await client.put('b', 'x');
  const puts = member.seen.filter(({ method }) => method === 'kv.put');
  assert.deepEqual(
    puts.map(({ params, connection }) => [params.key, connection]),
    [['b', 1]],
  );
});

test('invalid endpoints and timeouts are rejected', async (t) => {
  for (const endpoints of ['', 'a b:1', 'ftp://x', '127.0.0.1:99999']) {
    assert.throws(() => new Client({ endpoints }), { code: 'invalid_params' }, endpoints);
  }
  const client = connect(t, await startMember(t));
  await assert.rejects(client.get('a', { timeoutMs: 0 }), /positive number/);
});

test('a client switches to the next endpoint when a member stops', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, [one, two]);
  await client.put('a', '1');
  await one.refuse();
  assert.equal((await client.get('a'))?.value, '1');
  assert.equal(client.endpoint, two.address);
});

test("a client uses the endpoints in the cluster's member list", async (t) => {
  const [one, two] = await startPair(t);
  one.memberAddresses = [one.address, two.address];
  const client = connect(t, one, { learnEndpoints: true });
  const asked = one.next('cluster.members');
  await client.put('a', '1');
  await asked;
  // After another round trip, the response with the member list has arrived.
  await client.get('a');
  await one.refuse();
  assert.equal((await client.get('a'))?.value, '1');
  assert.equal(client.endpoint, two.address);
});

test('a client switches to the next endpoint when a connection attempt times out', async (t) => {
  const { createServer } = await import('node:net');
  const deaf = createServer(() => {});
  await new Promise<void>((resolve) => deaf.listen(0, '127.0.0.1', resolve));
  t.after(() => deaf.close());
  const address = deaf.address();
  assert.ok(address !== null && typeof address === 'object');
  const member = await startMember(t);
  const client = new Client({
    endpoints: [`127.0.0.1:${address.port}`, member.address],
    ...fastReconnect,
    connectTimeoutMs: 20,
  });
  t.after(() => client.close());
  await client.put('a', '1');
  assert.equal(client.endpoint, member.address);
});

test('a connection that is silent for 5 s is closed', async (t) => {
  const [one, two] = await startPair(t);
  const clock = new FakeClock();
  const client = connect(t, [one, two], { clock });
  await client.put('a', '1');
  for (let step = 0; step < 4; step++) clock.advance(1_000);
  assert.equal(client.endpoint, one.address);
  clock.advance(1_000);
  assert.equal((await client.get('a'))?.value, '1');
  assert.equal(client.endpoint, two.address);
});

test('a client switches to another member after heartbeats without a leader', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, [one, two]);
  await client.put('a', '1');
  one.heartbeat(false);
  one.heartbeat(true);
  one.heartbeat(false);
  await client.get('a');
  assert.equal(client.endpoint, one.address);
  const asked = two.next('kv.range');
  one.heartbeat(false);
  // The read may be sent before or after the heartbeat; the other member responds in both cases.
  const release = one.hold();
  const read = client.get('a');
  await asked;
  release();
  assert.equal((await read)?.value, '1');
});

test('a serializable read sends the highest revision seen, a linearizable read does not', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, [one, two]);
  const { header } = await client.put('a', '1');
  await one.refuse();
  await client.get('a', { serializable: true });
  await client.get('a');
  const [first, second] = two.seenOf('kv.range');
  assert.equal(first?.params.minRevision, header.revision);
  assert.equal(second?.params.minRevision, undefined);
});

test('a client switches to another member after a protocol violation', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, [one, two]);
  await client.put('a', '1');
  const release = one.hold();
  const arrived = one.next('kv.range');
  const read = client.get('a');
  await arrived;
  one.sendRaw('{nonsense');
  assert.equal((await read)?.value, '1');
  release();
});

test('status(endpoint) returns the status of that member', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, one);
  assert.equal((await new Maintenance(client).status()).name, 'm1');
  assert.equal((await new Maintenance(client).status(two.address)).name, 'm2');
  assert.deepEqual(
    (await new Members(client).list({ serializable: true })).map(({ name }) => name),
    ['m1'],
  );
});

test('moveLeader() sends the request to the leader, even if the client is connected to another member', async (t) => {
  const [one, two] = await startPair(t);
  one.memberAddresses = [one.address, two.address];
  one.leaderId = '2';
  two.leaderId = '2';
  await new Maintenance(connect(t, one)).moveLeader('1');
  assert.equal(two.leaderId, '1');
  assert.equal(one.seenOf('maintenance.moveLeader').length, 0);
});

test('moveLeader() does not retry on a member that is no longer the leader', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  member.failNext('maintenance.moveLeader', 'not_leader');
  await assert.rejects(new Maintenance(client).moveLeader('2'), { code: 'not_leader' });
  assert.equal(member.seenOf('maintenance.moveLeader').length, 1);
});

test('a value that is neither a string nor a Uint8Array is rejected', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('a', 'kept');
  // JavaScript callers may pass these.
  for (const value of [5, { color: 'green' }, null, new Date()] as unknown as string[]) {
    const refused = {
      name: 'InvalidError',
      message: /is not a string or Uint8Array; pass keys and values as in put/,
    };
    await assert.rejects(client.put('a', value), refused);
    await assert.rejects(
      client.modify('a', () => value),
      refused,
    );
    assert.throws(() => compare.value('a', '=', value), refused);
  }
  assert.equal((await client.get('a'))?.value, 'kept');
});

test('a read that a large response omits does not look like a missing key', async (t) => {
  const client = connect(t, await startMember(t));
  await client.put('large', 'x'.repeat(1 << 20));
  const success = [op.put('a', '1'), op.get('none'), ...Array(5).fill(op.get('large'))];
  const { succeeded, results } = await client.txn({ success });
  assert.deepEqual([succeeded, results[1].kv], [true, undefined]);
  assert.throws(() => results[2].kv, { code: 'reply_evicted' });
});
