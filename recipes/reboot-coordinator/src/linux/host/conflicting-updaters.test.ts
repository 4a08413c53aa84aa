import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { findConflictingUpdaters, idleTimerText } from './conflicting-updaters.ts';

const onLinux = { skip: process.platform !== 'linux' && 'the advice needs GNU install' };
const apt = 'etc/apt/apt.conf.d';
const signal = new AbortController().signal;

/** By default there is no systemctl, so only files are examined. */
async function conflictsOf(root: FakeRoot, env = root.bareEnv): Promise<string> {
  return (await findConflictingUpdaters({ root: root.path, env, signal })).join('\n');
}

function withApt(t: TestContext, text: string): Promise<string> {
  const root = new FakeRoot(t);
  root.write(`${apt}/50unattended-upgrades`, text);
  return conflictsOf(root);
}

test('findConflictingUpdaters returns nothing when no other program is installed', async (t) => {
  assert.equal(await conflictsOf(new FakeRoot(t)), '');
});

test('findConflictingUpdaters reports unattended-upgrades when its configuration enables reboots, in any notation', async (t) => {
  const ons = [
    'Unattended-Upgrade::Automatic-Reboot "true";',
    'Unattended-Upgrade {\n  Origins { "a"; };\n  Automatic-Reboot "true";\n};',
    'Acquire::http::Proxy "http://a/"; Unattended-Upgrade::Automatic-Reboot "1";',
  ];
  for (const text of ons)
    assert.match(await withApt(t, text), /unattended-upgrades.*50unatt/, text);
  const offs = [
    '//Unattended-Upgrade::Automatic-Reboot "true";',
    '/* Unattended-Upgrade::Automatic-Reboot "true"; */',
    '# Unattended-Upgrade::Automatic-Reboot "true";',
    'Unattended-Upgrade::Automatic-Reboot "false";',
    'Unattended-Upgrade::Automatic-Reboot-WithUsers "true";',
    'Unattended-Upgrade::Automatic-Reboot-Time "02:00";',
  ];
  for (const text of offs) assert.equal(await withApt(t, text), '', text);
});

test('findConflictingUpdaters uses the last value of several apt files, and ignores backup copies', async (t) => {
  const root = new FakeRoot(t);
  const setting = (value: string) => `Unattended-Upgrade::Automatic-Reboot "${value}";`;
  root.write(`${apt}/50unattended-upgrades`, setting('true'));
  root.write(`${apt}/60ours`, setting('false'));
  root.write(`${apt}/70copy.dpkg-old`, setting('true'));
  assert.equal(await conflictsOf(root), '');
  root.write(`${apt}/80theirs.conf`, setting('true'));
  assert.match(await conflictsOf(root), /80theirs\.conf/);
  root.write(`${apt}/90.local.conf`, setting('false'));
  assert.equal(await conflictsOf(root), '', 'apt reads names with periods that end with .conf');
});

test('findConflictingUpdaters reports dnf-automatic when its configuration enables reboots', async (t) => {
  const root = new FakeRoot(t);
  root.write('etc/dnf/automatic.conf', '[commands]\nreboot = never\n');
  assert.equal(await conflictsOf(root), '');
  root.write('etc/dnf/automatic.conf', '[commands]\nreboot = when-needed\n');
  assert.match(await conflictsOf(root), /dnf-automatic.*when-needed.*reboot = never/);
});

test('findConflictingUpdaters finds enabled units by their links when systemctl is missing', async (t) => {
  const root = new FakeRoot(t);
  for (const unit of ['locksmithd', 'rebootmgr', 'zincati']) {
    root.write(`etc/systemd/system/multi-user.target.wants/${unit}.service`);
  }
  assert.match(await conflictsOf(root), /^locksmithd.*\nrebootmgr.*\nzincati.*$/);
});

test('findConflictingUpdaters calls systemctl with the root to find enabled units', async (t) => {
  const root = new FakeRoot(t);
  root.program(
    'systemctl',
    'case "$*" in *locksmithd*) echo enabled;; *) echo masked; exit 1;; esac',
  );
  root.write('etc/systemd/system/multi-user.target.wants/zincati.service');
  assert.match(await conflictsOf(root, root.env), /^locksmithd.*systemctl mask[^\n]*$/);
  assert.ok(root.callsOf('systemctl').includes(`--root=${root.path} is-enabled zincati.service`));
});

