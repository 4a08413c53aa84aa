import assert from 'node:assert/strict';
import { test } from 'node:test';
import { durationMs, wholeNumber } from './arguments.ts';

test('wholeNumber refuses other values, and names the flag', () => {
  assert.equal(wholeNumber(undefined, '--rev'), 0);
  assert.equal(wholeNumber('12', '--rev'), 12);
  for (const bad of ['-1', '1.5', 'x', '', '99999999999999999999']) {
    assert.throws(() => wholeNumber(bad, '--rev'), /--rev is .*whole number/, bad);
  }
});

test('durationMs accepts ms, s, m, h and d, with seconds as the default', () => {
  assert.deepEqual(
    ['500ms', '5s', '1m', '2h', '1d', '2', '0.5s'].map((given) => durationMs(given, '--timeout')),
    [500, 5_000, 60_000, 7_200_000, 86_400_000, 2_000, 500],
  );
  for (const bad of ['0', '5w', 'soon', '-1s', '']) {
    assert.throws(() => durationMs(bad, '--timeout'), /--timeout is .*such as 5s/, bad);
  }
});
