import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  AmbiguousError,
  ClosedError,
  InvalidError,
  LeaseLostError,
  Session,
  type SessionOptions,
} from '@lockstep/client';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import { connect, iterate, startMember, startPair } from '../../test/support/members/clients.ts';
import type { FakeMember } from '../../test/support/members/fake-member.ts';
import { noUnhandledRejections } from '../../test/support/unhandled.ts';
import { FakeClock } from './support/fake-clock.ts';

async function startCluster(t: TestContext): Promise<TestCluster> {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  return cluster;
}

/** Opens a session with a fake member and a fake clock. */
async function open(
  t: TestContext,
  options: SessionOptions = {},
): Promise<{ member: FakeMember; clock: FakeClock; session: Session }> {
  const member = await startMember(t);
  const clock = new FakeClock();
  const client = connect(t, member, { clock });
  return { member, clock, session: await Session.open(client, options) };
}

for (const ttl of [5, 10]) {
  test(`a disconnected session is lost before its lease of ${ttl} s can expire`, async (t) => {
    const cluster = await startCluster(t);
    const [here, there] = cluster.endpoints;
    assert.ok(here !== undefined && there !== undefined);
    const other = cluster.client({ endpoints: there, learnEndpoints: false });
    for (const cutAfterMs of [0, 400, 1_500, 3_400]) {
      const holder = cluster.client({ endpoints: here, learnEndpoints: false });
      const session = await Session.open(holder, { ttl });
      await holder.put('mine', '1', { lease: session.leaseId });
      await cluster.advance(ttl * 3_000 + cutAfterMs);
      session.assertValid();
      const times = { lost: 0, gone: 0 };
      session.lost.addEventListener('abort', () => {
        times.lost = cluster.now;
      });
      const events = iterate(other.watch({ key: 'mine' }));
      const gone = events.next().then(({ value }) => {
        assert.equal(value?.type, 'delete');
        times.gone = cluster.now;
      });
      const cutAt = cluster.now;
      cluster.cutClients('a');
      await cluster.advanceUntil(gone);
      cluster.restoreClients('a');
      assert.ok(session.lost.reason instanceof LeaseLostError);
      assert.ok(times.lost > cutAt && times.lost < times.gone, JSON.stringify(times));
      // Reporting the loss earlier would waste more than half of the lease.
      assert.ok(times.lost - cutAt >= ttl * 500, `${times.lost - cutAt} ms after the cut`);
      await holder.close({ drainMs: 0 });
    }
  });
}

test('a session survives repeated leader failures', async (t) => {
  const cluster = await startCluster(t);
  const client = cluster.client();
  const session = await Session.open(client, { ttl: 10 });
  await client.put('mine', '1', { lease: session.leaseId });
  for (let round = 0; round < 6; round++) {
    await cluster.advance(20_000);
    const { leader } = cluster;
    leader?.kill();
    await cluster.advance(5_000);
    leader?.restart();
    session.assertValid();
    assert.ok(session.remainingMs() > 0);
  }
  assert.equal((await cluster.advanceUntil(client.get('mine')))?.value, '1');
});

test('ttlMs is the granted TTL, not the requested one', async (t) => {
  const cluster = await startCluster(t);
  const client = cluster.client();
  const session = await Session.open(client, { ttl: 1 });
  const lease = await client.leases.timeToLive(session.leaseId);
  assert.equal(session.ttlMs, (lease?.grantedTtl ?? 0) * 1_000);
  assert.ok(session.ttlMs >= 1_000);
  await cluster.advance(30_000);
  session.assertValid();
});

test('marginMs defaults to a tenth of the TTL, but at least 500', async (t) => {
  const margins: number[] = [];
  for (const options of [{ ttl: 2 }, {}, { ttl: 60 }, { ttl: 10, marginMs: 0 }]) {
    margins.push((await open(t, options)).session.marginMs);
  }
  assert.deepEqual(margins, [500, 1_000, 6_000, 0]);
});

