import assert from 'node:assert/strict';
import test from 'node:test';
import { SendBudget, SendBudgetShare } from './send-budget.ts';

const turn = () => new Promise((resolve) => setImmediate(resolve));

test('one large response is built per turn, and none for a client that is gone', async () => {
  const unread = new SendBudget(Number.POSITIVE_INFINITY);
  assert.equal(unread.capacity(1_000), undefined);
  assert.equal(unread.capacity(1_000_000), undefined);
  assert.equal(unread.capacity(1_000), undefined, 'small responses do not wait');
  const built: string[] = [];
  for (const name of ['a', 'gone', 'b', 'c']) {
    const capacity = unread.capacity(1_000_000, () => name === 'gone');
    capacity?.then(() => built.push(name)).catch(assert.fail);
  }
  while (built.length < 3) {
    const before = built.length;
    await turn();
    assert.ok(built.length <= before + 1, built.join(' '));
  }
  assert.deepEqual(built, ['a', 'b', 'c']);
});

test('callers wait while the unread bytes are used up, and until the next turn after a megabyte', async () => {
  const unread = new SendBudget(3_000_000);
  const share = new SendBudgetShare(unread);
  const retried: string[] = [];
  const retry = () => void retried.push('retried');
  const read = new SendBudgetShare(unread).add(1_500_000);
  assert.equal(unread.canSend(retry), false);
  while (retried.length === 0) await turn();
  assert.equal(unread.canSend(retry), true);
  share.add(1_500_000);
  assert.equal(unread.canSend(retry), false);
  for (let turns = 0; turns < 100; turns++) await turn();
  assert.equal(retried.length, 1);
  read();
  while (retried.length === 1) await turn();
  share.close();
  assert.equal(unread.bytes, 0);
});

test('[W-8] one client never uses up the budget', () => {
  const unread = new SendBudget(1_000);
  const [first, second] = [new SendBudgetShare(unread), new SendBudgetShare(unread)];
  const read = first.add(50_000);
  second.add(499);
  assert.deepEqual([unread.isUsedUp, unread.bytes], [false, 50_499]);
  second.add(1);
  assert.equal(unread.isUsedUp, true);
  read();
  second.close();
  assert.deepEqual([unread.bytes, unread.exemptBytes], [0, 0]);
});
