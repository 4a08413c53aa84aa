import assert from 'node:assert/strict';
import { test } from 'node:test';
import { timerOverflows } from '../../../test/support/time/timer-overflows.ts';
import { whyNotAlive } from './liveness.ts';

test('a timeout beyond the 24 days of a timer does not end the check', async (t) => {
  const overflows = timerOverflows(t);
  assert.doesNotMatch((await whyNotAlive(2 ** 31)) ?? '', /did not respond/);
  assert.deepEqual(overflows(), []);
});
