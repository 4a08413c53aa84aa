/** What the webhook gets while one incident overlaps with another, or with its own repair. */
import assert from 'node:assert/strict';
import { runningKernel, runningKernels } from '../fake-kernel.ts';
import { messages, setUpWithOutsideStore } from '../init-and-join.ts';
import { addKernelFiles, bootOnce, packageWithKernel } from '../kernel-files.ts';
import { Repository } from '../repository.ts';
import { longMs, type Scenario, untilPatched } from '../scenario.ts';

const repository = new Repository();
const isResolved = ({ id }: { id: string }): boolean =>
  messages.some((one) => one.id === `${id}/resolved`);

export const repeatedOutage: Scenario = {
  name: 'repeated-outage',
  title: 'each outage of a host is reported and resolved while another host holds a package',
  guests: 3,
  async prepare(fleet) {
    await repository.start(fleet);
    await fleet.guest(1).run('apt-mark hold site');
  },
  setUp: (fleet) => setUpWithOutsideStore(fleet, '-- --install apt --poll 3s'),
  async play(fleet) {
    const inTwoWeeks = new Date(Date.now() + 14 * 86_400_000).toISOString().slice(0, 10);
    const window = `${inTwoWeeks} 02:00-06:00`;
    await fleet.order('groups', 'set', 'web', '--soak', '2s', '--window', window);
    await repository.offer(fleet, { name: 'site', version: '2' });
    const held = () => messages.find(({ text }) => text.includes('holding back site'));
    await fleet.until('the held package is reported', () => held() !== undefined);
    const isWaiting = async () => (await fleet.stateOf(fleet.guest(2))) === 'waiting';
    await fleet.until('web-2 waits for its window', isWaiting);

    for (const outage of [1, 2, 3]) {
      const from = messages.length;
      await fleet.guest(3).run('systemctl stop web');
      await fleet.until(`outage ${outage} is reported`, () => messages.length > from);
      assert.match(messages[from].text, /web-3/);
      await fleet.guest(3).run('systemctl start web');
      await fleet.until(`outage ${outage} is resolved`, () => isResolved(messages[from]));
      assert.equal(messages.length, from + 2);
    }
    assert.ok(!isResolved(held()));
  },
};

const [old, bad, fixed] = ['6.1.0-31-amd64', '6.1.0-32-amd64', '6.1.0-33-amd64'];
const check = `--check 'command:! grep -q ${bad} ${runningKernel}'`;

export const repairedKernel: Scenario = {
  name: 'repaired-kernel',
  title: 'booting the old kernel after a block raises no alert, and nothing advises a reboot',
  guests: 2,
  async prepare(fleet) {
    await repository.start(fleet);
    for (const guest of fleet.guests) await addKernelFiles(guest, old);
  },
  setUp: (fleet) => setUpWithOutsideStore(fleet, `-- --poll 3s --verify-within 20s ${check}`),
  async play(fleet) {
    const { guests } = fleet;
    const install = async (version: string, kernel: string): Promise<void> => {
      await repository.offer(fleet, packageWithKernel(version, kernel));
      await fleet.during(Promise.all(guests.map((one) => one.runAsService('unattended-upgrade'))));
    };
    await fleet.order('groups', 'set', 'web', '--canary-for', '15s', '--soak', '2s');
    messages.length = 0;
    await install('2', bad);
    const block = () => messages.find(({ kind }) => kind === 'version blocked');
    await fleet.until('the kernel is blocked', () => block() !== undefined);
    const canary = guests[(await runningKernels(guests)).indexOf(bad)];

    await bootOnce(canary, old);
    await fleet.until(
      'the canary has released its slot',
      async () => !(await fleet.holdsSlot(canary)),
    );
    await fleet.hold('nothing more is reported', 100_000);
    const alerts = () => messages.filter(({ kind }) => kind !== 'resolved');
    assert.deepEqual(
      alerts().map(({ kind }) => kind),
      ['failed', 'version blocked'],
    );
    const { incidents } = JSON.parse(await fleet.order('status', '--output', 'json'));
    assert.deepEqual(
      incidents.map(({ version }) => version),
      [bad],
    );
    assert.ok(incidents[0].problems.some(({ name }) => name === canary.name));
    for (const words of [['status'], ['status', canary.name], ['patched']]) {
      const { output } = await fleet.ask(...words);
      fleet.print(output);
      assert.doesNotMatch(output, /reboot now/);
    }
    assert.deepEqual(await runningKernels(guests), [old, old]);

    await install('3', fixed);
    const isFixed = async () => (await runningKernels(guests)).every((one) => one === fixed);
    await fleet.until('both hosts run the fixed kernel', isFixed, longMs);
    await untilPatched(fleet);
    await fleet.until('both alerts are resolved', () => alerts().every(isResolved));
    assert.equal(alerts().length, 2);
  },
};
