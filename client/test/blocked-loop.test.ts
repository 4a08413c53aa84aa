/**
 * After its event loop was blocked, a client runs its overdue timers before it reads its sockets.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  AmbiguousError,
  type ClientOptions,
  Counter,
  DeadlineError,
  LeaseLostError,
  LiveCache,
  Session,
  stm,
} from '@lockstep/client';
import { connect, startMember, startPair } from '../../test/support/members/clients.ts';
import { turn } from '../../test/support/time/turn.ts';
import { FakeClock } from './support/fake-clock.ts';

async function start(t: TestContext, options: ClientOptions = {}) {
  const member = await startMember(t);
  const clock = new FakeClock();
  const client = connect(t, member, { clock, ...options });
  await client.put('warm', '');
  return { member, clock, client };
}

function block(clock: FakeClock, ms: number): void {
  clock.block(ms);
  clock.advance(0);
}

/** Returns a function that tells how the promise has settled so far. */
function outcomeOf(promise: Promise<unknown>): () => Promise<unknown> {
  const settled = promise.catch((error) => error);
  return () => Promise.race([settled, turn().then(() => 'pending')]);
}

const neverSilent = { connection: { silenceMs: 3_600_000 } };

for (const [timeoutMs, blockedMs] of [
  [5_000, 8_000],
  [5_000, 100_000],
  [200, 201],
  [50, 60],
]) {
  test(`calls with a timeout of ${timeoutMs} ms survive a block of ${blockedMs} ms`, async (t) => {
    const { member, clock, client } = await start(t, { callTimeoutMs: timeoutMs });
    const sent = client.put('a', '1');
    await Promise.resolve();
    const unsent = client.get('warm');
    block(clock, blockedMs);
    await Promise.all([sent, unsent]);
    assert.deepEqual([member.seenOf('kv.put').length, member.connectionsMade], [2, 1]);
  });
}

test('a call survives a block that ends just before its deadline', async (t) => {
  const { clock, client } = await start(t, neverSilent);
  const put = client.put('a', '1');
  block(clock, 4_990);
  clock.advance(100);
  await put;
});

test('a call to an unresponsive member times out after its timeout plus the block', async (t) => {
  const { member, clock, client } = await start(t, neverSilent);
  member.hold();
  const asked = member.next('kv.put');
  const outcome = outcomeOf(client.put('a', '1'));
  await asked;
  clock.advance(2_000);
  block(clock, 8_000);
  clock.advance(2_999);
  assert.equal(await outcome(), 'pending');
  clock.advance(1);
  assert.ok((await outcome()) instanceof AmbiguousError);
});

test('a call gets no extra time for a block that preceded it', async (t) => {
  const { member, clock, client } = await start(t, neverSilent);
  member.hold();
  clock.block(60_000);
  const outcome = outcomeOf(client.get('a'));
  await turn();
  clock.advance(4_999);
  assert.equal(await outcome(), 'pending');
  clock.advance(1);
  assert.ok((await outcome()) instanceof DeadlineError);
});

test('a call times out on schedule when the event loop is merely busy', async (t) => {
  const { member, clock, client } = await start(t, neverSilent);
  member.hold();
  const outcome = outcomeOf(client.get('a'));
  await turn();
  for (let left = 25; left > 0; left--) block(clock, 200);
  assert.ok((await outcome()) instanceof DeadlineError);
});

for (const [timeoutMs, sliceMs] of [
  [500, 60],
  [50, 30],
  [1_000, 150],
]) {
  test(`work in slices of ${sliceMs} ms extends a timeout of ${timeoutMs} ms by one slice at most`, async (t) => {
    const { member, clock, client } = await start(t, neverSilent);
    member.hold();
    const outcome = outcomeOf(client.get('a', { timeoutMs }));
    await turn();
    for (let ms = 0; ms < timeoutMs + sliceMs; ms += sliceMs) block(clock, sliceMs);
    assert.ok((await outcome()) instanceof DeadlineError);
  });
}

test('a call with a short timeout survives several long blocks', async (t) => {
  const { clock, client } = await start(t, neverSilent);
  const get = client.get('a', { timeoutMs: 500 });
  for (let left = 5; left > 0; left--) block(clock, 250);
  await get;
});

