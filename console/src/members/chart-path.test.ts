import assert from 'node:assert/strict';
import { test } from 'node:test';
import { axisMax, chartPath } from './chart-path.ts';

const area = { fromMs: 1_000, toMs: 2_000, valueMax: 4, width: 100, height: 20 };

test('a line goes from point to point, with high values at the top', () => {
  const points = [
    { timeMs: 1_000, value: 0 },
    { timeMs: 1_100, value: 4 },
    { timeMs: 1_200, value: 1 },
  ];
  assert.equal(chartPath(points, area, 150), 'M0.0 20.0h0L10.0 0.0L20.0 15.0');
});

test('a line has a gap where points are missing', () => {
  const points = [
    { timeMs: 1_000, value: 4 },
    { timeMs: 1_100, value: undefined },
    { timeMs: 1_200, value: 4 },
  ];
  assert.equal(chartPath(points, area, 150), 'M0.0 0.0h0M20.0 0.0h0');
});

test('a line of zeros is at the bottom', () => {
  const points = [{ timeMs: 1_000, value: 0 }];
  assert.equal(chartPath(points, { ...area, valueMax: 0 }, 150), 'M0.0 20.0h0');
});

test('an axis ends at a round number that is not below the highest value', () => {
  assert.deepEqual([0, 1.2, 20, 21, 830].map(axisMax), [1, 2, 20, 40, 1000]);
});