test('Session.open() rejects invalid options and leaves no lease', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  for (const [marginMs, fault] of [
    [-1, /marginMs is -1; .* 0 or more/],
    [10_000, /marginMs is .*less than the lease TTL of 10000 ms/],
    [Number.NaN, /marginMs is NaN/],
  ] as const) {
    await assert.rejects(Session.open(client, { marginMs }), (error: Error) => {
      assert.ok(error instanceof InvalidError);
      assert.match(error.message, fault);
      return true;
    });
  }
  for (const ttl of [0, 1.5, -3]) {
    await assert.rejects(Session.open(client, { ttl }), /ttl is .*whole number of seconds/);
  }
  assert.deepEqual(await client.leases.list(), []);
});

test('remainingMs() rounds down to whole milliseconds', async (t) => {
  const { clock, session } = await open(t);
  clock.block(0.25);
  assert.equal(session.remainingMs(), 8_999);
});

test('assertValid() detects that the lease has expired while the event loop was blocked', async (t) => {
  const { clock, session } = await open(t);
  clock.block(8_999);
  session.assertValid();
  assert.equal(session.remainingMs(), 1);
  clock.block(1);
  assert.equal(session.remainingMs(), 0);
  assert.throws(() => session.assertValid(), LeaseLostError);
  assert.equal(session.lost.aborted, true);
});

test('a session whose timers run late is lost without another keep-alive', async (t) => {
  const { member, clock, session } = await open(t);
  clock.block(60_000);
  clock.advance(0);
  assert.ok(session.lost.reason instanceof LeaseLostError);
  assert.equal(member.seenOf('lease.revoke').length, 0);
});

test('a session is lost when the wall clock is set forward by an hour', async (t) => {
  const asked = await open(t);
  asked.clock.jump(3_600_000);
  assert.throws(() => asked.session.assertValid(), LeaseLostError);
  const told = await open(t);
  told.clock.jump(3_600_000);
  told.clock.advance(1_000);
  assert.equal(told.session.lost.aborted, true);
});

test('a session is not lost when the wall clock is set back by an hour', async (t) => {
  const { member, clock, session } = await open(t);
  clock.jump(-3_600_000);
  assert.equal(session.remainingMs(), 9_000);
  const renewed = member.next('lease.keepAlive');
  clock.advance(3_334);
  await renewed;
  session.assertValid();
});

test('a session whose lease was revoked is lost at the next keep-alive', async (t) => {
  const cluster = await startCluster(t);
  const session = await Session.open(cluster.client());
  await cluster.client().leases.revoke(session.leaseId);
  await cluster.advance(3_400);
  assert.match(String(session.lost.reason), /its lease expired or was revoked/);
  assert.throws(() => session.assertValid(), LeaseLostError);
});

test('close() revokes the lease once, even if it is called repeatedly', async (t) => {
  const { member, clock, session } = await open(t);
  const closed = session.close();
  assert.equal(session.lost.aborted, true);
  await Promise.all([closed, session.close(), session[Symbol.asyncDispose]()]);
  assert.ok(session.lost.reason instanceof ClosedError);
  assert.throws(() => session.assertValid(), ClosedError);
  assert.equal(session.remainingMs(), 0);
  assert.equal(member.seenOf('lease.revoke').length, 1);
  clock.advance(60_000);
  assert.equal(member.seenOf('lease.keepAlive').length, 0);
});

test('closing the client first closes its sessions and revokes their leases', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const sessions = await Promise.all([Session.open(client), Session.open(client)]);
  await client.close();
  assert.equal(member.seenOf('lease.revoke').length, 2);
  for (const { lost } of sessions) assert.ok(lost.reason instanceof ClosedError);
});

test('a lease that is granted while the client closes is revoked', async (t) => {
  noUnhandledRejections(t);
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('warm', '');
  const release = member.hold();
  const asked = member.next('lease.grant');
  const opening = Session.open(client);
  await asked;
  const closed = client.close();
  release();
  await closed;
  assert.equal((await opening).lost.aborted, true);
  assert.equal(member.seenOf('lease.revoke').length, 1);
});

