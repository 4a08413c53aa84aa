/** Writes a fleet with passed and paused canary periods, kernel changes, retests and backend reports. */
import assert from 'node:assert/strict';
import { until } from '../../support/processes/processes.ts';
import { done, FleetWriter, noNeed, red, withUpdates } from './fleet-writer.ts';
import { released } from './latest.ts';
import { longTtl, type OwnProcess, type OwnProcesses } from './own-process.ts';
import { canaryUpdates as updates } from './stored-values.ts';

const { Coordinator, Operator } = released.rebootCoordinator;

const dayMs = 24 * 3_600_000;
const longMs = longTtl * 1_000;
const policy = { limit: { count: 10 }, soakMs: 1, startWithinMs: longMs, overdueAfterMs: longMs };

/** Names that the stored JSON must contain. */
const newFields = `
  passes healthyMs pausedAt isSuspect isNewKernel knowsNewKernel kernelChangedAt newKernels
  retesting skipped shared isOfBalancers kernelInstalledAt`;

const runs = (version: string) => ({ version: async () => version });
const needs = (target: string) => ({
  needsReboot: async () => ({ needed: 'yes', reason: 'an update is installed', target }) as const,
});
const installs = (one: string) => withUpdates([one], async () => done);

export async function writeCanaries(processes: OwnProcesses): Promise<void> {
  const { client } = await processes.start();
  const fleet = new FleetWriter(processes, new Operator(client, { by: 'operator' }));
  const over = new AbortController();
  const coordinator = new Coordinator(client).run(over.signal);
  await writePasses(fleet, client);
  await writeInterruptedPeriods(fleet);
  await writeKernels(fleet);
  await writeRetest(fleet);
  over.abort();
  await coordinator;
  await writeRequests(fleet);

  const { kvs } = await client.range({ prefix: 'reboot/' });
  const names = newFields.trim().split(/\s+/);
  const missing = names.filter((name) => !kvs.some(({ value }) => value.includes(`"${name}":`)));
  assert.deepEqual(missing, [], 'fields that the fleet lacks');
}

/** Declares a group for one host, so that the scenarios don't hold each other up. */
async function groupFor(fleet: FleetWriter, group: string, more = {}) {
  await fleet.operator.setGroup(group, { ...policy, ...more });
  return { group };
}

function canaryGroupFor(fleet: FleetWriter, id: string) {
  return groupFor(fleet, id, { canary: id, canaryForMs: dayMs });
}

function rebootInto(fleet: FleetWriter, id: string, kernel: string, habits = {}) {
  return fleet.rebooted(id, 'done', { ...runs(kernel), ...habits }, { group: id }, needs(kernel));
}

/** Replaces the canary after it has passed, so that only the group's record vouches for its updates. */
async function writePasses(fleet: FleetWriter, client: OwnProcess['client']): Promise<void> {
  const early = await groupFor(fleet, 'early');
  for (const id of ['kernel-follower', 'package-follower'])
    await groupFor(fleet, id, { canary: 'early', canaryForMs: 200 });
  const { passedKernel, passedPackage } = updates;
  const canary = await rebootInto(fleet, 'early', passedKernel, installs(passedPackage));
  const isRecorded = async (): Promise<boolean> => {
    const record = await client.get('reboot/paces/passes/early');
    return [passedKernel, passedPackage].every((one) => record?.value.includes(`"${one}"`));
  };
  // An idle coordinator looks for passes once a minute.
  await until('both updates have passed', isRecorded, { withinMs: 90_000 });
  await canary.stop();
  await fleet.operator.decommission('early', 'it was replaced');
  await fleet.agent('replacement', 'idle', noNeed, early);
}

/** One canary shuts down gracefully, and another is rebooted by hand while its checks fail. */
async function writeInterruptedPeriods(fleet: FleetWriter): Promise<void> {
  await canaryGroupFor(fleet, 'paused');
  await (await rebootInto(fleet, 'paused', updates.pausedKernel)).stop();

  const options = await canaryGroupFor(fleet, 'suspect');
  let isFailing = false;
  const check = async () => (isFailing ? red.check() : { isGreen: true });
  const suspect = await rebootInto(fleet, 'suspect', updates.suspectKernel, { check });
  isFailing = true;
  await fleet.until('suspect', 'is failing', ({ trying }) => trying?.redSince !== undefined);
  await suspect.stop();
  const again = { ...noNeed, ...runs(updates.suspectKernel), bootId: async () => 'boot-3' };
  await fleet.start('suspect', again, options);
  await fleet.until('suspect', 'has recovered', ({ unfit }) => unfit === undefined);
}

/** Leaves a kernel that was booted, one that is only installed, and one that is blocked. */
async function writeKernels(fleet: FleetWriter): Promise<void> {
  const { recentKernel, kernelPackage, blockedKernel } = updates;
  await groupFor(fleet, 'updated');
  await (await rebootInto(fleet, 'updated', recentKernel)).stop();

  const unbooted = await groupFor(fleet, 'unbooted');
  await (await fleet.agent('unbooted', 'done', installs(kernelPackage), unbooted)).stop();

  const options = { ...(await canaryGroupFor(fleet, 'broken')), verifyWithinMs: 1 };
  const failing = { ...red, ...runs(blockedKernel) };
  await fleet.rebooted('broken', 'failed', failing, options, needs(blockedKernel));
  const need = {
    needed: 'no',
    outdated: 'its kernel is blocked',
    skipped: [blockedKernel],
  } as const;
  const skips = { needsReboot: async () => need };
  await fleet.agent('skipping', 'idle', skips, await groupFor(fleet, 'skipping'));
  await fleet.until('skipping', 'is outdated', ({ unknownNeed }) => unknownNeed !== undefined);
}

/** A canary fails with a package, and recovers without removing it. */
async function writeRetest(fleet: FleetWriter): Promise<void> {
  let isFailing = false;
  const { installer } = installs(updates.blockedPackage);
  const habits = {
    ...noNeed,
    installer: { ...installer, installedAmong: async (packages: readonly string[]) => packages },
    check: async () => (isFailing ? red.check() : ({ isGreen: true } as const)),
  };
  const options = { ...(await canaryGroupFor(fleet, 'repaired')), verifyWithinMs: 1_000 };
  await fleet.agent('repaired', 'done', habits, options);
  isFailing = true;
  await fleet.until('repaired', 'is retesting', ({ retesting }) => retesting !== undefined);
  isFailing = false;
  await fleet.until('repaired', 'has recovered', ({ unfit }) => unfit === undefined);
}

/** No coordinator is running, so the version that reads the data decides on these requests. */
async function writeRequests(fleet: FleetWriter): Promise<void> {
  const lastOf = (name: string) => async () => [{ name, spares: 0, isUsed: true }];
  for (const id of ['spared', 'last-server', 'last-balancer']) await groupFor(fleet, id);
  for (const [id, habits] of Object.entries({
    'kernel-follower': needs(updates.passedKernel),
    'package-follower': installs(updates.passedPackage),
    spared: { ...runs(updates.blockedKernel), ...needs(updates.blockedKernel) },
    'last-server': { backends: lastOf('web') },
    'last-balancer': { otherBalancers: lastOf('load balancers') },
  })) {
    await fleet.agent(id, 'waiting', habits, { group: id });
    await fleet.until(id, 'is healthy', ({ provenIn }) => provenIn !== undefined);
  }
}
