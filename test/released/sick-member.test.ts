/** Released clients leave a sick member of this version if they have other endpoints. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCell } from '../simulation/availability/matrix.ts';
import { withRelease } from './with-release.ts';

await withRelease((released) => {
  for (const fault of ['hung disk', 'corrupt', 'outbound links blocked']) {
    test(`released clients keep their locks and move on: ${fault}`, async () => {
      const cell = { fault, role: 'follower', route: 'member list', platform: 'Node' };
      assert.deepEqual((await runCell(cell, 1, released)).violations, []);
    });
  }
});
