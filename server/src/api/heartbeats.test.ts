import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Heartbeats } from './heartbeats.ts';

function start(t: TestContext, receivers: number) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let nowMs = 0;
  let sent: number[] = [];
  const heartbeats = new Heartbeats<number>(
    2_000,
    (group) => sent.push(...group),
    () => nowMs,
  );
  const all = Array.from({ length: receivers }, (_, at) => at);
  const removers = all.map((receiver) => heartbeats.add(receiver));
  /** Lets the timer run once, `ms` after its last run. Returns the receivers of heartbeats. */
  const step = (ms: number): number[] => {
    sent = [];
    nowMs += ms;
    t.mock.timers.tick(ms);
    return sent;
  };
  return { all, removers, step };
}

const sorted = (numbers: number[]) => numbers.toSorted((a, b) => a - b);

test('[W-10] each of 10,000 receivers gets one heartbeat per interval, 250 at a time', (t) => {
  const { all, step } = start(t, 10_000);
  const steps = Array.from({ length: 40 }, () => step(50));
  assert.deepEqual(new Set(steps.map(({ length }) => length)), new Set([250]));
  assert.deepEqual(sorted(steps.flat()), all);
});

test('late timers do not lengthen the interval, and a pause causes only one heartbeat', (t) => {
  const { all, step } = start(t, 100);
  assert.deepEqual(sorted([500, 500, 1_000].flatMap(step)), all);
  assert.deepEqual(sorted(step(60_000)), all);
});

test('a removed receiver gets no heartbeat', (t) => {
  const { removers, step } = start(t, 3);
  removers[1]?.();
  assert.deepEqual(sorted(step(2_000)), [0, 2]);
});

test('a few receivers wake the process once per interval, and no receiver never does', (t) => {
  const { removers, step } = start(t, 20);
  const timers = t.mock.method(globalThis, 'setTimeout').mock;
  const interval = () => Array.from({ length: 40 }, () => step(50)).flat().length;
  assert.deepEqual([interval(), interval(), timers.callCount()], [20, 20, 2]);
  for (const remove of removers) remove();
  assert.deepEqual([interval(), interval(), timers.callCount()], [0, 0, 2]);
  timers.restore();
});
