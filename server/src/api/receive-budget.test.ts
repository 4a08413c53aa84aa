import assert from 'node:assert/strict';
import test from 'node:test';
import { ReceiveBudget } from './receive-budget.ts';

const turn = () => new Promise((resolve) => setImmediate(resolve));

test('after a megabyte in one turn, streams pause and continue in later turns', async () => {
  const received = new ReceiveBudget(1);
  const events: string[] = [];
  const stream = (name: string) => ({
    pause: () => events.push(`${name} pauses`),
    resume: () => events.push(`${name} continues`),
  });
  received.pace(stream('a'), 1_000_000);
  received.pace(stream('b'), 100_000);
  received.pace(stream('c'), 1);
  assert.deepEqual(events, ['b pauses', 'c pauses']);
  await turn();
  assert.deepEqual(events.slice(2), ['b continues', 'c continues']);
  received.pace(stream('d'), 1_000_000);
  assert.equal(events.length, 4);
});
