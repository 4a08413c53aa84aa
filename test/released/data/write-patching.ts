/** Writes what 2.0 added to a fleet: default canaries, mounts, security updates, refreshes and holds. */
import assert from 'node:assert/strict';
import { atExit, lockstep, until } from '../../support/processes/processes.ts';
import { done, FleetWriter, noNeed } from './fleet-writer.ts';
import { releasedCommand as command, released } from './latest.ts';
import { longTtl, type OwnProcess, type OwnProcesses } from './own-process.ts';
import { holdReason, storedUnits, uninstalledPackage, webhook } from './stored-values.ts';
import { startReceiver } from './webhook-receiver.ts';

const { Coordinator, Operator } = released.rebootCoordinator;
const { Notifier } = released;

const longMs = longTtl * 1_000;
const policy = { limit: { count: 1 }, soakMs: 1, startWithinMs: longMs, overdueAfterMs: longMs };

/** Names in the stored JSON that 1.8 did not write. */
const newFields = `isDefaultCanary isDefaultPeriod mounts uninstalled refreshedFor canRefresh
  patchReason`;

export async function writePatching(processes: OwnProcesses): Promise<void> {
  const { client } = await processes.start();
  const fleet = new FleetWriter(processes, new Operator(client, { by: 'operator' }));
  await fleet.operator.setFleet({ notifyOn: 'incidents' });
  const over = new AbortController();
  const receiver = await startReceiver({ after: atExit });
  receiver.on('request', (_request, response) => response.end());
  const notifier = new Notifier(client, { urls: [webhook] }).run(over.signal);
  const coordinator = new Coordinator(client).run(over.signal);

  await writeDefaultCanary(processes.address);
  await writeHold(fleet, client);
  await writeMounts(fleet);
  await writeSecurityUpdate(fleet);
  await writeRefreshes(fleet);
  over.abort();
  await Promise.all([notifier, coordinator]);

  for (const name of newFields.split(/\s+/))
    assert.ok(await isStored(client, name), `the fleet lacks ${name}`);
}

async function isStored(client: OwnProcess['client'], name: string): Promise<boolean> {
  const { kvs } = await client.range({ prefix: 'reboot' });
  return kvs.some(({ value }) => value.includes(`"${name}":`));
}

/** Only the CLI gives a new group the default canary. */
async function writeDefaultCanary(endpoints: string): Promise<void> {
  const args = ['reboot', 'groups', 'set', 'new', '--limit', '1', '--endpoints', endpoints];
  const { code, stderr } = await lockstep(args, { command });
  assert.equal(code, 0, stderr);
}

/** Another problem opens the host's alert, which the message about its hold then joins. */
async function writeHold(fleet: FleetWriter, client: OwnProcess['client']): Promise<void> {
  await fleet.operator.setGroup('held', policy);
  let isHeld = false;
  const needsReboot = async () =>
    isHeld
      ? ({ needed: 'no', outdated: holdReason } as const)
      : ({ needed: 'unknown', why: 'its source has failed' } as const);
  await fleet.agent('held', 'idle', { needsReboot }, { group: 'held' });
  const patience = { withinMs: 5 * 60_000 };
  await until('the alert is open', () => isStored(client, 'open'), patience);
  isHeld = true;
  await until('the hold is reported', () => isStored(client, 'patchReason'), patience);
}

/** One host is rebooting, so its slot lists the mounts. The other is back, and lists them itself. */
async function writeMounts(fleet: FleetWriter): Promise<void> {
  const services = async () => ({ names: storedUnits });
  await fleet.operator.setGroup('mounting', policy);
  await fleet.agent('mounting', 'rebooting', { services }, { group: 'mounting' });
  await fleet.until('mounting', 'is down', ({ isAlive }) => !isAlive);
  await fleet.operator.setGroup('mounted', { ...policy, canary: 'mounted', canaryForMs: longMs });
  await fleet.rebooted('mounted', 'done', {}, { group: 'mounted' }, { services });
  await fleet.until('mounted', 'lists its mounts', ({ mounts }) => mounts !== undefined);
}

async function writeSecurityUpdate(fleet: FleetWriter): Promise<void> {
  await fleet.operator.setGroup('unpatched', policy);
  const needsReboot = async () => ({ needed: 'no', uninstalled: [uninstalledPackage] }) as const;
  await fleet.agent('unpatched', 'idle', { needsReboot }, { group: 'unpatched' });
  await fleet.until(
    'unpatched',
    'lacks an update',
    ({ unknownNeed }) => unknownNeed?.cause === 'uninstalled',
  );
}

/** Only one host of an opened group manages to refresh its package lists. */
async function writeRefreshes(fleet: FleetWriter): Promise<void> {
  const group = 'opened';
  await fleet.operator.setGroup(group, policy);
  await fleet.operator.openGroup(group, 'an urgent fix', { forMs: 24 * 3_600_000 });
  for (const id of ['refreshed', 'stale']) {
    const installer = {
      pending: async () => ({ packages: [], isRefreshed: id === 'refreshed' }),
      install: async () => done,
      isRunning: async () => false,
      requestRefresh: () => {},
    };
    await fleet.agent(id, 'idle', { ...noNeed, installer }, { group });
    await fleet.until(id, 'has checked', ({ unknownNeed }) => unknownNeed === undefined);
  }
  await fleet.until('refreshed', 'has new lists', ({ refreshedFor }) => refreshedFor !== undefined);
}
