import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { addGrub, bootByGrub, emptyBlock, kernels } from '../../../test/support/fake-grub.ts';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { LinuxHost } from '../host/linux-host.ts';
import { commandSource, debianSource } from '../reboot-sources/builtin-reboot-sources.ts';
import { trialsEndedText } from './failed-kernel.ts';
import { changeEnvironment } from './grub-environment.ts';
import { switchTrialsOff, switchTrialsOn, whyNoTrials } from './grub-settings.ts';

const { old, next } = kernels;
const facts = { id: 'a', group: 'web', grant: '1', reason: '' };
const onLinux = { skip: process.platform !== 'linux' && 'the agent needs Linux' };

/** A host on the old kernel, with the new one installed. */
function debian(t: TestContext) {
  const root = new FakeRoot(t);
  addGrub(root);
  const system = { root: root.path, env: root.env, signal: t.signal };
  const host = new LinuxHost({ ...system, trialBoot: true, sources: [], rebootCommand: 'true' });
  const boot = () => bootByGrub(root);
  return { root, system, host, boot };
}

test(
  'a new kernel starts only once, and only for a reboot of the agent, until it is kept',
  onLinux,
  async (t) => {
    const { system, host, boot } = debian(t);
    await switchTrialsOn(system);
    assert.equal(await boot(), old);
    assert.match(
      JSON.stringify(await host.needsReboot(t.signal)),
      new RegExp(`"yes".*"target":"${next}"`),
    );
    await host.reboot(facts, t.signal);
    assert.deepEqual(
      [await boot(), await host.trialBoot?.isOnTrial(), await boot()],
      [next, true, old],
    );
    await host.reboot(facts, t.signal);
    await host.undrain(facts, t.signal);
    assert.equal(await boot(), old, 'a reboot that was called off');
    await host.reboot(facts, t.signal);
    await boot();
    await host.reboot(facts, t.signal);
    assert.equal(await boot(), old, 'a reboot during the trial');
    await host.reboot(facts, t.signal);
    await boot();
    await host.trialBoot?.keep();
    assert.deepEqual([await host.trialBoot?.isOnTrial(), await boot()], [false, next]);
  },
);

test(
  'a host that an operator has booted into an older kernel asks for no second trial',
  onLinux,
  async (t) => {
    const { root, system, host } = debian(t);
    root.write('proc/sys/kernel/osrelease', next);
    await switchTrialsOn(system);
    root.write('proc/sys/kernel/osrelease', old);
    assert.equal(await host.trialBoot?.untried(), undefined);
  },
);

test(
  'an older default of an operator outlasts a start of the agent and a reboot',
  onLinux,
  async (t) => {
    const { root, system, host, boot } = debian(t);
    root.write('proc/sys/kernel/osrelease', next);
    await switchTrialsOn(system);
    const entry = `gnulinux-advanced-U>gnulinux-${old}-advanced-U`;
    await changeEnvironment(`${root.path}/boot/grub/grubenv`, { saved_entry: entry });
    for (const _ of [next, old]) {
      await host.trialBoot?.keep();
      await host.reboot(facts, t.signal);
      assert.deepEqual([(await host.nextVersion(t.signal)).target, await boot()], [old, old]);
    }
    const quiet = new LinuxHost({ ...system, trialBoot: true, sources: [commandSource('exit 1')] });
    assert.match(JSON.stringify(await quiet.needsReboot(t.signal)), /boot loader defaults to/);
  },
);

test('a newer kernel of another flavor gets a trial if it heads the menu', onLinux, async (t) => {
  const { root, system, host, boot } = debian(t);
  const cloud = '6.1.0-59-cloud-amd64';
  rmSync(`${root.path}/boot/vmlinuz-${next}`);
  root.write(`boot/vmlinuz-${cloud}`);
  root.write('menu', root.read('menu').replaceAll(next, cloud));
  await switchTrialsOn(system);
  await host.reboot(facts, t.signal);
  const failed = () => host.trialBoot?.failedKernel();
  assert.deepEqual([await failed(), await boot(), await failed()], [undefined, cloud, undefined]);
  assert.deepEqual([await boot(), await failed()], [old, cloud]);
});

const stopped = { versions: [next], packages: [] };

test('a host stays on the working kernel while the new one is blocked', onLinux, async (t) => {
  const { root, system, boot } = debian(t);
  const options = { trialBoot: true, sources: [debianSource], rebootCommand: 'true' };
  const host = new LinuxHost({ ...system, ...options });
  const need = async () => JSON.stringify(await host.needsReboot(t.signal));
  await switchTrialsOn(system);
  host.holdBack(stopped);
  const outdated = new RegExp(
    `"no","outdated":"kernel ${next} is .*blocked.*"skipped":\\["${next}"]`,
  );
  assert.match(await need(), outdated);
  root.write('run/reboot-required');
  assert.match(await need(), new RegExp(`"yes".*"target":"${old}"`), 'a file without a list');
  root.write('run/reboot-required.pkgs', `linux-image-${next}\nlinux-base\n`);
  assert.match(await need(), outdated);
  root.write('run/reboot-required.pkgs', `linux-image-${next}\ndbus\n`);
  assert.match(await need(), new RegExp(`"yes".*"target":"${old}"`));
  await host.reboot(facts, t.signal);
  assert.equal(await boot(), old);
  host.holdBack({ versions: [], packages: [] });
  assert.match(await need(), new RegExp(`"yes".*"target":"${next}"`), 'after the stop');
});

test('a block cancels a prepared trial boot', onLinux, async (t) => {
  const { system, host, boot } = debian(t);
  await switchTrialsOn(system);
  await host.reboot(facts, t.signal);
  host.holdBack(stopped);
  await host.reboot(facts, t.signal);
  assert.equal(await boot(), old);
});

