/** Writes what 1.6 added to a fleet: a full disk, a request that has grown, and a supervisor. */
import assert from 'node:assert/strict';
import { FleetWriter, noNeed, withUpdates } from './fleet-writer.ts';
import { released } from './latest.ts';
import { longTtl, type OwnProcesses } from './own-process.ts';
import { diskFullPackage } from './stored-values.ts';

const { Coordinator, Operator } = released.rebootCoordinator;

const longMs = longTtl * 1_000;
const policy = { limit: { count: 2 }, soakMs: 1, startWithinMs: longMs, overdueAfterMs: longMs };

export async function writeHostFacts(processes: OwnProcesses): Promise<void> {
  const { client } = await processes.start();
  const fleet = new FleetWriter(processes, new Operator(client, { by: 'operator' }));
  await fleet.operator.setGroup('web', { ...policy, breakAfter: 1 });
  await fleet.operator.setGroup('paused', policy);
  await fleet.operator.pause({ group: 'paused' }, 'the sale is on');

  const abilities = async () => ({ knowsTarget: true, hasChecks: true, supervisor: 'pm2.service' });
  await fleet.agent('supervised', 'idle', { ...noNeed, abilities });
  await writeGrownRequest(fleet);

  const over = new AbortController();
  const coordinator = new Coordinator(client).run(over.signal);
  const why = 'No space left on device';
  const install = async () => ({ isDone: false, why, hasBegun: true, isDiskFull: true }) as const;
  await fleet.agent('full', 'failed', withUpdates([diskFullPackage], install));
  over.abort();
  await coordinator;
  // No coordinator is running, so the version that reads the data decides on this request.
  await fleet.agent('roomy', 'waiting', withUpdates([diskFullPackage], install));

  const { kvs } = await client.range({ prefix: 'reboot/' });
  const missing = ['isLocal', 'changedAt', 'supervisor'].filter(
    (name) => !kvs.some(({ value }) => value.includes(`"${name}":`)),
  );
  assert.deepEqual(missing, [], 'fields that the fleet lacks');
}

async function writeGrownRequest(fleet: FleetWriter): Promise<void> {
  let target = 'v2';
  const needsReboot = async () => ({ needed: 'yes', reason: 'a new kernel', target }) as const;
  await fleet.agent('grown', 'waiting', { needsReboot }, { group: 'paused' });
  target = 'v3';
  await fleet.until('grown', 'has a newer kernel', ({ request }) => request?.target === target);
}
