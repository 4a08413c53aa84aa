import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Machine } from '../../src/core/state-machine.ts';
import { createTestCluster } from '../../testing/index.ts';

test("a member's startup error reaches the test", async (t) => {
  t.mock.method(Machine.prototype, 'image', () => {
    throw new TypeError('this runtime lacks something');
  });
  await assert.rejects(createTestCluster(), /this runtime lacks something/);
});
