import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rows, scoreOf } from './scoreboard.ts';

for (const [name, floor, workload] of rows) {
  test(`the overload policy scores at least ${floor}: ${name}`, async (t) => {
    const score = await scoreOf(workload, 1);
    t.diagnostic(`score ${score.toFixed(0)}`);
    assert.ok(score >= floor, `the score is ${score.toFixed(1)}`);
  });
}
