import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deduplicator } from './notification-deduplicator.ts';

test('a drain that fails with other numbers is a repetition, and one with another error is not', () => {
  const row = (reason: string) => ({ kind: 'given back', at: 0, by: 'web-1', reason }) as const;
  const repetitions = new Deduplicator();
  repetitions.add(row('failed to connect after 3 ms'));
  assert.equal(repetitions.isRepeated(row('failed to connect after 12 ms')), true);
  assert.equal(repetitions.isRepeated(row('permission denied')), false);
});
