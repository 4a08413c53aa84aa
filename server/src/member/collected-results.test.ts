import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CollectedResults } from './collected-results.ts';

const mebibyte = 2 ** 20;

test('one large result holds up no other read', () => {
  const results = new CollectedResults(() => 1024 * mebibyte);
  assert.equal(results.begin().grown(500 * mebibyte), undefined);
  assert.equal(results.begin().grown(15 * mebibyte), undefined);
});

test('above the limit, only the oldest read and those with small results continue', async () => {
  const results = new CollectedResults(() => 1024 * mebibyte);
  const [oldest, second, third] = [results.begin(), results.begin(), results.begin()];
  const resumed = [];
  assert.equal(oldest.grown(mebibyte), undefined);
  const turns = [second, third].map((read, at) =>
    read.grown(20 * mebibyte).then(() => resumed.push(at)),
  );
  assert.equal(oldest.grown(20 * mebibyte), undefined);
  assert.equal(results.begin().grown(8_000), undefined);
  oldest.end();
  await turns[0];
  assert.deepEqual(resumed, [0]);
  second.end();
  await turns[1];
  assert.deepEqual(resumed, [0, 1]);
});

test('a result that exceeds the spare memory is rejected', () => {
  const read = new CollectedResults(() => 100 * mebibyte).begin();
  assert.throws(() => read.grown(101 * mebibyte), { code: 'answer_too_large' });
});