for (const state of ['static', 'disabled']) {
  test(`findConflictingUpdaters finds a unit that the OS image enables, although it is reported as ${state}`, async (t) => {
    const root = new FakeRoot(t);
    root.program('systemctl', `echo ${state}`);
    assert.equal(await conflictsOf(root, root.env), '');
    root.write('usr/lib/systemd/system/multi-user.target.wants/locksmithd.service');
    assert.match(await conflictsOf(root, root.env), /^locksmithd[^\n]*$/);
    root.program('systemctl', 'echo masked');
    assert.equal(await conflictsOf(root, root.env), '');
  });
}

test('a timer that the OS image enables has to be masked, because disabling it has no effect', async (t) => {
  const root = new FakeRoot(t);
  root.write('usr/lib/systemd/system/timers.target.wants/dnf-automatic-install.timer');
  const context = { root: root.path, env: root.bareEnv, signal, installs: true };
  assert.match(String(await findConflictingUpdaters(context)), /systemctl mask --now dnf-auto/);
});

test('the advice about zincati and rebootmgr leaves both running', async (t) => {
  const root = new FakeRoot(t);
  root.program('systemctl', 'case "$*" in *locksmithd*) echo masked;; *) echo enabled;; esac');
  const advice = await conflictsOf(root, root.env);
  assert.match(advice, /set-strategy off.*\n.*FleetLock/);
  assert.doesNotMatch(advice, /systemctl/);
});

test(
  "bootc's timer is reported until the advice has made it only stage updates",
  onLinux,
  async (t) => {
    const root = new FakeRoot(t);
    const unit = 'bootc-fetch-apply-updates';
    root.write(`usr/lib/systemd/system/default.target.wants/${unit}.timer`);
    root.write(
      `usr/lib/systemd/system/${unit}.service`,
      '[Service]\nExecStart=/usr/bin/bootc upgrade --apply --quiet\n',
    );
    assert.equal(await conflictsOf(root), '', 'bootc is merely installed');
    root.write('run/ostree-booted');
    const [, advice] = /^bootc-fetch.* run: (.*) && systemctl daemon-reload$/.exec(
      await conflictsOf(root),
    );
    execFileSync('sh', ['-c', advice.replace(' /etc/', ` ${root.path}/etc/`)]);
    assert.equal(await conflictsOf(root), '');
    assert.match(
      root.read(`etc/systemd/system/${unit}.service.d/stage-only.conf`),
      /^ExecStart=\/usr\/bin\/bootc upgrade --quiet$/m,
    );
  },
);

test("rpm-ostree's timer is reported only if it applies updates", async (t) => {
  const root = new FakeRoot(t);
  root.write('etc/systemd/system/timers.target.wants/rpm-ostreed-automatic.timer');
  root.write('etc/rpm-ostreed.conf', '[Daemon]\nAutomaticUpdatePolicy=stage\n');
  assert.equal(await conflictsOf(root), '');
  root.write('etc/rpm-ostreed.conf', '[Daemon]\nAutomaticUpdatePolicy=apply\n');
  assert.match(await conflictsOf(root), /^rpm-ostree.*AutomaticUpdatePolicy=stage/);
});

test('findConflictingUpdaters ignores an enabled unit when its configuration disables reboots', async (t) => {
  const root = new FakeRoot(t);
  root.program('systemctl', 'echo enabled');
  root.write('etc/flatcar/update.conf', 'GROUP=stable\nREBOOT_STRATEGY=off\n');
  root.write('etc/rebootmgr.conf', '[rebootmgr]\nstrategy=off\n');
  root.write('etc/zincati/config.d/90-off.toml', '[updates]\nenabled = false\n');
  assert.equal(await conflictsOf(root, root.env), '');
});

