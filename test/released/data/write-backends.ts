/** Writes what 1.3 added to a fleet: stats pages, the backends of a slot, and a canary period in progress. */
import assert from 'node:assert/strict';
import { FleetWriter, never, noNeed } from './fleet-writer.ts';
import { released } from './latest.ts';
import { longTtl, type OwnProcesses } from './own-process.ts';
import { statsPage, storedBackend } from './stored-values.ts';

const { Coordinator, Operator } = released.rebootCoordinator;

const longMs = longTtl * 1_000;
const policy = { limit: { count: 10 }, soakMs: 1, startWithinMs: longMs, overdueAfterMs: longMs };

/** Names in the stored JSON that 1.2 did not write. */
const newFields = ['balancers', 'backends', 'unfitCause', 'askedBy', 'refusesCommands', 'trying'];

export async function writeBackends(processes: OwnProcesses): Promise<void> {
  const { client } = await processes.start();
  const fleet = new FleetWriter(processes, new Operator(client, { by: 'operator' }));
  const over = new AbortController();
  const coordinator = new Coordinator(client).run(over.signal);

  await fleet.operator.setGroup('web', { ...policy, balancers: [statsPage] });
  await fleet.agent('leaving', 'draining', { backends: async () => [storedBackend], drain: never });
  await fleet.agent('in-maintenance', 'idle', {
    ...noNeed,
    inRotation: async () => ({ isGreen: false, why: 'HAProxy shows it as MAINT' }),
    abilities: async () => ({
      ...{ knowsTarget: true, hasChecks: true },
      ...{ refusesCommands: true, askedBy: 'agent-check' },
    }),
  });
  await fleet.until('in-maintenance', 'is out of rotation', ({ unfit }) => unfit !== undefined);

  const group = 'own-canary';
  await fleet.operator.setGroup(group, { ...policy, canary: group, canaryForMs: 24 * 3_600_000 });
  await fleet.rebooted('canary', 'done', {}, { group });
  await fleet.agent('follower', 'waiting', {}, { group });
  await fleet.until('follower', 'is healthy', ({ provenIn }) => provenIn !== undefined);

  over.abort();
  await coordinator;
  const { kvs } = await client.range({ prefix: 'reboot/' });
  const missing = newFields.filter(
    (name) => !kvs.some(({ value }) => value.includes(`"${name}":`)),
  );
  assert.deepEqual(missing, [], 'fields that the fleet lacks');
}
