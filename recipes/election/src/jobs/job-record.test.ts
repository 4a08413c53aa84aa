import assert from 'node:assert/strict';
import { test } from 'node:test';
import { interrupted, withEnd } from './job-record.ts';

test('an interrupted run is the last miss only if no later run was missed while it ran', () => {
  const run = { number: 1, attempt: 1, scheduledAt: 2_000, startedAt: 2_000 };
  const after = (lastMissedAt) =>
    withEnd({ lastMissedAt, results: [] }, run, interrupted).lastMissedAt;
  assert.deepEqual([undefined, 1_000, 3_000].map(after), [2_000, 2_000, 3_000]);
});