test('findConflictingUpdaters reads the configuration of rebootmgr 3, and of zincati in /run', async (t) => {
  const root = new FakeRoot(t);
  const enabled = 'case "$*" in *locksmithd*) echo masked;; *) echo enabled;; esac';
  root.program('systemctl', enabled);
  root.write('run/zincati/config.d/90-off.toml', '[updates]\nenabled = false\n');
  root.write('etc/rebootmgr/rebootmgr.conf', '[rebootmgr]\nstrategy=off\n');
  assert.equal(await conflictsOf(root, root.env), '');
  root.write('etc/rebootmgr/rebootmgr.conf.d/50-ours.conf', '[rebootmgr]\nstrategy=instantly\n');
  assert.match(await conflictsOf(root, root.env), /^rebootmgr/);
});

test('findConflictingUpdaters reports kured when its pod has log files', async (t) => {
  const root = new FakeRoot(t);
  root.write('var/log/pods/kube-system_other-x_1/kured.log');
  assert.equal(await conflictsOf(root), '');
  root.write('var/log/pods/kube-system_kured-5v9xk_0d1e/kured/0.log');
  assert.match(await conflictsOf(root), /kured/);
});

test('needrestart is reported if it restarts services automatically, as it does by default on Ubuntu 24.04', async (t) => {
  const root = new FakeRoot(t);
  const { signal } = new AbortController();
  const isFound = async () =>
    (await findConflictingUpdaters({ root: root.path, env: root.bareEnv, signal }))
      .join()
      .startsWith('needrestart');
  const hook = (option: string) =>
    `DPkg::Post-Invoke {"/usr/lib/needrestart/apt-pinvoke${option} || true"; };`;
  root.write('etc/needrestart/needrestart.conf', "#$nrconf{restart} = 'a';\n");
  root.write('etc/apt/apt.conf.d/99needrestart', hook(''));
  assert.equal(await isFound(), false);
  root.write('etc/apt/apt.conf.d/99needrestart', hook(' -m u'));
  assert.equal(await isFound(), true);
  root.write('etc/needrestart/conf.d/a.conf', "$nrconf{restart} = 'l';\n");
  assert.equal(await isFound(), false);
  root.write('etc/needrestart/conf.d/b.conf', '$nrconf{restart} = "a";\n');
  assert.equal(await isFound(), true);
});

test('an agent that installs updates warns of the timer, and no longer of needrestart', async (t) => {
  const root = new FakeRoot(t);
  root.write('etc/apt/apt.conf.d/20auto-upgrades', 'APT::Periodic::Unattended-Upgrade "1";');
  root.write('etc/needrestart/needrestart.conf', "$nrconf{restart} = 'a';");
  root.write('etc/systemd/system/timers.target.wants/apt-daily-upgrade.timer');
  const context = { root: root.path, env: root.bareEnv, signal: t.signal };
  assert.match((await findConflictingUpdaters(context)).join('\n'), /^needrestart [^\n]*$/);
  assert.match(
    (await findConflictingUpdaters({ ...context, installs: true })).join('\n'),
    /^a timer installs [^\n]*$/,
  );
});

test('a timer that is still switched off is named', async (t) => {
  const root = new FakeRoot(t);
  const context = { root: root.path, env: root.bareEnv, signal: t.signal };
  assert.equal(await idleTimerText(context), undefined);
  root.write('etc/apt/apt.conf.d/20auto-upgrades', 'APT::Periodic::Unattended-Upgrade "1";');
  assert.match((await idleTimerText(context)) ?? '', /enable --now apt-daily-upgrade\.timer/);
  root.write('etc/systemd/system/timers.target.wants/apt-daily-upgrade.timer');
  assert.equal(await idleTimerText(context), undefined);
});

test('Update-Days is named for an agent that installs, in each notation', async (t) => {
  const root = new FakeRoot(t);
  const conflicts = () =>
    findConflictingUpdaters({ root: root.path, env: root.bareEnv, signal, installs: true });
  for (const setting of [
    'Update-Days {"Sat";"Sun"};',
    'Update-Days:: "6";',
    'Update-Days{ "Sat"; };',
  ]) {
    root.write(`${apt}/50unattended-upgrades`, `Unattended-Upgrade::${setting}`);
    assert.match(
      String(await conflicts()),
      /remove Unattended-Upgrade::Update-Days and .*--window/,
    );
    root.write(`${apt}/50unattended-upgrades`, `// Unattended-Upgrade::${setting}`);
    assert.deepEqual(await conflicts(), []);
  }
});
