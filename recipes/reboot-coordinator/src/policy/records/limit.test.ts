import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { PolicyError } from '../policy-error.ts';
import { parseLimit, showLimit, slotsOf } from './limit.ts';

test('parseLimit accepts a number or a percentage of hosts', () => {
  assert.deepEqual(parseLimit('2'), { count: 2 });
  assert.deepEqual(parseLimit(2), { count: 2 });
  assert.deepEqual(parseLimit('20%'), { percent: 20 });
  assert.deepEqual(parseLimit(' 100 % '), { percent: 100 });
});

test('parseLimit throws with an example when a limit is invalid', () => {
  const bad: readonly (readonly [string | number, RegExp])[] = [
    [0, /invalid limit 0: .*to stop all reboots in a group, pause it/],
    ['0', /to stop all reboots in a group, pause it/],
    ['0%', /invalid limit "0%": .*to stop all reboots in a group, pause it/],
    [-1, /minimum is 1/],
    ['-20%', /minimum is 1/],
    [1.5, /whole number/],
    ['12.5%', /whole number/],
    ['101%', /maximum is 100%/],
    ['150%', /maximum is 100%/],
    ['', /invalid limit "": use a whole number of hosts, such as 2, or a percentage, such as 20%/],
    ['all', /whole number/],
    ['%', /whole number/],
    ['2 hosts', /whole number/],
    ['0x10', /whole number/],
    ['99999999999999999999', /whole number/],
    [Number.NaN, /whole number/],
    [Number.POSITIVE_INFINITY, /whole number/],
  ];
  for (const [text, message] of bad) {
    assert.throws(() => parseLimit(text), { name: 'PolicyError', message }, String(text));
  }
  assert.throws(() => parseLimit(0), PolicyError);
});

test('a percentage is rounded down, but gives at least one slot', () => {
  const shares = [0, 1, 4, 5, 9, 10, 100].map((hosts) => slotsOf({ percent: 20 }, hosts));
  assert.deepEqual(shares, [1, 1, 1, 1, 1, 2, 20]);
  assert.equal(slotsOf({ percent: 58 }, 50), 29);
  assert.equal(slotsOf({ percent: 100 }, 7), 7);
  assert.equal(slotsOf({ count: 3 }, 1), 3);
});

test('parseLimit returns the limit that showLimit formatted', async () => {
  const limit = fc.oneof(
    fc.integer({ min: 1 }).map((count) => ({ count })),
    fc.integer({ min: 1, max: 100 }).map((percent) => ({ percent })),
  );
  await fc.assert(
    fc.property(limit, (each) => assert.deepEqual(parseLimit(showLimit(each)), each)),
  );
  assert.equal(showLimit({ count: 2 }), '2');
  assert.equal(showLimit({ percent: 20 }), '20%');
});
