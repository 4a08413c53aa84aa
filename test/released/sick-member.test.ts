/** Released clients know nothing about a member's health, but still leave a sick one if they have other endpoints. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCell } from '../simulation/availability/matrix.ts';
import { withVersions } from './with-versions.ts';

await withVersions(['1.4.0'], ([released]) => {
  for (const fault of ['hung disk', 'corrupt', 'outbound links blocked']) {
    test(`1.4 clients keep their locks and move on: ${fault}`, async () => {
      const cell = { fault, role: 'follower', route: 'member list', platform: 'Node' };
      assert.deepEqual((await runCell(cell, 1, released)).violations, []);
    });
  }
});
