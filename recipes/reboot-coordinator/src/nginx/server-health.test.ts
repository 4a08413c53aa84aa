import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ServerHealth } from './server-health.ts';

/** Returns a function that polls once a second, and returns how often the mark has changed. */
function polled() {
  const health = new ServerHealth(undefined);
  let now = 0;
  const poll = (seconds, kindAt) => {
    let changes = 0;
    for (let second = 0; second < seconds; second++, now += 1_000) {
      const was = health.mark;
      health.record({ kind: kindAt(second), why: '' }, now);
      if (health.mark !== was) changes++;
    }
    return changes;
  };
  return { health, poll };
}

const flapping = (period) => (second) => (second % period < 3 ? 'failed' : 'serving');

for (const period of [5, 20, 90, 310]) {
  test(`a server that fails every ${period} s causes at most 30 reloads an hour`, () => {
    const changes = polled().poll(3_600, flapping(period));
    assert.ok(changes > 0 && changes <= 30, `${changes} reloads`);
  });
}

test('a server that has stopped flapping returns within five minutes, and later starts over', () => {
  const { health, poll } = polled();
  poll(3_603, flapping(200));
  assert.deepEqual([poll(301, () => 'serving'), health.mark], [1, undefined]);
  poll(600, () => 'serving');
  assert.deepEqual([poll(4, flapping(60)), health.mark], [2, undefined]);
});

test('a drain and its end apply immediately, even to a flapping server', () => {
  const { health, poll } = polled();
  poll(603, flapping(20));
  assert.deepEqual(
    [poll(1, () => 'drained'), poll(9, () => 'failed'), health.mark],
    [1, 0, 'drained'],
  );
  assert.deepEqual([poll(1, () => 'serving'), health.mark], [1, undefined]);
});
