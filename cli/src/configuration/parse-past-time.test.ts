import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePastTime } from './parse-past-time.ts';

const now = new Date(2026, 0, 31, 16, 30, 5);

test('parsePastTime reads the times that people type', () => {
  for (const [given, expected] of [
    ['2h', new Date(2026, 0, 31, 14, 30, 5)],
    ['1d', new Date(2026, 0, 30, 16, 30, 5)],
    ['9:05', new Date(2026, 0, 31, 9, 5)],
    ['today', new Date(2026, 0, 31)],
    ['yesterday', new Date(2026, 0, 30)],
    ['Yesterday 17:00', new Date(2026, 0, 30, 17)],
    ['2026-01-30', new Date(2026, 0, 30)],
    ['2026-01-30 17:00', new Date(2026, 0, 30, 17)],
    ['2026-01-30T17:00:00Z', new Date(Date.UTC(2026, 0, 30, 17))],
  ] as const) {
    assert.deepEqual(parsePastTime(given, '--at', now), expected, given);
  }
});

test('parsePastTime finds yesterday after a day of 23 hours', (t) => {
  const { TZ } = process.env;
  t.after(() => {
    if (TZ === undefined) delete process.env.TZ;
    else process.env.TZ = TZ;
  });
  process.env.TZ = 'Europe/Berlin';
  assert.deepEqual(
    parsePastTime('yesterday 17:00', '--at', new Date(2026, 2, 30, 0, 30)),
    new Date(2026, 2, 29, 17),
  );
});

test('parsePastTime refuses other texts and the future', () => {
  for (const given of ['', 'soon', '25:00', '9:75', '5', '3x', 'tomorrow 9:00']) {
    assert.throws(() => parsePastTime(given, '--at', now), /--at/, given);
  }
  assert.throws(() => parsePastTime('17:00', '--at', now), /which is in the future/);
});
