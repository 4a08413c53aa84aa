import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { startFleet, type TestFleet } from './fleet.ts';

/** Starts a host that waits for a window that is always open, without a coordinator. */
export async function waitingFleet(t: TestContext): Promise<TestFleet> {
  const fleet = await startFleet(t);
  fleet.killCoordinator(0);
  await fleet.group('web', { limit: { count: 1 }, windows: ['daily 00:00-24:00'] });
  const [machine] = fleet.addGroup('web', 1);
  assert.ok(machine);
  await fleet.pass(30_000);
  machine.habits.installed = 'v2';
  await fleet.inState('web-1', 'waiting');
  return fleet;
}
