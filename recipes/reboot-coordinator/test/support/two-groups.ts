/** A fleet with one web host and one database host, in which a single failure blocks an update. */
import type { TestContext } from 'node:test';
import { type Machine, startFleet, type TestFleet } from './fleet.ts';

const minuteMs = 60_000;

export async function startTwoGroups(t: TestContext) {
  const fleet = await startFleet(t);
  await fleet.run(fleet.operator.setFleet({ breakAfter: 1 }));
  await fleet.group('web', { limit: { count: 1 }, breakAfter: 1, overdueAfterMs: 3 * minuteMs });
  await fleet.group('db', { limit: { count: 1 } });
  const web = fleet.add('web-1', { group: 'web', verifyWithinMs: minuteMs });
  const db = fleet.add('db-1', { group: 'db' });
  await fleet.pass(10_000);
  return { fleet, web, db };
}

export async function failWithV2(fleet: TestFleet, machine: Machine): Promise<void> {
  Object.assign(machine.habits, {
    installed: 'v2',
    comesUp: () => machine.failChecks('no network'),
  });
  await fleet.inState(machine.id, 'failed');
  await fleet.pass(5_000);
}
