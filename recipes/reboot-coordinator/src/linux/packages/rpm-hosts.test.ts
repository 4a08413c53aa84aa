/** How the default sources detect outdated hosts of the RHEL family. */
import assert from 'node:assert/strict';
import { utimesSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { findConflictingUpdaters } from '../host/conflicting-updaters.ts';
import { LinuxHost } from '../host/linux-host.ts';
import { packageObstacle } from './package-state.ts';

const database = 'var/lib/rpm/rpmdb.sqlite';
const [oldKernel, newKernel] = ['6.12.9-1.amzn2023.x86_64', '6.12.10-1.amzn2023.x86_64'];

function rpmHost(t: TestContext, dnf = 'exit 0') {
  const root = new FakeRoot(t);
  root.write('etc/os-release', 'ID="amzn"\nID_LIKE="fedora"\n');
  root.write('proc/uptime', '600.00 0.00\n');
  root.write(database);
  root.program('dnf', dnf);
  const ask = () => new LinuxHost({ root: root.path, env: root.bareEnv }).needsReboot(t.signal);
  const changePackagesAt = (seconds: number) => {
    const at = Date.now() / 1000 + seconds;
    utimesSync(`${root.path}/${database}`, at, at);
  };
  return { root, ask, changePackagesAt };
}

test('without yum-utils, dnf answers, and its errors request no reboot', async (t) => {
  const verdict = "printf 'Core libraries have been updated:\\n  * glibc\\n'; exit 1";
  for (const [script, needed] of [
    ['exit 0', 'no'],
    [verdict, 'yes'],
    ['echo No such command: needs-restarting.; exit 1', 'unknown'],
    ['exit 2', 'unknown'],
  ])
    assert.equal((await rpmHost(t, script).ask()).needed, needed, script);
});

test('a verdict that survives a reboot, or comes from a wrong clock, causes no reboot', async (t) => {
  const { ask, changePackagesAt } = rpmHost(t, "echo '  * glibc'; exit 1");
  for (const [seconds, needed] of [
    [-500, 'yes'],
    [-700, 'no'],
    [3_600, 'no'],
  ] as const) {
    changePackagesAt(seconds);
    assert.equal((await ask()).needed, needed, `${seconds} s`);
  }
});

test('a kernel that needs-restarting overlooks gets one reboot', async (t) => {
  const { root, ask } = rpmHost(t);
  root.write('proc/sys/kernel/osrelease', `${oldKernel}\n`);
  root.write(`boot/vmlinuz-${oldKernel}`);
  assert.deepEqual(await ask(), { needed: 'no' });
  root.write(`boot/vmlinuz-${newKernel}`);
  assert.deepEqual(await ask(), {
    needed: 'yes',
    reason: `the kernel ${newKernel} is installed`,
    target: newKernel,
  });
  // The host has booted since, and still runs the old kernel.
  root.write('proc/uptime', '0.00 0.00\n');
  assert.match(
    JSON.stringify(await ask()),
    /"needed":"no","outdated":"it is running kernel 6.12.9/,
  );
});

test("changes in SQLite's log count as an installation, but an empty log does not", async (t) => {
  const { root, ask, changePackagesAt } = rpmHost(t, "echo '  * glibc'; exit 1");
  changePackagesAt(-700);
  root.write(`${database}-wal`, '');
  assert.equal((await ask()).needed, 'no');
  root.write(`${database}-wal`, 'pages');
  assert.equal((await ask()).needed, 'yes');
});

test('a missing initramfs delays the reboot, but only if its kernel is the default', async (t) => {
  const { root } = rpmHost(t);
  root.write('boot/grub2/grub.cfg', 'blscfg\n');
  for (const kernel of [oldKernel, newKernel]) {
    root.write(`boot/vmlinuz-${kernel}`);
    root.write(
      `boot/loader/entries/id-${kernel}.conf`,
      `linux /vmlinuz-${kernel}\ninitrd /initramfs-${kernel}.img $tuned_initrd\n`,
    );
  }
  const obstacle = await packageObstacle(root.path);
  assert.equal(obstacle?.cause, 'half-installed');
  assert.ok(obstacle.why.includes(`dracut --force /boot/initramfs-${newKernel}.img ${newKernel}`));
  root.write(`boot/initramfs-${newKernel}.img`, 'image');
  assert.equal(await packageObstacle(root.path), undefined);
});

const mapping = (path: string, mode = 'r-xp') => `7f00-7f10 ${mode} 00000000 fd:00 42    ${path}\n`;
const oldSsl = mapping('/usr/lib64/libssl.so.3.0.7 (deleted)');

const processes: Record<string, [cgroup: string, maps: string, named?: string]> = {
  'a replaced library': ['9:name=systemd:/\n0::/system.slice/web.service', oldSsl, 'web.service'],
  'a replaced program on cgroup v1': [
    '4:cpu:/\n1:name=systemd:/system.slice/system-db.slice/db@1.service/worker',
    mapping('/usr/sbin/db;6571ab12 (deleted)'),
    'db@1.service',
  ],
  'a lingering user': [
    '0::/user.slice/user@1000.service/app.service',
    oldSsl,
    "deploy's user services",
  ],
  'another user': ['0::/user.slice/user@1001.service/app.service', oldSsl],
  'a current library': ['0::/system.slice/web.service', mapping('/usr/lib64/libssl.so.3.2.2')],
  'deleted data and generated code': [
    '0::/system.slice/web.service',
    mapping('/usr/lib/locale/locale-archive (deleted)', 'r--p') +
      mapping('/memfd:jit (deleted)') +
      mapping('/opt/tomcat/temp/libzstd-jni-1.so (deleted)') +
      mapping('/tmp/libnetty.so (deleted)'),
  ],
  'a login session': ['0::/user.slice/session-3.scope', oldSsl],
  'a container': ['0::/machine.slice/libpod-1.scope/system.slice/web.service', oldSsl],
  "Lockstep's own service": ['0::/system.slice/lockstep-reboot-agent.service', oldSsl],
};

for (const [what, [cgroup, maps, named]] of Object.entries(processes)) {
  test(`${what} ${named ? 'requests a' : 'requests no'} reboot`, async (t) => {
    const { root, ask, changePackagesAt } = rpmHost(t);
    root.write('proc/7/cgroup', `${cgroup}\n`);
    root.write('proc/7/maps', maps);
    root.write('run/systemd/users/1000', 'NAME=deploy\n');
    root.write('run/systemd/users/1001', 'NAME=admin\n');
    root.write('var/lib/systemd/linger/deploy');
    changePackagesAt(-200);
    const expected = named && { needed: 'yes', reason: `services run replaced code: ${named}` };
    assert.deepEqual(await ask(), expected ?? { needed: 'no' });
    changePackagesAt(-700);
    assert.deepEqual(await ask(), { needed: 'no' });
  });
}

test("dnf's PID file is an obstacle only while dnf is running", async (t) => {
  const { root } = rpmHost(t);
  root.write('var/lib/dnf/rpmdb_lock.pid', '7');
  for (const [program, cause] of [
    ['dnf', 'installing'],
    ['sshd', undefined],
  ]) {
    root.write('proc/7/comm', `${program}\n`);
    assert.equal((await packageObstacle(root.path))?.cause, cause);
  }
});

test('dnf 5 is reported if it installs updates or reboots automatically', async (t) => {
  const { root } = rpmHost(t);
  const find = () =>
    findConflictingUpdaters({
      root: root.path,
      env: root.bareEnv,
      signal: t.signal,
      installs: true,
    });
  root.write('etc/systemd/system/timers.target.wants/dnf5-automatic.timer');
  root.write(
    'usr/share/dnf5/dnf5-plugins/automatic.conf',
    '[commands]\napply_updates = no\nreboot = never\n',
  );
  root.write('etc/dnf/automatic.conf', '[commands]\n# apply_updates = yes\n');
  assert.deepEqual(await find(), []);
  root.write('etc/dnf/automatic.conf', '[commands]\napply_updates = True\nreboot = when-needed\n');
  assert.match(`${await find()}`, /disable --now dnf5-automatic.timer.*reboot = when-needed/);
});
