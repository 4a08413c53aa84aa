import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { DeadlineError } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import { connect, startMember } from '../../test/support/members/clients.ts';

/**
 * Replaces the functions that `jest.useFakeTimers()` replaces. Returns a function that restores
 * them.
 */
function useFakeTimers(t: TestContext): () => void {
  const mocks = [
    t.mock.method(globalThis, 'setTimeout', () => 0),
    t.mock.method(globalThis, 'clearTimeout', () => {}),
    t.mock.method(globalThis, 'queueMicrotask', () => {}),
    t.mock.method(globalThis, 'Date', () => ''),
    t.mock.method(performance, 'now', () => 0),
  ];
  return () => {
    for (const { mock } of mocks) mock.restore();
  };
}

test('after a call under fake timers, calls are answered and have deadlines', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  await client.put('a', '1');
  const restore = useFakeTimers(t);
  const underFakes = client.get('a');
  restore();
  assert.equal((await client.get('a'))?.value, '1');
  assert.equal((await underFakes)?.value, '1');
  member.hold();
  await assert.rejects(client.get('a', { timeoutMs: 50 }), DeadlineError);
});

test('a test cluster runs while setImmediate is a fake', async (t) => {
  t.mock.method(globalThis, 'setImmediate', () => assert.fail('the fake was called'));
  await using cluster = await createTestCluster();
  const client = cluster.client();
  await client.put('a', '1');
  await cluster.advance(1_000);
  assert.equal((await client.get('a'))?.value, '1');
});
