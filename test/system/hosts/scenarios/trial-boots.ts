/** New kernels that boot on trial. */
import assert from 'node:assert/strict';
import type { Guest } from '../guest.ts';
import { Repository } from '../repository.ts';
import {
  assertNoFailedRequest,
  installUpdate,
  longMs,
  reactionMs,
  type Scenario,
  timesShown,
  untilFallenBack,
  untilNamed,
  upgradeAgents,
} from '../scenario.ts';
import { pressReset } from '../vm/virtual-machine.ts';

const repository = new Repository();
const serves = '--group web --serves http://127.0.0.1:8080/health --poll 10s';
const hanging = 'this kernel hangs';

export const badKernels: Scenario = {
  name: 'bad-kernels',
  title: 'a kernel that panics and one that hangs stop at the first host, and a good one follows',
  guests: 2,
  agentOptions: `${serves} --install apt --trial-boot`,
  prepare: (fleet) => repository.start(fleet),
  async play(fleet) {
    // Without its modules, the kernel finds no disk.
    const panicking = await repository.offerBadKernel(
      fleet,
      1,
      'busybox cpio -o -H newc </dev/null',
    );
    await untilFallenBack(fleet, panicking);
    assert.equal(timesShown(fleet, 'Kernel panic - not syncing'), 1);

    const init = `#!/busybox sh\\n/busybox mount -t devtmpfs dev /dev\\necho ${hanging} >/dev/ttyS0\\n/busybox sleep 1d`;
    const hangs = await repository.offerBadKernel(
      fleet,
      2,
      `cd $(mktemp -d); mkdir dev; cp /bin/busybox .; printf '${init}' >init; chmod +x init; ls | busybox cpio -o -H newc`,
    );
    await fleet.until('a host hangs', () => timesShown(fleet, hanging) > 0, longMs);
    for (const guest of fleet.guests.filter((one) => one.timesShown(hanging) > 0))
      pressReset(guest);
    await untilFallenBack(fleet, hangs);

    await repository.offerNewKernel(fleet);
    const allRunIt = () =>
      fleet.guests.every(({ boots }) => boots.at(-1)?.version === fleet.versions.new);
    await fleet.until('all hosts run the good kernel', allRunIt, 2 * longMs);
    await fleet.until(
      '"patched" exits with 0',
      async () => (await fleet.ask('patched')).code === 0,
    );
    for (const guest of fleet.guests)
      assert.match(
        await guest.run('cat /boot/grub/grubenv'),
        new RegExp(`saved_entry=.*${fleet.versions.new}`),
      );
    assert.deepEqual(
      [timesShown(fleet, 'Kernel panic - not syncing'), timesShown(fleet, hanging)],
      [1, 1],
    );
    assertNoFailedRequest(fleet);
  },
};

const { DRACUT_INITRAMFS: dracutImage } = process.env;

export const dracutWithoutDisk: Scenario = {
  name: 'dracut-without-disk',
  title: 'an upgraded host falls back when dracut finds no root disk',
  guests: 1,
  onlyByName: true,
  whyUnavailable: () => (dracutImage ? undefined : 'set DRACUT_INITRAMFS; see the README'),
  beginsWith: 'the latest release',
  agentOptions: `${serves} --install apt --trial-boot`,
  prepare: (fleet) => repository.start(fleet),
  async play(fleet) {
    const hasOptions = async () =>
      (await fleet.guest(1).run('cat /boot/grub/grub.cfg')).includes('rd.emergency=reboot');
    assert.equal(await hasOptions(), false);
    await upgradeAgents(fleet);
    await fleet.until('the menu has the new options', hasOptions);
    fleet.liftRules();
    const download = `busybox wget -q -O - ${repository.share(dracutImage)}`;
    await untilFallenBack(fleet, await repository.offerBadKernel(fleet, 1, download));
    assert.ok(timesShown(fleet, 'dracut') > 0);
    assert.equal(timesShown(fleet, 'Kernel panic'), 0);
  },
};

export const failingService: Scenario = {
  name: 'failing-service',
  title: 'a host leaves a kernel under which its service fails, and the other never boots it',
  guests: 2,
  agentOptions: `${serves} --trial-boot --verify-within 1m`,
  async play(fleet) {
    const unit = `[Service]\nExecStartPre=/bin/grep -q ${fleet.versions.old} /proc/version\n`;
    for (const guest of fleet.guests) {
      await guest.run('mkdir /etc/systemd/system/web.service.d');
      await guest.write('/etc/systemd/system/web.service.d/kernel.conf', unit);
    }
    await Promise.all(fleet.guests.map((guest) => installUpdate(fleet, guest)));
    await untilFallenBack(fleet, fleet.versions.new);
    const boots = fleet.guests.map((guest) => guest.boots.map(({ version }) => version));
    const { old, new: bad } = fleet.versions;
    assert.deepEqual(
      boots.sort((a, b) => a.length - b.length),
      [[old], [old, bad, old]],
    );
    fleet.print(await fleet.order('history'));
    assertNoFailedRequest(fleet);
  },
};

