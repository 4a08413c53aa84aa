import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '@lockstep/client/internal/protocol';
import { connect, startMember } from '../../test/support/members/clients.ts';
import { FakeClock } from './support/fake-clock.ts';

/** Starts calls with a 5 s timeout, and has the member reject them all after `afterMs`. */
async function rejectAfter(
  t,
  afterMs,
  { codes = ['too_many_requests'], count = 1, isRead = false } = {},
) {
  const [member, clock] = [await startMember(t), new FakeClock()];
  const client = connect(t, member, { clock });
  await client.put('warm', '1');
  const method = isRead ? 'kv.range' : 'kv.put';
  for (const code of codes) for (let at = 0; at < count; at++) member.failNext(method, code);
  const calls = Array.from({ length: count }, () =>
    isRead ? client.get('a') : client.put('a', '1'),
  );
  const outcomes = Promise.all(
    calls.map((call) =>
      call.then(
        () => 'ok',
        (error) => `${error.code}: ${error.cause?.code}`,
      ),
    ),
  );
  clock.advance(afterMs);
  for (const _ of codes) {
    // Responses arrive in order, so the rejections come before this one.
    await client.leases.list();
    clock.advance(0);
  }
  await client.leases.list();
  return { client, clock, outcomes };
}

test('writes that are rejected just before their deadline fail unambiguously, and make room for others', async (t) => {
  const { client, clock, outcomes } = await rejectAfter(t, 4_100, { count: limits.onceRepliesMax });
  await client.put('b', '1');
  clock.advance(900);
  assert.deepEqual([...new Set(await outcomes)], ['deadline_exceeded: too_many_requests']);
  assert.equal(await client.get('a'), undefined);
});

for (const [name, afterMs, options] of [
  ['a write with time left', 3_900, {}],
  ['a late read', 4_100, { isRead: true }],
  ['a late write during an election', 4_100, { codes: ['no_leader'] }],
  ['a late write whose outcome is unknown', 4_100, { codes: ['timeout', 'too_many_requests'] }],
]) {
  test(`${name} is retried`, async (t) => {
    const { clock, outcomes } = await rejectAfter(t, afterMs, options);
    clock.advance(5_000 - afterMs);
    assert.deepEqual(await outcomes, ['ok']);
  });
}
