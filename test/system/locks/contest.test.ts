import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startBehindNetwork } from '../../support/processes/real-cluster.ts';
import { contest } from './contest.ts';

test('a mutex has one holder at a time, and no late write succeeds, while members and contenders fail', async (t) => {
  const print = (line: string): void => t.diagnostic(line);
  const result = await contest(await startBehindNetwork(t), {
    seconds: 15,
    holdersMin: 51,
    seed: 5,
    print,
  });
  t.diagnostic(JSON.stringify(result));
  assert.ok(result.overlapMs < 0, `two contenders held the mutex for ${result.overlapMs} ms`);
  assert.ok(result.acquisitions > 50, `${result.acquisitions} acquisitions`);
  assert.ok(result.losses > 0, 'no contender lost the mutex');
});