/** Halts the machine immediately, without writing to its disk. */
const powerCut = 'echo b >/proc/sysrq-trigger';
/** The programs between which the agent changes the files of GRUB. */
const steps = ['grub-mkconfig', 'grub-script-check', 'sync'];

/** Cuts the power before the next run of each program. */
async function cutAtEachStep(guest: Guest): Promise<void> {
  for (const step of steps) {
    const wrapper = `#!/bin/sh\nrm $0; /bin/sync /usr/local/sbin; ${powerCut}; sleep 60\n`;
    await guest.write(`/usr/local/sbin/${step}`, wrapper, '755');
  }
}

async function setOptions(guest: Guest, options: string): Promise<void> {
  await guest.run(`sed -i '/^LOCKSTEP_REBOOT_OPTIONS=/d' /etc/lockstep/reboot-agent.env
    echo 'LOCKSTEP_REBOOT_OPTIONS=${options}' >>/etc/lockstep/reboot-agent.env
    /bin/sync; systemctl restart --no-block lockstep-reboot-agent`);
}

export const powerCuts: Scenario = {
  name: 'power-cuts',
  title: 'a host boots after a power cut at each step, and GRUB gets its settings back',
  guests: 1,
  prepare: (fleet) => repository.start(fleet),
  async play(fleet) {
    const guest = fleet.guest(1);
    const files =
      'cat /boot/grub/grub.cfg; grub-editenv /boot/grub/grubenv list; ls /boot/grub /etc/default/grub.d';
    const holds = (test: string) => async () =>
      await guest.run(test, reactionMs).then(
        () => true,
        () => false,
      );
    const untilBoot = async (number: number, test: string) => {
      await fleet.until(`boot ${number} has begun`, () => guest.boots.length >= number, longMs);
      await fleet.until(test, holds(test), longMs);
    };
    const before = await fleet.during(guest.run(`update-grub 2>/dev/null; ${files}`));

    await cutAtEachStep(guest);
    await setOptions(guest, `${serves} --trial-boot`);
    await untilBoot(4, 'journalctl -b -u lockstep-reboot-agent | grep -q "started on"');
    await guest.run('grep -q \'default=".{saved_entry}"\' /boot/grub/grub.cfg');

    await cutAtEachStep(guest);
    await setOptions(guest, serves);
    await untilBoot(7, 'journalctl -b -u lockstep-reboot-agent | grep -q "started on"');
    assert.equal(await guest.run(files), before);

    const cut = '/usr/local/bin/cut-power';
    await guest.write(cut, `#!/bin/sh\n${powerCut}\n`, '755');
    await setOptions(guest, `${serves} --trial-boot --install apt --reboot-command ${cut}`);
    await untilBoot(7, 'journalctl -b -u lockstep-reboot-agent | grep -q "trial boots enabled"');
    const once = `[ -e /var/cut ] || { touch /var/cut; sync; ${cut}; }`;
    await repository.offer(fleet, { name: 'site', version: '2', postinst: once });
    await untilBoot(8, 'dpkg-query --list site | grep -q "^ii  *site  *2"');
    await untilNamed(fleet, ['history'], 'done');

    // The power also fails in place of the reboot command, and again during the trial.
    await fleet.order('pause', '--all');
    await installUpdate(fleet, guest);
    await guest.run('sync');
    await fleet.order('resume', '--all');
    await untilBoot(9, 'true');
    pressReset(guest);
    await untilBoot(10, 'true');
    assert.deepEqual(
      guest.boots.slice(7).map(({ version }) => version),
      [fleet.versions.old, fleet.versions.new, fleet.versions.old],
    );

    await fleet.during(guest.run('dpkg --remove lockstep'));
    const restored = await guest.run(files);
    // What remains keeps GRUB away from the kernel that has failed its trial.
    const remains = ['lockstep_bad', 'zz-before-lockstep.cfg'];
    assert.deepEqual(restored.match(/[\w-]*lockstep[\w.]*/g), remains);
    assert.doesNotMatch(restored, /panic=|^saved_entry=/m);
    assert.match(restored, new RegExp(`set default=".*${fleet.versions.old}`));
    assert.equal(await fleet.during(guest.run(`update-grub 2>/dev/null; ${files}`)), restored);
  },
};
