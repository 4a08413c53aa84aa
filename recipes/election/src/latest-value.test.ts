import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LatestValue } from './latest-value.ts';

test('take returns the latest value, and never the same value twice in a row', async () => {
  const latest = new LatestValue<number>(Object.is);
  latest.set(1);
  latest.set(2);
  assert.equal(await latest.take(), 2);
  latest.set(2);
  latest.set(3);
  latest.set(2);
  const next = latest.take();
  latest.set(2);
  latest.set(4);
  assert.equal(await next, 4);
});

test('take rejects after fail, even if a value is available', async () => {
  const latest = new LatestValue<number>(Object.is);
  const waiting = latest.take();
  const why = new Error('over');
  latest.fail(why);
  await assert.rejects(waiting, why);
  latest.set(1);
  await assert.rejects(latest.take(), why);
});
