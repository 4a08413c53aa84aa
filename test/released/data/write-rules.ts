/** Writes the records of rules that delay or refuse reboots, and of hosts that were lost, cloned or removed. */
import assert from 'node:assert/strict';
import { until } from '../../support/processes/processes.ts';
import { type FleetWriter, never, noNeed, red } from './fleet-writer.ts';

const dayMs = 24 * 3_600_000;
/**
 * A host counts as down until its checks have passed for this long. Groups without it keep such
 * hosts.
 */
const soakMs = 1;

/** A condition that is not met. */
export const backupIsIdle = 'http://backup.example/idle';

/** While a coordinator runs. */
export async function writeRules(fleet: FleetWriter): Promise<void> {
  const { operator } = fleet;
  const limit = { count: 1 };
  await operator.setGroup('early', { limit, soakMs });
  await operator.setGroup('late', {
    ...{ limit: { count: 3 }, soakMs, canary: 'early', canaryForMs: 2 * dayMs },
    ...{ gapMs: 600_000, decommissionAfterMs: 30 * dayMs },
  });
  await operator.setGroup('gated', { limit, conditions: [backupIsIdle] });
  const runsV3 = { ...noNeed, version: async () => 'v3' };
  await fleet.agent('early-1', 'idle', runsV3, { group: 'early', labels: { disk: 'ssd' } });
  const needsV3 = async () => ({ needed: 'yes', reason: 'v3 is installed', target: 'v3' }) as const;
  await fleet.agent('late-1', 'waiting', { needsReboot: needsV3 }, { group: 'late' });
  await fleet.agent('gated-1', 'waiting', {}, { group: 'gated' });
  await fleet.agent('misplaced', 'waiting', {}, { group: 'wbe' });
  await fleet.agent('unfit', 'idle', { ...noNeed, ...red }, { group: 'late' });
  await fleet.until('unfit', 'has a red check', ({ unfit }) => unfit !== undefined);

  const lost = await fleet.agent('lost', 'idle', noNeed, { group: 'late', ttl: 5 });
  lost.crash();
  await fleet.until('lost', 'is disconnected', ({ lostAt }) => lostAt !== undefined);
  const inhibited = async () => ({ isDone: false, why: 'an inhibitor lock' }) as const;
  await fleet.agent('inhibited', 'waiting', { reboot: inhibited });
  await fleet.until('inhibited', 'has no slot', ({ request }) => request?.gaveBack !== undefined);
  const before = await fleet.agent('unplanned', 'idle', noNeed);
  await before.stop();
  await fleet.agent('unplanned', 'idle', { ...noNeed, bootId: async () => 'boot-2' });
  await writeClone(fleet);
  await writeConfirmed(fleet);
  await fleet.agent('last', 'waiting', { isLast: async () => true }, { group: 'gated' });

  // Two hosts have failed with v2.
  await operator.setFleet({ breakAfter: 2 });
  for (const kind of ['version blocked', 'unknown group', 'quarantined']) {
    await until(`the history has "${kind}"`, async () =>
      (await operator.history({ limit: 1_000 })).some((row) => row.kind === kind),
    );
  }
}

/** Another machine has the id and the secret of a host that holds a slot. */
async function writeClone(fleet: FleetWriter): Promise<void> {
  const credential = 'hash of a copied secret';
  const on = (hardware: string) => ({ machine: async () => ({ hardware }) });
  const original = await fleet.agent(
    'cloned',
    'draining',
    { ...on('board 1'), drain: never },
    {
      credential,
    },
  );
  original.crash();
  const clone = await fleet.start('cloned', on('board 2'), { credential });
  await assert.rejects(clone.running);
}

/** An operator has confirmed that another machine is the host now. Its agent has not started again. */
async function writeConfirmed(fleet: FleetWriter): Promise<void> {
  const before = await fleet.agent('reinstalled', 'idle', noNeed, {
    credential: 'hash of the lost secret',
    ttl: 5,
  });
  before.crash();
  await fleet.until('reinstalled', 'is disconnected', ({ isAlive }) => !isAlive);
  const after = await fleet.start(
    'reinstalled',
    { ...noNeed, bootId: async () => 'boot-2' },
    { credential: 'hash of the new secret' },
  );
  await assert.rejects(after.running);
  await fleet.operator.confirm('reinstalled', 'it has a new disk');
}

export async function writeRulesOfOperators(fleet: FleetWriter): Promise<void> {
  const { operator } = fleet;
  const limit = { count: 1 };
  await operator.pause({ group: 'gated' }, 'the backup runs');
  await operator.resume({ group: 'gated' }, 'it has a condition');
  await operator.pause({ group: 'early' }, 'the fair is on', { forMs: 7 * dayMs });
  await operator.pause({ version: 'v4' }, 'it loses packets');
  await operator.pause({ version: 'v5' }, 'it is not tested', { forMs: 7 * dayMs });

  await operator.setGroup('closed', {
    limit,
    soakMs,
    blackouts: ['2020-01-01 00:00 .. 2999-01-01 00:00'],
  });
  await fleet.agent('closed-1', 'waiting', {}, { group: 'closed' });
  await fleet.agent('urgent', 'idle', noNeed, { group: 'closed' });
  await operator.now('urgent', 'a hole in the kernel', { ignoresWindows: true });

  await operator.setGroup('opened', {
    limit,
    soakMs,
    blackouts: ['2020-01-01 00:00 .. 2999-01-01 00:00'],
  });
  const needsV6 = async () => ({ needed: 'yes', reason: 'v6 is installed', target: 'v6' }) as const;
  await fleet.agent('opened-1', 'waiting', { needsReboot: needsV6 }, { group: 'opened' });
  await operator.openGroup('opened', 'a hole in the kernel', { forMs: dayMs });

  for (const id of ['closed-1', 'urgent', 'opened-1']) {
    await fleet.until(id, 'has proven to be up', ({ isUnproven }) => isUnproven !== true);
  }

  const holders = [{ id: 'imported-1', name: 'imported.example' }];
  await operator.importHolders({ group: 'imported', max: 1, holders, from: 'airlock' });
  await operator.setGroup('empty', { limit });
  await operator.removeGroup('empty', 'it has no hosts');
  const sold = await fleet.agent('sold', 'idle', noNeed);
  await sold.stop();
  await operator.decommission('sold', 'it was sold');
}