test('Session.open() renews a lease whose grant took almost as long as its TTL', async (t) => {
  const member = await startMember(t);
  const clock = new FakeClock();
  const client = connect(t, member, { clock });
  await client.put('warm', '');
  const release = member.hold();
  const asked = member.next('lease.grant');
  const opening = Session.open(client);
  await asked;
  clock.block(9_500);
  release();
  const session = await opening;
  assert.equal(member.seenOf('lease.keepAlive').length, 1);
  assert.equal(session.remainingMs(), 9_000);
});

test('Session.open() leaves no lease when it is canceled or times out', async (t) => {
  noUnhandledRejections(t);
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('warm', '');
  const giveUp = new AbortController();
  const { signal } = giveUp;
  const release = member.hold();
  const asked = member.next('lease.grant');
  const opening = Session.open(client, { ttl: 3_600, signal });
  await asked;
  const reason = new Error('canceled');
  giveUp.abort(reason);
  await assert.rejects(opening, reason);
  await assert.rejects(Session.open(client, { signal }), reason);
  release();
  member.swallowNext('lease.grant');
  await assert.rejects(Session.open(client, { ttl: 3_600, timeoutMs: 50 }), AmbiguousError);
  assert.deepEqual(await client.leases.list(), []);
  assert.equal(member.seenOf('lease.grant').length, 2);
});

test('a session switches to another member in time when a keep-alive gets no response', async (t) => {
  const [one, two] = await startPair(t);
  const clock = new FakeClock();
  const connection = { baseMs: 1, capMs: 1, silenceMs: 3_600_000 };
  const client = connect(t, [one, two], { clock, connection });
  const session = await Session.open(client);
  one.hold();
  const ignored = one.next('lease.keepAlive');
  clock.advance(3_334);
  await ignored;
  clock.advance(1_667);
  await client.ready();
  const renewed = two.next('lease.keepAlive');
  // The call rejects in a microtask after the timer.
  await client.get('a');
  clock.advance(200);
  await renewed;
  await client.get('a');
  clock.advance(6_000);
  session.assertValid();
});

test('a session stays connected to its member when a keep-alive is rejected', async (t) => {
  const [one, two] = await startPair(t);
  const clock = new FakeClock();
  const client = connect(t, [one, two], { clock });
  await Session.open(client);
  one.failNext('lease.keepAlive', 'permission_denied');
  const refused = one.next('lease.keepAlive');
  clock.advance(3_334);
  await refused;
  await client.get('a');
  const again = one.next('lease.keepAlive');
  clock.advance(200);
  await again;
  assert.equal(two.connectionsMade, 0);
});

test('a session that is lost because its login is refused says so', async (t) => {
  const member = await startMember(t);
  const clock = new FakeClock();
  const client = connect(t, member, { clock });
  const session = await Session.open(client);
  member.failNext('lease.keepAlive', 'auth_failed', 'wrong password');
  const refused = member.next('lease.keepAlive');
  clock.advance(3_334);
  await refused;
  await client.get('a');
  clock.advance(10_000);
  assert.match(session.lost.reason.message, /the store denied access: wrong password/);
});

test('a keep-alive is sent before all waiting calls', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member, { waitingCallsMax: 300 });
  const { id } = await client.leases.grant({ ttl: 10 });
  const release = member.hold();
  const inFlight = Array.from({ length: 256 }, () => client.get('a'));
  while (member.seenOf('kv.range').length < 256) await member.next('kv.range');
  const waiting = Array.from({ length: 300 }, () => client.get('a'));
  await assert.rejects(client.get('a'), { code: 'too_many_requests' });
  const renewed = client.leases.keepAlive(id);
  release();
  await Promise.all([renewed, ...inFlight, ...waiting]);
  const methods = member.seen.map(({ method }) => method);
  const before = methods.slice(0, methods.indexOf('lease.keepAlive'));
  assert.equal(before.filter((method) => method === 'kv.range').length, 256);
});
