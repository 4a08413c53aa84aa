import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeptReplies } from './kept-replies.ts';

const { signal } = new AbortController();

test("a member's largest reply leaves room for another, but a gateway's does not", () => {
  const [member, gateway] = [new KeptReplies(100, false), new KeptReplies(100, true)];
  for (const replies of [member, gateway]) replies.keep(1_000);
  assert.deepEqual([member.isFull, gateway.isFull], [false, true]);
  member.keep(1_000);
  assert.equal(member.isFull, true);
});

test('waiting reads get room in order as bytes are sent, and a canceled one gets none', async () => {
  const replies = new KeptReplies(100, true);
  const first = replies.keep(150);
  const cancel = new AbortController();
  const canceled = assert.rejects(replies.whenRoom(1_000, cancel.signal));
  const admitted = [];
  for (const name of ['a', 'b']) void replies.whenRoom(60, signal).then(() => admitted.push(name));
  cancel.abort();
  first.sent(100);
  await canceled;
  assert.deepEqual(admitted, ['a']);
  first.release();
  first.release();
  await null;
  assert.deepEqual([admitted, replies.isFull], [['a', 'b'], true]);
});

test('reads are refused only after a while in which none of them got room', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const replies = new KeptReplies(100, true);
  const first = replies.keep(100);
  const [a, b, c] = [1, 2, 3].map(() => replies.whenRoom(100, signal));
  t.mock.timers.tick(6_000);
  first.release();
  t.mock.timers.tick(6_000);
  (await a).release();
  await b;
  t.mock.timers.tick(7_000);
  await assert.rejects(c, { code: 'too_many_requests' });
});
