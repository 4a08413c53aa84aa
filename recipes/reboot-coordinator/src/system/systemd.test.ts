/** What a host learns from systemd: its boot, its services and its inhibitor locks. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { FakeRoot } from '../../test/support/fake-root.ts';
import type { LinuxHostOptions } from '../linux/host/host-options.ts';
import { LinuxHost } from '../linux/host/linux-host.ts';

const signal = new AbortController().signal;
const facts = { id: 'a', group: 'web', grant: '1', reason: 'a kernel' };

const daemon = {
  Id: 'web.service',
  LoadState: 'loaded',
  UnitFileState: 'enabled',
  WantedBy: 'multi-user.target',
  ActiveState: 'active',
  SubState: 'running',
  Result: 'success',
  Type: 'simple',
  Restart: 'no',
  NRestarts: '0',
  ExecMainCode: '0',
};

function systemd(t: TestContext, options: LinuxHostOptions = {}) {
  const root = new FakeRoot(t);
  root.write('run/systemd/system/.keep');
  root.write('list-jobs');
  root.program('systemctl', `cat "${root.path}/$1"`);
  root.program('journalctl', `cat "${root.path}/journal"`);
  const show = (...units: object[]) => {
    const lines = (unit: object) =>
      Object.entries({ ...daemon, ...unit }).map((pair) => `${pair.join('=')}\n`);
    root.write('show', units.map((unit) => lines(unit).join('')).join('\n'));
  };
  return { root, show, host: new LinuxHost({ root: root.path, env: root.env, ...options }) };
}

test('a host notes the services that run and start at boot, however many there are', async (t) => {
  const { show, host } = systemd(t);
  show(
    ...Array.from({ length: 200 }, (_, at) => ({
      Id: `static-${at}.service`,
      UnitFileState: 'static',
    })),
    {},
    { Id: 'postgresql@15-main.service', UnitFileState: 'enabled-runtime' },
    { Id: 'by-hand.service', UnitFileState: 'disabled', WantedBy: '' },
    { Id: 'helper.service', UnitFileState: 'disabled', WantedBy: 'web.service' },
    { Id: 'in-image.service', UnitFileState: 'disabled' },
    {
      Id: 'sysext.service',
      UnitFileState: 'disabled',
      WantedBy: '',
      UpheldBy: 'multi-user.target',
    },
    { Id: 'on-demand.service', WantedBy: '' },
    { Id: 'once.service', SubState: 'exited' },
    { Id: 'firewall.service', Type: 'oneshot', SubState: 'exited' },
    { Id: 'skipped.service', Type: 'oneshot', ActiveState: 'inactive', SubState: 'dead' },
    { Id: 'crashing.service', NRestarts: '9', ActiveEnterTimestampMonotonic: '9e15' },
    { Id: 'mistyped.service', LoadState: 'bad-setting' },
    { Id: 'broken.service', ActiveState: 'failed', SubState: 'failed' },
  );
  assert.deepEqual(await host.services(signal), {
    names: [
      'firewall.service',
      'in-image.service',
      'postgresql@15-main.service',
      'sysext.service',
      'web.service',
    ],
  });
});

for (const [where, ActiveState, onDemand] of [
  ['a server', 'inactive', []],
  ['a desktop', 'active', ['udisks2.service']],
]) {
  test(`on ${where}, a D-Bus service for the desktop is ${onDemand.length ? 'noted' : 'skipped'}`, async (t) => {
    const { root, show, host } = systemd(t);
    const [BusName, WantedBy] = ['org.example', 'graphical.target'];
    show(
      { Id: 'graphical.target', ActiveState },
      { Id: 'udisks2.service', BusName, WantedBy },
      { Id: 'no-bus.service', WantedBy },
      { Id: 'shared.service', BusName, WantedBy: `${WantedBy} multi-user.target` },
      { Id: 'custom.service', BusName, WantedBy: 'custom.target' },
    );
    assert.deepEqual(await host.services(signal), {
      names: ['custom.service', 'no-bus.service', 'shared.service', ...onDemand],
    });
    assert.match(root.callsOf('systemctl').join('\n'), /^show .* \*\.target$/m);
  });
}

const dead = { ActiveState: 'inactive', SubState: 'dead' };
const ended = { ...dead, ExecMainCode: '1' };
const oneShot = { Type: 'oneshot', SubState: 'exited' };
for (const [what, unit, isGreen] of [
  ['runs', {}, true],
  ['has failed', { ActiveState: 'failed', SubState: 'failed', Result: 'exit-code' }, false],
  ['still starts', { ActiveState: 'activating', SubState: 'start' }, false],
  ['was killed', { ...dead, ExecMainCode: '2' }, false],
  ['has a broken unit file', { ...dead, LoadState: 'bad-setting' }, false],
  ['has done its work', ended, true],
  ['was skipped by its condition, or never started', dead, false],
  ['is a daemon that has exited with 0', { ...ended, Type: 'forking' }, false],
  ['should restart, and has exited with 0', { ...ended, Restart: 'on-failure' }, false],
  ['is idle, and has a socket', { ...ended, Type: 'notify', TriggeredBy: 'web.socket' }, true],
  ['is a one-shot, and active', oneShot, true],
  ['is a one-shot, and was skipped by its condition', { ...oneShot, ...dead }, true],
  [
    'is a one-shot, and still starts',
    { ...oneShot, ActiveState: 'activating', SubState: 'start' },
    true,
  ],
  [
    'is a one-shot, and has failed',
    { ...oneShot, ActiveState: 'failed', SubState: 'failed' },
    false,
  ],
  [
    'is a one-shot, and waits for another attempt',
    { ...oneShot, ActiveState: 'activating', SubState: 'auto-restart' },
    false,
  ],
  ['was removed', { ...dead, LoadState: 'not-found', UnitFileState: '' }, true],
  ['was masked by its removal', { ...dead, LoadState: 'masked', UnitFileState: 'masked' }, true],
  ['was disabled', { ...dead, UnitFileState: 'disabled', WantedBy: '' }, true],
  ['is enabled by the image, and dead', { ...dead, UnitFileState: 'disabled' }, false],
  ['was renamed', { Id: 'www.service' }, true],
  ['was restarted long ago', { NRestarts: '2', ActiveEnterTimestampMonotonic: '-20000000' }, true],
  ['has just been restarted', { NRestarts: '2', ActiveEnterTimestampMonotonic: '9e15' }, false],
] as const) {
  test(`after the reboot, a service that ${what} is ${isGreen ? 'healthy' : 'unhealthy'}`, async (t) => {
    const { show, host } = systemd(t);
    show(unit);
    const result = await host.checkServices(['web.service'], signal);
    assert.equal(result.isGreen, isGreen);
    if (!result.isGreen) assert.match(result.why, /no longer running: web\.service \(/);
  });
}

// The run ends in the far future, so that the restart is recent however slowly the test runs.
const at = (seconds: number) => String(9e14 + seconds * 1e6);
const entry = (id: string, seconds: number, result?: string) =>
  JSON.stringify({ MESSAGE_ID: id, __MONOTONIC_TIMESTAMP: at(seconds), UNIT_RESULT: result });
const started = (seconds: number) => entry('39f53479d3a045ac8e11786248231fbf', seconds);
const succeeded = (seconds: number) => entry('7ad2d189f7e94e70a38c781354912448', seconds);
const failed = (seconds: number, result = 'exit-code') =>
  entry('d9b373ed55a64feb8242e02dbe79a49c', seconds, result);
const waiting = {
  ...{ Restart: 'always', NRestarts: '1', ActiveState: 'activating', SubState: 'auto-restart' },
  ExecMainStartTimestampMonotonic: at(0),
  ActiveEnterTimestampMonotonic: at(0),
  ActiveExitTimestampMonotonic: at(15),
};
const stopping = { ...waiting, ActiveState: 'deactivating', SubState: 'stop-post' };
const starting = { ...waiting, SubState: 'start-pre' };
const back = { ...waiting, ActiveState: 'active', SubState: 'running' };
const limited = { RuntimeMaxUSec: '15s' };
const timedOut = { ...waiting, Result: 'timeout' };
for (const [what, unit, journal, isGreen] of [
  ['waits after a complete run', waiting, [], true],
  ['waits after a short run', { ...waiting, ActiveExitTimestampMonotonic: at(14) }, [], false],
  ['waits after a crash', { ...waiting, Result: 'signal' }, [], false],
  ['waits after its time limit', { ...timedOut, ...limited }, [], true],
  ['waits after another timeout', timedOut, [], false],
  [
    'waits after a start that timed out',
    { ...timedOut, ...limited, ExecMainStartTimestampMonotonic: at(16) },
    [],
    false,
  ],
  ['cleans up after a complete run', stopping, [], true],
  ['is being stopped', { ...stopping, Job: '7' }, [], false],
  ['was stopped', { ...waiting, ...ended }, [started(0), succeeded(15)], false],
  ['starts after a complete run', starting, [started(0), succeeded(15)], true],
  ['starts after a failed start', starting, [started(0), succeeded(15), failed(40)], false],
  ['is back after a complete run', back, [started(0), succeeded(15), started(16)], true],
  [
    'is back after its time limit',
    { ...back, ...limited },
    [started(0), failed(15, 'timeout'), started(16)],
    true,
  ],
  ['is back after a short run', back, [started(1), succeeded(15), started(16)], false],
  ['is back after a long run and a crash', back, [started(-600), failed(15), started(16)], false],
  ['is back after the journal was rotated', back, [succeeded(15), started(16)], true],
  ['is back after a run that was not logged', back, [started(-60), succeeded(0)], false],
  ['is back without a journal', back, [], false],
] as const) {
  test(`a restarting service that ${what} is ${isGreen ? 'healthy' : 'unhealthy'}`, async (t) => {
    const { root, show, host } = systemd(t);
    show(unit);
    root.write('journal', journal.join('\n'));
    assert.equal((await host.checkServices(['web.service'], signal)).isGreen, isGreen);
    assert.deepEqual(await host.services(signal), { names: isGreen ? ['web.service'] : [] });
    if (unit.ActiveState === 'active') return;
    root.write('is-active', unit.ActiveState);
    root.program('systemctl', `cat "${root.path}/$1"; [ $1 != is-active ]`);
    assert.equal((await host.check(['unit:web'], signal)).isGreen, isGreen);
  });
}

test('a systemd that fails or lists nothing proves nothing', async (t) => {
  for (const script of ['echo "Failed to connect to bus" >&2; exit 1', 'true']) {
    const { root, host } = systemd(t);
    root.program('systemctl', script);
    assert.ok('fault' in (await host.services(signal)));
    assert.match(
      Object(await host.checkServices(['web.service'], signal)).why,
      /^cannot determine/,
    );
  }
});

test('a host with checks of its own also requires its services', async (t) => {
  const { show, host } = systemd(t, { checks: ['command:true'] });
  show({});
  assert.deepEqual(await host.services(signal), { names: ['web.service'] });
  show({ ActiveState: 'failed', SubState: 'failed' });
  assert.equal((await host.checkServices(['web.service'], signal)).isGreen, false);
});

test('a systemctl that ignores its commands, as in a container, leaves it to the checks', async (t) => {
  const { root, host } = systemd(t);
  root.program('systemctl', 'if [ $1 = is-system-running ]; then echo offline; exit 1; fi');
  assert.deepEqual(await host.services(signal), { names: [] });
  assert.equal((await host.abilities()).hasChecks, false);
});

for (const [checks, unit, expected] of [
  [[], {}, 'pm2-deploy.service'],
  [['unit:pm2-deploy.service', 'unit:docker', 'unit:containerd'], {}, 'pm2-deploy.service'],
  [[], { UnitFileState: 'disabled', WantedBy: '' }, undefined],
  [['unit:worker.service'], {}, undefined],
  [['unit:pm2-deploy.service', 'command:true'], {}, undefined],
]) {
  test(`with ${JSON.stringify({ checks, ...unit })}, a host ${expected ? 'reports' : 'does not report'} its supervisor`, async (t) => {
    const { show, host } = systemd(t, { checks });
    show({ Id: 'pm2-deploy.service', ...unit });
    assert.equal((await host.abilities()).supervisor, expected);
  });
}

test('a host without systemd has no checks', async (t) => {
  const { root } = systemd(t);
  assert.equal(
    (await new LinuxHost({ root: root.path, env: root.env }).abilities()).hasChecks,
    true,
  );
  const plain = new LinuxHost({ root: new FakeRoot(t).path, env: root.env });
  assert.deepEqual(await plain.services(signal), { names: [] });
  assert.equal((await plain.abilities()).hasChecks, false);
  const refusing = new LinuxHost({ root: root.path, env: root.env, runsStoreCommands: false });
  assert.equal((await refusing.abilities()).refusesCommands, true);
});

test('until the boot has finished, a host is unhealthy, is not ready, and names the job', async (t) => {
  const { root, host } = systemd(t, { checks: ['command:true'] });
  root.write(
    'list-jobs',
    '  1 graphical.target start waiting\n  2 multi-user.target start waiting\n 97 provision.service start running\n',
  );
  const why = 'the host is still booting: systemd is starting provision.service';
  assert.deepEqual(await host.check([], signal), { isGreen: false, why });
  assert.deepEqual(await host.isReady(signal), { isGreen: false, why });
  assert.deepEqual(await host.obstacle(signal), { cause: 'booting', why });
  root.write('list-jobs', '310 backup.service start running\n');
  assert.deepEqual(await host.check([], signal), { isGreen: true });
  assert.equal(await host.obstacle(signal), undefined);
});

const table = (what: string, why: string, mode: string) =>
  [
    'WHO    UID USER PID COMM  WHAT           WHY                MODE',
    `backup 0   root 748 sleep ${what.padEnd(14)} ${why.padEnd(18)} ${mode}`,
    '\n1 inhibitors listed.\n',
  ].join('\n');
const paragraph = (what: string, mode: string) =>
  `     Who: backup (UID 0/root, PID 748/rsync)\n    What: ${what}\n     Why: nightly\n    Mode: ${mode}\n\n`;

for (const [what, list, isDone] of [
  ['no lock', 'No inhibitors.\n', true],
  ['a lock', table('shutdown:sleep', 'nightly', 'block'), false],
  ['a weak lock', table('shutdown', 'nightly', 'block-weak'), false],
  ['a delay', table('shutdown', 'nightly', 'delay'), true],
  [
    'a lock of sleep whose reason says "shutdown"',
    table('sleep', 'no shutdown yet', 'block'),
    true,
  ],
  [
    'a lock after 4 KiB of others',
    paragraph('sleep', 'delay').repeat(99) + paragraph('shutdown', 'block'),
    false,
  ],
  [
    'other locks of systemd 239',
    paragraph('shutdown', 'delay') + paragraph('sleep', 'block'),
    true,
  ],
] as const) {
  test(`with ${what}, a host ${isDone ? 'reboots' : 'does not reboot'}`, async (t) => {
    const { root, host } = systemd(t);
    root.write('reboot');
    root.write('inhibitors', list);
    root.program('systemd-inhibit', `[ "$*" = --list ] && cat ${root.path}/inhibitors`);
    const result = await host.reboot(facts, signal);
    assert.equal(result.isDone, isDone);
    if (!result.isDone)
      assert.match(result.why, /^an inhibitor lock is blocking the reboot: .*backup/);
  });
}

test('an unresponsive logind prevents the drain and the reboot, unless the host has no D-Bus', async (t) => {
  const { root, show, host } = systemd(t);
  root.write('reboot');
  show({ Id: 'dbus.socket' });
  root.program('systemd-inhibit', 'echo "Connection timed out" >&2; exit 1');
  for (const result of [await host.drain(facts, signal), await host.reboot(facts, signal)]) {
    assert.match(Object(result).why, /^cannot check for inhibitor locks .*timed out/);
  }
  assert.ok(!root.callsOf('systemctl').includes('reboot'));
  show({ Id: 'dbus.socket', LoadState: 'not-found' });
  assert.deepEqual(await host.reboot(facts, signal), { isDone: true });
});