test('a call times out when the event loop is blocked again and again', async (t) => {
  const { member, clock, client } = await start(t, neverSilent);
  member.hold();
  const outcome = outcomeOf(client.get('a'));
  await turn();
  for (let left = 20; left > 0; left--) block(clock, 8_000);
  assert.equal(await outcome(), 'pending');
  block(clock, 8_000);
  assert.ok((await outcome()) instanceof DeadlineError);
});

test('a connection attempt survives a block', async (t) => {
  const member = await startMember(t);
  member.greets = false;
  const clock = new FakeClock();
  const client = connect(t, member, { clock });
  const put = client.put('a', '1');
  while (member.connections === 0) await turn();
  member.greets = true;
  member.heartbeat();
  block(clock, 8_000);
  await put;
  assert.equal(member.connectionsMade, 1);
});

test('an auth callback is not blamed for a block', async (t) => {
  const member = await startMember(t);
  const clock = new FakeClock();
  const auth = t.mock.fn(async () => {
    await turn();
    if (auth.mock.callCount() === 1) block(clock, 3_000);
    return { name: 'ada', password: 'secret' };
  });
  const client = connect(t, member, { clock, auth });
  const outcome = outcomeOf(client.get('a'));
  while ((await outcome()) === 'pending') clock.advance(0);
  assert.deepEqual([await outcome(), auth.mock.callCount()], [undefined, 1]);
});

test('a new client still finds the member with a leader after a block', async (t) => {
  const [partitioned, healthy] = await startPair(t);
  partitioned.hasLeader = healthy.greets = false;
  const clock = new FakeClock();
  const client = connect(t, [partitioned, healthy], { clock });
  const get = client.get('a');
  while (healthy.connections === 0) await turn();
  healthy.greets = true;
  healthy.heartbeat();
  block(clock, 8_000);
  await get;
  assert.equal(client.endpoint, healthy.address);
});

test('a connection survives a block that is slightly shorter than silenceMs', async (t) => {
  const { clock, client } = await start(t);
  clock.advance(1_000);
  block(clock, 4_500);
  assert.equal(client.isConnected, true);
});

test('a silent connection is dropped when the event loop is blocked again and again', async (t) => {
  const { clock, client } = await start(t);
  for (let left = 5; left > 0; left--) block(clock, 8_000);
  assert.equal(client.isConnected, false);
});

test('a block during a keep-alive neither switches members nor extends the lease', async (t) => {
  const [one, two] = await startPair(t);
  const clock = new FakeClock();
  const client = connect(t, [one, two], { clock, ...neverSilent });
  const session = await Session.open(client, { ttl: 9, marginMs: 1_000 });
  one.hold();
  const asked = one.next('lease.keepAlive');
  clock.advance(3_000);
  await asked;
  block(clock, 4_999);
  await turn();
  assert.deepEqual([client.isConnected, client.endpoint], [true, one.address]);
  assert.equal(session.remainingMs(), 1);
  clock.advance(1);
  assert.ok(session.lost.reason instanceof LeaseLostError);
});

test('ready() and LiveCache.open() survive a block', async (t) => {
  const clock = new FakeClock();
  const client = connect(t, await startMember(t), { clock });
  const opening = Promise.all([client.ready(), LiveCache.open(client, { prefix: '' })]);
  block(clock, 8_000);
  await opening;
});

test('a transaction survives a block', async (t) => {
  const { clock, client } = await start(t);
  const copied = stm(client, async (tx) => tx.put('copy', `${await tx.get('warm')}!`));
  block(clock, 8_000);
  await copied;
  assert.equal((await client.get('copy'))?.value, '!');
});

test('a counter retries after a conflict although its first attempt was blocked', async (t) => {
  const { clock, client } = await start(t);
  const counter = new Counter(client, 'n');
  await counter.add();
  await new Counter(client, 'n').add();
  const sum = counter.add();
  block(clock, 8_000);
  assert.equal(await sum, 3);
});

test('Session.open() fails if its lease expired during a block', async (t) => {
  const { member, clock, client } = await start(t);
  const opening = Session.open(client, { ttl: 5 });
  block(clock, 8_000);
  const releaseGrant = member.hold();
  const { params } = await member.next('lease.grant');
  releaseGrant();
  const releaseKeepAlive = member.hold();
  await member.next('lease.keepAlive');
  member.store.expire(params.id);
  releaseKeepAlive();
  await assert.rejects(opening, LeaseLostError);
});
