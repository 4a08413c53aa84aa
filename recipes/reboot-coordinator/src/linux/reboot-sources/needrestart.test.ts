import assert from 'node:assert/strict';
import { existsSync, utimesSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { withLinuxPrograms } from '../../../../../test/support/processes/programs.ts';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { LinuxHost } from '../host/linux-host.ts';
import { needrestartSource } from './needrestart.ts';

/** A host that has booted an hour ago. */
function debian(t: TestContext) {
  const root = new FakeRoot(t);
  root.write('etc/needrestart/needrestart.conf');
  root.write('proc/uptime', '3600.00 0.00\n');
  root.write('proc/sys/kernel/random/boot_id', '11111111-2222-3333-4444-555555555555\n');
  const finds = (...names: string[]): void => {
    const lines = names.map((name) => `echo NEEDRESTART-SVC: ${name}`);
    root.program('needrestart', ['echo NEEDRESTART-VER: 3.6', ...lines].join('\n'));
  };
  const updated = (minutesAgo: number): void => {
    const at = new Date(Date.now() - minutesAgo * 60_000);
    root.write('var/lib/dpkg/status');
    utimesSync(`${root.path}/var/lib/dpkg/status`, at, at);
  };
  return { root, finds, updated, system: { root: root.path, env: root.env } };
}

test('services that run replaced code ask for a reboot, and are listed once for each update', async (t) => {
  const { root, finds, updated, system } = debian(t);
  const host = new LinuxHost(system);
  finds('nginx.service', 'lockstep.service');
  updated(5);
  const need = { needed: 'yes', reason: 'services run replaced code: nginx.service' };
  for (const _ of [1, 2]) assert.deepEqual(await host.needsReboot(t.signal), need);
  assert.deepEqual(root.callsOf('needrestart'), ['-b -l -r l']);
  finds('lockstep-reboot-agent.service');
  updated(1);
  assert.deepEqual(await host.needsReboot(t.signal), { needed: 'no' });
});

test('replaced code waits for the quiet period, and is scanned again after it and before a drain', async (t) => {
  const { root, finds, updated, system } = debian(t);
  const host = new LinuxHost(system);
  finds('nginx.service');
  updated(1);
  assert.match((await host.needsReboot(t.signal)).unsettled.why, /less than 2 min ago/);
  finds('nginx.service', 'cron.service');
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 61_000 });
  const reason = 'services run replaced code: nginx.service, cron.service';
  assert.deepEqual(await host.needsReboot(t.signal), { needed: 'yes', reason });
  finds();
  assert.deepEqual(await host.rescan(t.signal), { needed: 'no' });
  assert.deepEqual(await host.needsReboot(t.signal), { needed: 'no' });
  assert.equal(root.callsOf('needrestart').length, 3);
});

test('the end of the quiet period triggers a poll', async (t) => {
  const { finds, updated, system } = debian(t);
  const host = new LinuxHost(system);
  finds('nginx.service');
  updated(1);
  const onChange = t.mock.fn();
  await host.watchNeed(onChange, t.signal);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  await host.needsReboot(t.signal);
  assert.equal(onChange.mock.callCount(), 0);
  t.mock.timers.tick(61_000);
  assert.equal(onChange.mock.callCount(), 1);
});

test('a host with another reason to reboot neither waits nor scans again', async (t) => {
  const { root, finds, updated, system } = debian(t);
  const host = new LinuxHost(system);
  finds('nginx.service');
  updated(1);
  root.write('run/reboot-required');
  const reason = '/run/reboot-required; services run replaced code: nginx.service';
  assert.deepEqual(await host.needsReboot(t.signal), { needed: 'yes', reason });
  assert.equal(await host.rescan(t.signal), undefined);
});

const sessions: Record<string, [lines: string[], isNeeded: boolean]> = {
  'a user service on Debian 12': [['app @ user manager service'], true],
  'a user service on Debian 13': [['app @ user service'], true],
  'a rootless container on Debian 13': [['app @ user manager'], true],
  'a login of a lingering user': [['app @ session #4', 'app @ /dev/pts/0'], false],
  'the user manager of a login': [['root @ session #4', 'root @ user manager service'], false],
};

for (const [what, [lines, isNeeded]] of Object.entries(sessions)) {
  test(`${what} with replaced code needs ${isNeeded ? 'a' : 'no'} reboot`, async (t) => {
    const { root, updated, system } = debian(t);
    const output = ['VER: 3.6', ...lines.map((line) => `SESS: ${line}`)];
    root.program('needrestart', output.map((line) => `echo 'NEEDRESTART-${line}'`).join('\n'));
    root.write('var/lib/systemd/linger/app');
    updated(5);
    const reason = "services run replaced code: app's user services";
    assert.deepEqual(
      await new LinuxHost(system).needsReboot(t.signal),
      isNeeded ? { needed: 'yes', reason } : { needed: 'no' },
    );
  });
}

test('without an update since the boot, needrestart asks for no second reboot', async (t) => {
  const { finds, updated, system } = debian(t);
  finds('always.service');
  updated(61);
  assert.deepEqual(await new LinuxHost(system).needsReboot(t.signal), { needed: 'no' });
});

test('a needrestart that says nothing proves nothing, and is asked again later', async (t) => {
  const { root, finds, updated, system } = debian(t);
  let now = 0;
  const source = needrestartSource(() => now);
  const ask = async () =>
    (await source.ask({ ...system, timeoutMs: 60_000, signal: t.signal })).needed;
  root.program('needrestart', '');
  updated(5);
  assert.equal(await ask(), 'unknown');
  finds();
  now = 10 * 60_000;
  assert.equal(await ask(), 'no');
  now *= 100;
  assert.deepEqual([await ask(), root.callsOf('needrestart').length], ['no', 2]);
});

test(
  'only an installation that succeeds restarts the services',
  withLinuxPrograms('printenv'),
  async (t) => {
    const { root, system } = debian(t);
    root.program('needrestart', `touch ${root.path}/restarted; exit 1`);
    for (const code of [3, 0]) {
      const options = { stateDirectory: `${root.path}/state`, install: `command:exit ${code}` };
      const facts = {
        id: 'a',
        group: 'web',
        grant: `${code}`,
        reason: '',
        packages: ['libssl3=2'],
      };
      const result = await new LinuxHost({ ...system, ...options }).installer?.install(
        facts,
        t.signal,
      );
      const isDone = code === 0;
      assert.deepEqual([result?.isDone, existsSync(`${root.path}/restarted`)], [isDone, isDone]);
    }
    assert.deepEqual(root.callsOf('needrestart'), ['-l -r a']);
  },
);

for (const [what, job, isNeeded] of [
  ['running one-shot job', 'Type=oneshot RemainAfterExit=no ActiveState=activating', false],
  ['one-shot job that stays active', 'Type=oneshot RemainAfterExit=yes ActiveState=active', true],
  ['daemon', 'Type=simple RemainAfterExit=no ActiveState=active', true],
]) {
  test(`a timer's ${what} with replaced code needs ${isNeeded ? 'a' : 'no'} reboot`, async (t) => {
    const { root, finds, updated, system } = debian(t);
    root.write('run/systemd/system/.keep');
    root.program(
      'systemctl',
      `case "$*" in *.timer) echo Unit=backup.service;; show*) printf '%s\\n' Id=backup.service ${job};; esac`,
    );
    finds('backup.service');
    updated(5);
    assert.equal(
      (await new LinuxHost(system).needsReboot(t.signal)).needed,
      isNeeded ? 'yes' : 'no',
    );
  });
}
