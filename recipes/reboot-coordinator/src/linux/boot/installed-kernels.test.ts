import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import type { LinuxHostOptions } from '../host/host-options.ts';
import { LinuxHost } from '../host/linux-host.ts';

const signal = new AbortController().signal;
const [old, middle, newest] = ['6.1.0-9-amd64', '6.1.0-10-amd64', '6.1.0-11-amd64'] as const;

function machine(t: TestContext, running: string, installed: readonly string[]) {
  const root = new FakeRoot(t);
  root.write('proc/sys/kernel/osrelease', `${running}\n`);
  for (const kernel of installed) root.write(`boot/vmlinuz-${kernel}`);
  const host = (options: LinuxHostOptions = {}) =>
    new LinuxHost({ root: root.path, env: root.env, ...options });
  return { root, host, next: async () => (await host().nextVersion(signal)).target };
}

/** Returns a configuration in the form that `update-grub` writes. */
function grubConfig(chosen: string, end = ''): string {
  const entry = (title: string, id: string, kernel: string) => `
menuentry '${title}' --class debian --class os $menuentry_id_option '${id}' {
  if [ x$grub_platform = xxen ]; then insmod xzio; fi
  echo 'Loading Linux ${kernel} ...'
  linux /boot/vmlinuz-${kernel} root=UUID=7 ro
}`;
  const advanced = [newest, middle, old].flatMap((kernel) => [
    entry(`Debian, with Linux ${kernel}`, `gnulinux-${kernel}-advanced-7`, kernel),
    entry(`Debian, with Linux ${kernel} (recovery mode)`, `gnulinux-${kernel}-recovery-7`, kernel),
  ]);
  return `
if [ "\${next_entry}" ] ; then
   set default="\${next_entry}"
   set next_entry=
else
   set default="${chosen}"
fi
function savedefault {
  if [ -z "\${boot_once}" ]; then
    saved_entry="\${chosen}"
  fi
}
${entry('Debian', 'gnulinux-simple-7', newest)}
submenu 'Advanced options for Debian' $menuentry_id_option 'gnulinux-advanced-7' {${advanced.join('')}
}
${end}`;
}

test('without a known boot loader, the next kernel is the newest of the running flavor', async (t) => {
  const kernels = ['6.6.51+rpt-rpi-2712', '6.6.9+rpt-rpi-2712', '6.6.62+rpt-rpi-v8'];
  const copies = ['6.7.0+rpt-rpi-2712.dpkg-new', '0-rescue-5a3f'];
  const { host, next } = machine(t, '6.6.9+rpt-rpi-2712', [...kernels, ...copies]);
  assert.equal(await next(), '6.6.51+rpt-rpi-2712');
  assert.equal((await host().abilities()).knowsTarget, true);
});

const saved = ['$', '{saved_entry}'].join('');
for (const [chosen, environment, expected, end] of [
  ['0', '', newest],
  ['1>2', '', middle],
  ['1>4', '', old],
  [`Advanced options for Debian>Debian, with Linux ${old}`, '', old],
  [`gnulinux-advanced-7>gnulinux-${middle}-advanced-7`, '', middle],
  [`Debian, with Linux ${old}`, '', newest],
  ['9', '', newest],
  [saved, '', newest],
  [saved, 'saved_entry=1>4', old],
  ['0', 'saved_entry=1>4', newest],
  ['1>4', 'next_entry=1>2', middle],
  ['1>4', 'next_entry=', old],
  ['0', '', old, 'set default="1>4"'],
  ['0', '', newest, 'if [ "$boot_counter" = 0 ]; then\n set default="1>4"\nfi'],
] as const) {
  test(`GRUB with the default ${JSON.stringify([chosen, environment, end ?? ''])} starts ${expected}`, async (t) => {
    const { root, next } = machine(t, old, [old, middle, newest]);
    root.write('boot/grub/grub.cfg', `#${'-'.repeat(70_000)}\n${grubConfig(chosen, end)}`);
    root.write('boot/grub/grubenv', `# GRUB Environment Block\n${environment}\n####`);
    assert.equal(await next(), expected);
  });
}

test('the files of GRUB do not count if another loader has started the kernel', async (t) => {
  const { root, next } = machine(t, old, [old, newest]);
  root.write('boot/grub/grub.cfg', grubConfig('1>4'));
  root.write('proc/cmdline', `BOOT_IMAGE=/boot/vmlinuz-${old} ro`);
  assert.equal(await next(), old);
  root.write('proc/cmdline', 'initrd=\\initrd.img ro');
  assert.equal(await next(), newest);
});

