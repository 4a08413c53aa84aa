/** Writes what 1.2 has added to a fleet: installations, trial boots, stops with their failures, doubts and webhooks. */
import assert from 'node:assert/strict';
import { until } from '../../support/processes/processes.ts';
import { done, FleetWriter, never, noNeed, red, withUpdates } from './fleet-writer.ts';
import { released } from './latest.ts';
import { longTtl, type OwnProcess, type OwnProcesses } from './own-process.ts';
import { kindsOfUpdates, storedPackages, webhook } from './stored-values.ts';

const { Coordinator, FleetLock, Operator } = released.rebootCoordinator;

type Habits = Parameters<FleetWriter['start']>[1];

const dayMs = 24 * 3_600_000;
const longMs = longTtl * 1_000;
const usual = { limit: { count: 10 }, soakMs: 1, startWithinMs: longMs, overdueAfterMs: longMs };

/** The variables of a member whose clock is behind. */
export const eightDaysAgo = {
  NODE_OPTIONS: `--import data:text/javascript,const{now}=Date;Date.now=()=>now()-${8 * dayMs}`,
};

/** Names in the stored JSON that 1.1 did not write. */
const newFields = `
  packages installed isInstalling isFallingBack services wait wasRed isOfSource cause clone seenAt
  updatedAt knowsTarget hasChecks isCrash isFallback failures stop pause keepsOneUp`;

async function writerOf(processes: OwnProcesses): Promise<FleetWriter> {
  const { client } = await processes.start();
  return new FleetWriter(processes, new Operator(client, { by: 'operator' }));
}

/** While the clock of the member is behind. */
export async function writeLongWait(processes: OwnProcesses): Promise<void> {
  const fleet = await writerOf(processes);
  await fleet.operator.setGroup('paused', usual);
  await fleet.operator.pause({ group: 'paused' }, 'the sale is on');
  await fleet.agent('patient', 'waiting', {}, { group: 'paused' });
  processes.crashAll();
}

export async function writeUpdates(processes: OwnProcesses): Promise<void> {
  const fleet = await writerOf(processes);
  const { operator } = fleet;
  await operator.setGroup('web', usual);
  await operator.setWebhooks([webhook]);
  const own = await processes.start();
  const over = new AbortController();
  const coordinator = new Coordinator(own.client).run(over.signal);

  await writeInstallations(fleet);
  await writeStops(fleet);
  await writeSlots(fleet);
  await writeProblemHosts(fleet);
  await operator.setGroup('fleetlock', usual);
  const fleetLock = new FleetLock(own.client, { holdMs: 5_000 });
  await fleetLock.preReboot({ id: 'fleetlock-1', group: 'fleetlock', signal: over.signal });
  await operator.setGroup('unconfirmed', { limit: { count: 2 } }, { holdBackMs: 1 });

  await until('the history has each new kind of row', async () => {
    const rows = await operator.history({ limit: 1_000 });
    return kindsOfUpdates.every((kind) => rows.some((row) => row.kind === kind));
  });
  over.abort();
  await coordinator;
  await checkCompleteness(own);
}

async function writeInstallations(fleet: FleetWriter): Promise<void> {
  await fleet.agent('installing', 'draining', withUpdates(storedPackages, never));
  await fleet.until('installing', 'installs', ({ grant }) => grant?.installed !== undefined);

  // The second host waits until the first one has tried the packages for two days.
  const group = 'own-canary';
  await fleet.operator.setGroup(group, { ...usual, canary: group, canaryForMs: 2 * dayMs });
  const updated = () => withUpdates(storedPackages, async () => done);
  await fleet.agent('has-installed', 'done', updated(), { group });
  await fleet.agent('behind-canary', 'waiting', updated(), { group });
}

/** Stops a package, a kernel that has failed its trial and is paused too, and a group. Adds a crash after an update. */
async function writeStops(fleet: FleetWriter): Promise<void> {
  const { operator } = fleet;
  await operator.setGroup('early', { ...usual, breakAfter: 1 });
  await operator.setGroup('late', { ...usual, canary: 'early' });
  const fails = async () => ({ isDone: false, why: 'dpkg has failed', hasBegun: true }) as const;
  const staysOut = { ...withUpdates(['libbad=2'], fails), undrain: never };
  await fleet.agent('half-installed', 'failed', staysOut, { group: 'early' });

  const needsV9 = async () => ({ needed: 'yes', reason: 'v9 is installed', target: 'v9' }) as const;
  const trialBoot = {
    isOnTrial: async () => true,
    failedKernel: async () => undefined,
    obstacle: async () => undefined,
    keep: async () => done,
  };
  const onTrial = { ...red, trialBoot, version: async () => 'v9', drain: never };
  const options = { verifyWithinMs: 1 };
  await fleet.rebooted('falling-back', 'failed', onTrial, options, { needsReboot: needsV9 });
  await operator.pause({ version: 'v9' }, 'it loses packets');

  const group = 'crashing';
  await operator.setGroup(group, usual);
  await (await fleet.rebooted('crashed', 'done', {}, { group })).stop();
  const again = { ...noNeed, bootId: async () => 'boot-3', version: async () => 'v2' };
  await fleet.start('crashed', again, { group });
  await fleet.until('crashed', 'has booted again', ({ bootId }) => bootId === 'boot-3');
}

async function writeSlots(fleet: FleetWriter): Promise<void> {
  const services = async () => ({ names: ['nginx.service'] });
  await fleet.agent('with-services', 'rebooting', { services });
  await fleet.until('with-services', 'is down', ({ isAlive }) => !isAlive);

  await fleet.agent('with-users', 'draining', {
    needsReboot: async () => ({ needed: 'yes', reason: 'ordered by the vendor: a new kernel' }),
    drain: async (_facts, _signal, onWait) => {
      await onWait?.({ what: 'logged-in users to leave', ms: longMs });
      return never();
    },
  });
  await fleet.until('with-users', 'waits for its users', ({ grant }) => grant?.wait !== undefined);

  await fleet.agent('was-red', 'idle', { ...noNeed, ...red, drain: never });
  await fleet.until('was-red', 'has a red check', ({ unfit }) => unfit !== undefined);
  await fleet.operator.now('was-red', 'it hangs');
  await fleet.inState('was-red', 'draining');
}

async function writeProblemHosts(fleet: FleetWriter): Promise<void> {
  const why = 'dpkg was interrupted';
  const problems: Readonly<Record<string, Habits>> = {
    obstructed: { obstacle: async () => ({ cause: 'half-installed', why }) },
    outdated: { needsReboot: async () => ({ needed: 'no', outdated: 'it boots an older kernel' }) },
  };
  for (const [id, habits] of Object.entries(problems)) {
    await fleet.agent(id, 'idle', habits);
    await fleet.until(id, 'has a doubt', ({ unknownNeed }) => unknownNeed !== undefined);
  }

  await fleet.agent('twin', 'idle', noNeed);
  const otherBoot = { ...noNeed, bootId: async () => 'boot of the clone' };
  const clone = await fleet.start('twin', otherBoot, { name: 'clone.example', ttl: 5 });
  await assert.rejects(clone.running);
}

async function checkCompleteness({ client }: OwnProcess): Promise<void> {
  const { kvs } = await client.range({ prefix: 'reboot/' });
  const names = newFields.trim().split(/\s+/);
  const missing = names.filter((name) => !kvs.some(({ value }) => value.includes(`"${name}":`)));
  if (missing.length > 0) throw new Error(`the fleet lacks: ${missing.join(', ')}`);
}
