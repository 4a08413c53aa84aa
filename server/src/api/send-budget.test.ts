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
  const read = share.add(2_000_000);
  assert.equal(unread.canSend(retry), false);
  while (retried.length === 0) await turn();
  assert.equal(unread.canSend(retry), true);
  share.add(1_000_000);
  assert.equal(unread.canSend(retry), false);
  for (let turns = 0; turns < 100; turns++) await turn();
  assert.equal(retried.length, 1);
  read();
  while (retried.length === 1) await turn();
  share.close();
  assert.equal(unread.bytes, 0);
});
