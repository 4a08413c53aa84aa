import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RetryBackoff } from './retry-backoff.ts';

test('the retry delay doubles from 5 minutes to 4 hours, and resets after an operator request', () => {
  const pause = new RetryBackoff();
  const next = (requestedAt?: number): number => pause.next(requestedAt) / 60_000;
  const minutes = Array.from({ length: 8 }, () => next());
  assert.deepEqual(minutes, [5, 10, 20, 40, 80, 160, 240, 240]);
  assert.deepEqual([next(1), next(1), next(), next(2)], [5, 10, 20, 5]);
});
