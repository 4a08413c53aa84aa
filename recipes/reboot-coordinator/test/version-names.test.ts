import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startFleet } from './support/fleet.ts';

const minuteMs = 60_000;

/** A canary whose agent names either images (`v2`) or their kernels (`kernel-v2`). */
async function startCanary(t) {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, canary: 'web', canaryForMs: 10 * minuteMs });
  const machine = fleet.add('web-1', { group: 'web' });
  const naming = { prefix: 'kernel-' };
  const [factsOf, needOf] = [machine.machine.bind(machine), machine.needsReboot.bind(machine)];
  Object.assign(machine, {
    version: async () => naming.prefix + machine.running,
    machine: async () => ({
      ...(await factsOf()),
      versionAliases: [machine.running, `kernel-${machine.running}`],
    }),
    async needsReboot() {
      const need = await needOf();
      return need.needed === 'yes' ? { ...need, target: naming.prefix + need.target } : need;
    },
  });
  const restartWith = async (prefix) => {
    machine.stopAgent();
    await fleet.pass(5_000);
    naming.prefix = prefix;
    machine.startAgent();
    await fleet.pass(minuteMs);
  };
  const renameAtBoot = (prefix) => {
    machine.habits.comesUp = () => Object.assign(naming, { prefix });
  };
  const blocked = async () =>
    (await fleet.history())
      .filter(({ kind }) => kind === 'version blocked')
      .map((one) => one.version);
  await fleet.pass(minuteMs);
  return { fleet, machine, restartWith, renameAtBoot, blocked };
}

test('renaming a version back and forth neither blocks it nor ends its canary period', async (t) => {
  const { fleet, machine, restartWith, blocked } = await startCanary(t);
  machine.habits.installed = 'v2';
  await fleet.inState('web-1', 'done');
  for (const prefix of ['', 'custom-', '', 'kernel-', '']) {
    await restartWith(prefix);
    const { version, canaryPeriod, earlier } = await fleet.host('web-1');
    assert.deepEqual([version, canaryPeriod?.version], [`${prefix}v2`, `${prefix}v2`]);
    assert.equal(earlier.length, 1);
  }
  assert.deepEqual(await blocked(), []);
});

test('a host that comes back from an update with new names has reached its target', async (t) => {
  const { fleet, machine, renameAtBoot, blocked } = await startCanary(t);
  renameAtBoot('');
  machine.habits.installed = 'v2';
  await fleet.pass(5 * minuteMs);
  const { state, version } = await fleet.host('web-1');
  assert.deepEqual([state, version, await blocked()], ['done', 'v2', []]);
});

test('a requested reboot that changes only the names is not an update', async (t) => {
  const { fleet, renameAtBoot } = await startCanary(t);
  renameAtBoot('');
  await fleet.run(fleet.operator.now('web-1', 'a test'));
  await fleet.pass(5 * minuteMs);
  const { state, version, canaryPeriod, earlier } = await fleet.host('web-1');
  assert.deepEqual([state, version, canaryPeriod, earlier], ['done', 'v1', undefined, undefined]);
});

test('new names do not hide a fallback', async (t) => {
  const { fleet, machine, renameAtBoot, blocked } = await startCanary(t);
  renameAtBoot('');
  Object.assign(machine.habits, { installed: 'v2', boots: () => 'v1' });
  await fleet.pass(2 * minuteMs);
  assert.equal((await blocked())[0], 'kernel-v2');
});
