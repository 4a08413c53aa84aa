import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Outages } from './outages.ts';

test('Outages measures the downtime of each host, and how many hosts are down at the same time', () => {
  let now = 100;
  const outages = new Outages(() => now);
  outages.set('a', false);
  assert.equal(outages.most, 0);
  outages.set('a', true);
  now = 150;
  outages.set('a', true);
  outages.set('b', true);
  now = 170;
  outages.set('a', false);
  outages.set('a', false);
  outages.set('c', true);
  assert.equal(outages.most, 2, 'a was up again before c went down');
  now = 200;
  outages.set('a', true);
  assert.equal(outages.most, 3);
  now = 201;
  assert.deepEqual(
    ['a', 'b', 'c', 'd'].map((name) => outages.downMs(name)),
    [71, 51, 31, 0],
  );
});

test('Outages measures current outages from the time of a reset', () => {
  let now = 0;
  const outages = new Outages(() => now);
  outages.set('a', true);
  outages.set('b', true);
  outages.set('b', false);
  now = 10;
  outages.reset();
  assert.equal(outages.most, 1);
  now = 15;
  outages.set('a', false);
  assert.equal(outages.downMs('a'), 5);
});
