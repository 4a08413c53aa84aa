/**
 * Writes what 1.1 added to a fleet: a group reboot request, an unconfirmed limit, recheck results
 * and alerts.
 */
import { until } from '../../support/processes/processes.ts';
import { type FleetWriter, noNeed, red } from './fleet-writer.ts';
import { rolloutHosts } from './stored-values.ts';

const soakMs = 1;

/** While a coordinator runs. */
export async function writeAlerts(fleet: FleetWriter): Promise<void> {
  const { operator } = fleet;
  const group = 'stuck';
  await operator.setGroup(group, { limit: { count: 1 }, soakMs });
  await fleet.agent('stuck-1', 'idle', { ...noNeed, ...red }, { group });
  await fleet.until('stuck-1', 'has a red check', ({ unfit }) => unfit !== undefined);
  const needsV7 = async () => ({ needed: 'yes', reason: 'v7 is installed', target: 'v7' }) as const;
  await fleet.agent('stuck-2', 'waiting', { needsReboot: needsV7 }, { group });
  const cannotTell = async () => ({ needed: 'unknown', why: 'the mirror is down' }) as const;
  await fleet.agent('unsure', 'idle', { needsReboot: cannotTell }, { group });
  for (const kind of ['cannot tell', 'stands still']) {
    const isWritten = async (): Promise<boolean> =>
      (await operator.history({ limit: 1_000 })).some(
        (row) => row.kind === kind && row.group === group,
      );
    await until(`the history has "${kind}"`, isWritten, { withinMs: 120_000 });
  }
}

/**
 * Requests a reboot of a whole group while a coordinator runs. The first host is done, the second
 * is draining, and the others are waiting. Returns a function that ends the drain and crashes the
 * agent, so that the next coordinator's recheck result stays.
 */
export async function beginRollout(fleet: FleetWriter): Promise<() => Promise<void>> {
  const { operator } = fleet;
  const [first, second, ...others] = rolloutHosts;
  const options = { group: 'rollout' };
  await operator.setGroup('rollout', { limit: { count: 20 }, soakMs }, { holdBackMs: 1 });
  let endDrain = (): void => {};
  const drained = new Promise<{ isDone: true }>((resolve) => {
    endDrain = () => resolve({ isDone: true });
  });
  const before = await fleet.agent(first, 'idle', noNeed, options);
  const draining = await fleet.agent(second, 'idle', { ...noNeed, drain: () => drained }, options);
  for (const id of others) await fleet.agent(id, 'idle', noNeed, options);
  for (const id of others) await operator.pause({ host: id }, 'it goes later');
  await operator.pause({ host: second }, 'it goes later');

  await operator.nowInGroup('rollout', 'new firmware');
  await fleet.until(first, 'is down', ({ state, isAlive }) => state === 'rebooting' && !isAlive);
  before.crash();
  await fleet.agent(first, 'done', { ...noNeed, bootId: async () => 'boot-2' }, options);
  await operator.resume({ host: second });
  await fleet.inState(second, 'draining');
  for (const id of others) await operator.resume({ host: id });
  for (const id of others) await fleet.inState(id, 'waiting');

  return async () => {
    endDrain();
    await fleet.until(second, 'asks for a verdict', ({ grant }) => grant?.drained !== undefined);
    draining.crash();
  };
}
