import assert from 'node:assert/strict';
import test from 'node:test';
import type { Window } from '../model.ts';
import { arrivals, goodput, peakConcurrency } from './load.ts';

const span = (fromMs: number, toMs: number): Window => ({ fromMs, toMs });

test('arrivals depend only on the seed, and have exponential gaps at the given rate', () => {
  const window = span(5_000, 105_000);
  const times = arrivals(1, 100, window);
  assert.deepEqual(arrivals(1, 100, window), times);
  assert.notDeepEqual(arrivals(2, 100, window), times);
  assert.ok(Math.abs(times.length - 10_000) < 300);
  const longGaps = times.filter((ms, at) => ms - (times[at - 1] ?? ms) > 10);
  assert.ok(Math.abs(longGaps.length / times.length - 1 / Math.E) < 0.02);
});

test('goodput counts only the tasks that end within the window', () => {
  const tasks = [span(0, 999), span(900, 1_100), span(2_000, 2_200), span(2_900, 3_100)];
  assert.equal(goodput(tasks, span(1_000, 3_000)), 1);
});

test('tasks are concurrent only if they overlap', () => {
  assert.equal(peakConcurrency([span(0, 5), span(5, 10)]), 1);
  assert.equal(peakConcurrency([span(0, 5), span(3, 8), span(9, 14)]), 2);
});
