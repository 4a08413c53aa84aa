import type { TestContext } from 'node:test';
import { pause } from '@lockstep/client';
import type { GroupPolicy } from '../../src/index.ts';
import { type FleetOptions, type Machine, startFleet, type TestFleet } from './fleet.ts';

export const drainMs = 20_000;

/** Starts three databases whose drain takes some time. */
export async function startDatabases(
  t: TestContext,
  policy: Partial<GroupPolicy> = {},
  options?: FleetOptions,
) {
  const fleet = await startFleet(t, options);
  await fleet.group('db', { limit: { count: 1 }, ...policy });
  const machines = fleet.addGroup('db', 3, { pollMs: 60_000, ttl: 60 }) as [
    Machine,
    Machine,
    Machine,
  ];
  const drained = new Set<Machine>();
  for (const machine of machines) {
    machine.habits.drains = async () => {
      drained.add(machine);
      await pause(fleet.cluster.clock, drainMs);
      return { isDone: true };
    };
    machine.habits.undrains = () => {
      drained.delete(machine);
      return { isDone: true };
    };
  }
  await fleet.pass(10_000);
  return { fleet, machines, drained };
}

/** Resolves a second before the drain of the first database ends. */
export async function nearEndOfDrain(fleet: TestFleet, first: Machine): Promise<void> {
  first.habits.installed = 'v2';
  await fleet.inState('db-1', 'draining');
  await fleet.pass(drainMs - 1_500);
}

export async function reasonsOf(fleet: TestFleet, kind: string): Promise<string[]> {
  return (await fleet.history())
    .filter((row) => row.kind === kind)
    .map(({ reason = '' }) => reason);
}
