/** A full `/boot` and a broken package on a nearly full one, which look the same to the agent. */
import assert from 'node:assert/strict';
import {
  addFakeKernel,
  fakeKernelOptions,
  installedKernel,
  runningKernels,
} from '../fake-kernel.ts';
import type { Fleet } from '../fleet.ts';
import type { Guest } from '../guest.ts';
import { messages, setUpWithOutsideStore } from '../init-and-join.ts';
import { Repository } from '../repository.ts';
import { assertNoFailedRequest, longMs, type Scenario, untilPatched } from '../scenario.ts';

const repository = new Repository();
const kernel = {
  name: 'linux-image-amd64',
  version: '2',
  postinst: `head -c 8M /dev/zero >/boot/initrd.img-k2; echo k2 >${installedKernel}`,
};

/** Gives each guest a 32 MB `/boot`, of which old kernels take this much. */
function withOldKernels(megabytes: number): Pick<Scenario, 'prepare' | 'setUp'> {
  return {
    async prepare(fleet) {
      await repository.start(fleet);
      await repository.offer(fleet, { name: kernel.name, version: '1' });
      for (const guest of fleet.guests) {
        await addFakeKernel(guest);
        await guest.run(`apt-get -qq install ${kernel.name}
          mount -t tmpfs -o size=32m boot /boot; fallocate -l ${megabytes}m /boot/old-kernels`);
      }
    },
    async setUp(fleet) {
      await setUpWithOutsideStore(fleet, `-- ${fakeKernelOptions} --install apt`);
      await fleet.order('groups', 'set', 'web', '--canary-for', '15s', '--soak', '2s');
    },
  };
}

async function withUnfinishedPackages({ guests }: Fleet): Promise<Guest[]> {
  const audits = await Promise.all(guests.map((guest) => guest.run('dpkg --audit || true')));
  return guests.filter((_, at) => audits[at] !== '');
}

/** Waits for the block. Returns the two hosts that caused it, and the words that lift it. */
async function untilBlocked(fleet: Fleet, failedPackage: string) {
  const alert = () => messages.find(({ kind }) => kind === 'version blocked');
  await fleet.until('the update is blocked', () => alert() !== undefined, longMs);
  await fleet.hold('no other host has tried', 45_000);
  const failed = await withUnfinishedPackages(fleet);
  assert.equal(failed.length, 2);
  const { output } = await fleet.ask('status');
  fleet.print(output);
  const remedy = /free up space on .*, then run: lockstep reboot (resume --os-version \S+)/;
  for (const text of [output, alert().text]) {
    assert.match(text, remedy);
    assert.ok(text.includes(`; ${failedPackage} failed to install`), text);
  }
  return { failed, resume: remedy.exec(output)[1].replaceAll("'", '').split(' ') };
}

async function assertKernelEverywhere(fleet: Fleet): Promise<void> {
  const isPatched = async () => (await fleet.ask('patched')).code === 0;
  const hasKernel = async () => (await runningKernels(fleet.guests)).every((one) => one === 'k2');
  await fleet.until('every host runs the kernel', hasKernel, longMs);
  await fleet.until('all hosts are patched', isPatched);
  assert.deepEqual(await withUnfinishedPackages(fleet), []);
  assertNoFailedRequest(fleet);
}

export const fullBootEverywhere: Scenario = {
  name: 'full-boot-everywhere',
  title: 'a kernel that fills /boot twice is blocked, and rolls out after a cleanup and a resume',
  guests: 3,
  ...withOldKernels(31),
  async play(fleet) {
    await untilPatched(fleet);
    await repository.offer(fleet, kernel);
    const { failed, resume } = await untilBlocked(fleet, `${kernel.name}=2`);

    const [, late] = failed;
    for (const guest of fleet.guests) if (guest !== late) await guest.run('rm /boot/old-kernels');
    await fleet.hold('the hosts with space wait for the resume', 15_000);
    await fleet.order(...resume);
    await fleet.hold('one host still has no space', 15_000);
    await late.run('rm /boot/old-kernels');
    await assertKernelEverywhere(fleet);
  },
};

export const differingBatches: Scenario = {
  name: 'differing-batches',
  title: 'a broken package stops at two tight hosts, although each has other updates too',
  guests: 4,
  ...withOldKernels(17),
  async play(fleet) {
    const apps = (version: string) =>
      fleet.guests.map(({ name }) => ({ name: `app-${name}`, version }));
    await repository.offer(fleet, ...apps('1'));
    for (const guest of fleet.guests) await guest.run(`apt-get -qq install app-${guest.name}`);
    await repository.offer(fleet, ...apps('2'), { name: 'site', version: '2', postinst: 'exit 1' });
    await untilBlocked(fleet, 'site=2');
    assertNoFailedRequest(fleet);
  },
};

export const tightBoot: Scenario = {
  name: 'tight-boot',
  title: 'a broken package stops at two hosts, although its kernel leaves /boot nearly full',
  guests: 4,
  ...withOldKernels(8),
  async play(fleet) {
    await untilPatched(fleet);
    const depends = `${kernel.name} (>= 2)`;
    await repository.offer(fleet, kernel, {
      name: 'site',
      version: '2',
      depends,
      postinst: 'exit 1',
    });
    const { failed, resume } = await untilBlocked(fleet, 'site=2');

    await repository.offer(fleet, { name: 'site', version: '3' });
    for (const guest of failed) await guest.run('rm /boot/old-kernels; apt-get -qq install site');
    await fleet.order(...resume);
    await assertKernelEverywhere(fleet);
  },
};
