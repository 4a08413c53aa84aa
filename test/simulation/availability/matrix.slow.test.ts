/** A quick selection from the matrix. `npm run sim -- --availability` runs all of it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faults } from './faults.ts';
import { nameOf, runCell } from './matrix.ts';
import { routes } from './stage.ts';

const roles = ['leader', 'follower'];

/** Each fault meets every route in Node and one route in a browser, with alternating roles. */
const quick = Object.keys(faults).flatMap((fault, row) => [
  ...routes.map((route, at) => ({ fault, route, role: roles[(row + at) % 2], platform: 'Node' })),
  { fault, route: routes[row % 3], role: roles[row % 2], platform: 'browser' },
]);

for (const [at, cell] of quick.entries()) {
  const seed = at + 1;
  test(`clients keep working: ${nameOf(cell)} (seed ${seed})`, async () => {
    const { violations, failedCalls } = await runCell(cell, seed);
    assert.deepEqual(violations, []);
    if (cell.platform === 'Node' && cell.route === 'member list') assert.equal(failedCalls, 0);
  });
}