test('on RHEL, the saved entry selects a boot entry by its id, its title or its place', async (t) => {
  const kernels = ['5.14.0-427.el9.x86_64', '5.14.0-427.13.1.el9_4.x86_64', '0-rescue-5a3f'];
  const [first = '', update = ''] = kernels;
  const { root, next } = machine(t, first, kernels);
  for (const kernel of kernels) {
    root.write(
      `boot/loader/entries/5a3f-${kernel}.conf`,
      `title Alma (${kernel})\nlinux /vmlinuz-${kernel}\n`,
    );
  }
  root.write('boot/grub2/grub.cfg', `set default="${saved}"\ninsmod blscfg\nblscfg\n`);
  for (const [entry, expected] of [
    ['', update],
    [`5a3f-${first}`, first],
    [`Alma (${first})`, first],
    ['1', first],
    ['5a3f-removed', update],
  ]) {
    root.write('boot/grub2/grubenv', `saved_entry=${entry}\n`);
    assert.equal(await next(), expected, entry);
  }
});

test('a target command overrides the kernel, and a version command alone has no target', async (t) => {
  const { host } = machine(t, old, [old, newest]);
  assert.equal(
    (await host({ targetCommand: 'echo image-2' }).nextVersion(signal)).target,
    'image-2',
  );
  const ofImage = host({ versionCommand: 'echo image-1' });
  assert.deepEqual(await ofImage.nextVersion(signal), {});
  assert.equal((await ofImage.abilities()).knowsTarget, false);
});

test('a container and a host without a kernel of its flavor have no target, and are not outdated', async (t) => {
  const container = machine(t, old, [old, newest]);
  container.root.write('run/systemd/container', 'lxc');
  for (const { host } of [container, machine(t, '6.0.1-x86_64-linode', [newest])]) {
    assert.deepEqual(await host().nextVersion(signal), {});
    assert.deepEqual(await host().needsReboot(signal), { needed: 'no' });
  }
});

test('a host on an older kernel says why no reboot brings the newest', async (t) => {
  const { root, host } = machine(t, old, [old, newest]);
  const outdated = async () => Object(await host().needsReboot(signal)).outdated;
  assert.match(
    await outdated(),
    /running kernel 6.1.0-9-amd64 although 6.1.0-11.* no source reports/,
  );
  root.write('boot/grub/grub.cfg', grubConfig('1>4'));
  assert.match(await outdated(), /its boot loader defaults to 6.1.0-9-amd64/);
  root.write('run/reboot-required');
  assert.deepEqual(await host().needsReboot(signal), {
    needed: 'yes',
    reason: '/run/reboot-required',
    target: old,
  });
  assert.deepEqual(await machine(t, newest, [old, newest]).host().needsReboot(signal), {
    needed: 'no',
  });
});

test('a host that was booted into its old kernel skips the blocked one, and advises no reboot', async (t) => {
  const { root, host } = machine(t, old, [old, middle, newest]);
  const needWith = (...versions: string[]) => {
    const one = host();
    one.holdBack({ versions, packages: [] });
    return one.needsReboot(signal);
  };
  const outdated = `kernel ${newest} is installed but blocked or paused, so the host is waiting for a newer one`;
  const skipping = { needed: 'no', outdated, skipped: [newest] };
  assert.deepEqual(await needWith(newest), skipping);
  assert.match((await needWith(middle)).outdated, /lockstep reboot now/);
  root.write('boot/grub/grub.cfg', grubConfig('1>4'));
  assert.deepEqual(await needWith(newest), skipping);
  root.write('boot/grub/grub.cfg', grubConfig('1>2'));
  assert.equal((await needWith(newest)).skipped, undefined, 'a third kernel would boot');
});

test('a relative of RHEL without needs-restarting cannot tell whether it needs a reboot', async (t) => {
  const { root, host } = machine(t, old, []);
  root.write('etc/os-release', 'ID="almalinux"\nID_LIKE="rhel centos fedora"\n');
  const need = await host({ env: root.bareEnv }).needsReboot(signal);
  assert.match(need.needed === 'unknown' ? need.why : '', /install yum-utils/);
});
