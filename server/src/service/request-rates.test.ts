import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RequestTotals } from '../metrics/metric-types.ts';
import { durationBounds } from './request-counts.ts';
import { RequestRates } from './request-rates.ts';

/** Totals with some requests of 0.5 to 1 ms, and others of 4 to 8 s. */
const totals = (atMs: number, fast: number, slow = 0) => {
  const counts = new Array<number>(durationBounds.length + 1).fill(0);
  counts[2] = fast;
  counts[15] = slow;
  return { atMs, counts };
};

const both = (a: RequestTotals, b: RequestTotals) => new Map(Object.entries({ a, b }));

test('a sample has the rates of each member by its own clock, and those of the cluster', () => {
  const history = new RequestRates();
  history.add(0, both(totals(1_000, 50), totals(70_000, 7)));
  assert.equal(history.samples.length, 0);
  history.add(5_000, both(totals(6_000, 150), totals(74_000, 7, 4)));
  const [sample] = history.samples;
  const fast = { perSecond: 20, medianMs: 0.75, p99Ms: 0.995 };
  assert.deepEqual(sample?.members, [
    { memberId: 'a', ...fast },
    { memberId: 'b', perSecond: 1, medianMs: 6_140, p99Ms: 8_150 },
  ]);
  assert.deepEqual(sample?.cluster, { perSecond: 21, medianMs: 0.76, p99Ms: 7_130 });
});

test('a member without requests has a rate but no durations', () => {
  const history = new RequestRates();
  history.add(0, new Map([['a', totals(1_000, 50)]]));
  history.add(5_000, new Map([['a', totals(6_000, 50)]]));
  const none = { perSecond: 0, medianMs: undefined, p99Ms: undefined };
  assert.deepEqual(history.samples[0]?.cluster, none);
});

test('a member that restarted, sends nothing new or has other buckets is missing', () => {
  const history = new RequestRates();
  const add = (a: number, b = totals(1_000, 50)) => history.add(0, both(totals(a, 0), b));
  add(1_000);
  add(2_000, totals(100, 1));
  add(3_000, totals(100, 1));
  add(4_000, totals(9_000, 0));
  add(5_000, { atMs: 10_000, counts: [9] });
  assert.deepEqual(
    history.samples.map(({ members }) => members.map(({ memberId }) => memberId)),
    [['a'], ['a'], ['a'], ['a']],
  );
});