test('a kernel newer than the blocked one gets a trial boot', onLinux, async (t) => {
  const { system, host, boot } = debian(t);
  await switchTrialsOn(system);
  host.holdBack({ versions: ['6.1.0-58.1-amd64'], packages: [] });
  await host.reboot(facts, t.signal);
  assert.deepEqual([await boot(), await host.trialBoot?.isOnTrial()], [next, true]);
});

test('a host whose running kernel was removed gets no slot', onLinux, async (t) => {
  const { root, system, host } = debian(t);
  await switchTrialsOn(system);
  assert.equal(await host.obstacle(t.signal), undefined);
  rmSync(`${root.path}/boot/vmlinuz-${old}`);
  assert.equal((await host.obstacle(t.signal))?.cause, 'no-fallback');
});

test('a host on trial does not reboot if the kernel before was removed', onLinux, async (t) => {
  const { root, system, host, boot } = debian(t);
  await switchTrialsOn(system);
  await host.reboot(facts, t.signal);
  await boot();
  rmSync(`${root.path}/boot/vmlinuz-${old}`);
  const result = await host.reboot(facts, t.signal);
  assert.match(result.isDone ? '' : result.why, /cannot fall back/);
});

test(
  'switching off restores each file, and so does a failure while switching on',
  onLinux,
  async (t) => {
    const { root, system } = debian(t);
    const state = () => [
      readdirSync(`${root.path}/boot/grub`).map((name) => [name, root.read(`boot/grub/${name}`)]),
      existsSync(`${root.path}/etc/default/grub.d/zz-lockstep.cfg`),
    ];
    const before = state();
    assert.deepEqual([await switchTrialsOn(system), await switchTrialsOn(system)], [true, false]);
    assert.deepEqual([await switchTrialsOff(system), await switchTrialsOff(system)], [true, false]);
    assert.deepEqual(state(), before);
    root.program('grub-script-check', 'echo syntax error; exit 1');
    await assert.rejects(switchTrialsOn(system), /syntax error/);
    assert.deepEqual(state(), before);
  },
);

for (const cause of ['has failed', 'has failed unnoticed', 'is stopped']) {
  test(`after the end of trials, GRUB avoids a kernel that ${cause}`, onLinux, async (t) => {
    const { root, system, host, boot } = debian(t);
    await switchTrialsOn(system);
    if (cause === 'is stopped') {
      host.holdBack(stopped);
      await host.needsReboot(t.signal);
    } else {
      await host.reboot(facts, t.signal);
      assert.deepEqual([await boot(), await boot()], [next, old]);
      if (cause === 'has failed') await host.undrain(facts, t.signal);
    }
    for (const _ of ['once', 'and after more trials']) {
      await switchTrialsOn(system);
      await switchTrialsOff(system);
      assert.equal(await boot(), old);
      assert.match(
        await trialsEndedText(root.path),
        new RegExp(`${next} failed .* will boot ${old}`),
      );
    }
    root.write('boot/vmlinuz-6.1.0-100-amd64');
    assert.match(String(execFileSync('grub-mkconfig', { env: root.env })), /^set default="0"/);
  });
}

const refusals: Record<string, [(root: FakeRoot) => void, RegExp]> = {
  LVM: [(root) => root.program('grub-probe', 'echo lvm'), /cannot write .* on lvm/],
  Btrfs: [(root) => root.program('grub-probe', 'case $1 in *=fs) echo btrfs ;; esac'), /on btrfs/],
  'another loader': [(root) => root.write('proc/cmdline', 'ro'), /does not boot through GRUB/],
  'an Ubuntu cloud image that needed its initrd': [
    (root) => root.write('boot/grub/grub.cfg', 'set default="0"\nset partuuid=26f22d2b\n'),
    /needed its initrd.*40-force-partuuid/,
  ],
  'a chosen kernel': [
    (root) => root.write('boot/grub/grub.cfg', 'set default="1>1"'),
    /GRUB_DEFAULT selects/,
  ],
};

test('trials work on an Ubuntu cloud image that boots without its initrd', onLinux, async (t) => {
  const { root, system } = debian(t);
  root.write('boot/grub/grub.cfg', 'set default="0"\nset partuuid=26f22d2b\n');
  root.write('proc/cmdline', 'BOOT_IMAGE=/boot/vmlinuz root=PARTUUID=26f22d2b ro panic=-1\n');
  assert.equal(await whyNoTrials(system), undefined);
});

for (const [what, [change, reason]] of Object.entries(refusals)) {
  test(`trials are refused with ${what}`, onLinux, async (t) => {
    const { root, system } = debian(t);
    change(root);
    assert.match((await whyNoTrials(system)) ?? '', reason);
    await assert.rejects(switchTrialsOn(system), reason);
    assert.equal(root.read('boot/grub/grubenv'), emptyBlock);
  });
}

test(
  "earlier settings get dracut's options without ending a trial, and a host's own win",
  onLinux,
  async (t) => {
    const { root, system, host, boot } = debian(t);
    await switchTrialsOn(system);
    await host.reboot(facts, t.signal);
    assert.equal(await boot(), next);
    root.write('etc/default/grub.d/own.cfg', 'GRUB_CMDLINE_LINUX=" rd.shell"');
    root.write('etc/default/grub.d/zz-lockstep.cfg', 'GRUB_DEFAULT=saved');
    assert.equal(await switchTrialsOn(system), false);
    assert.match(
      root.read('boot/grub/grub.cfg'),
      /amd64 rd\.shell panic=10 rd\.emergency=reboot$/m,
    );
    assert.equal(await boot(), old);
  },
);
