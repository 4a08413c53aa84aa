import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { release } from 'node:os';
import { test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { unknownVersion } from '../../agent/host.ts';
import { HostError } from '../../system/host-error.ts';
import { parseSource } from '../reboot-sources/builtin-reboot-sources.ts';
import type { LinuxHostOptions } from './host-options.ts';
import { LinuxHost } from './linux-host.ts';

const facts = { id: 'host-1', group: 'web', grant: 'g-7', reason: 'linux-image\n6.1\0' };
const signal = new AbortController().signal;
const done = { isDone: true };

function hostOn(root: FakeRoot, options: LinuxHostOptions = {}) {
  const lines: string[] = [];
  const log = (line: string): void => {
    lines.push(line);
  };
  return { host: new LinuxHost({ root: root.path, env: root.env, log, ...options }), lines };
}

test('version returns the kernel release or the output of the version command', async (t) => {
  const root = new FakeRoot(t);
  assert.equal(await hostOn(root).host.version(), release());
  const versionCommand = 'echo image-42; echo more';
  assert.equal(await hostOn(root, { versionCommand }).host.version(), 'image-42');
});

test('version returns "unknown" when the version command fails or prints nothing', async (t) => {
  const root = new FakeRoot(t);
  for (const [versionCommand, why] of [
    ['echo 6.1; exit 3', /version command.*exit code 3/],
    ['true', /printed nothing/],
  ] as const) {
    const { host, lines } = hostOn(root, { versionCommand });
    assert.equal(await host.version(), unknownVersion);
    assert.match(lines.join('\n'), why);
  }
});

test('checks learn whether the host is drained', async (t) => {
  const checks = ['command:test -z "$LOCKSTEP_DRAINED"'];
  const { host } = hostOn(new FakeRoot(t), { checks, drainCommand: 'true', rebootCommand: 'true' });
  const isGreen = async () => (await host.check([], signal)).isGreen;
  assert.equal(await isGreen(), true);
  await host.drain(facts, signal);
  assert.equal(await isGreen(), false);
  await host.undrain(facts, signal);
  assert.equal(await isGreen(), true);
});

test('isGoingDown returns whether logind has scheduled a shutdown', async (t) => {
  const root = new FakeRoot(t);
  const { host } = hostOn(root);
  assert.equal(await host.isGoingDown(), false);
  root.write('run/systemd/shutdown/scheduled', 'USEC=1800000000000000\nMODE=reboot\n');
  assert.equal(await host.isGoingDown(), true);
});

test('bootId reads the default file below the root, or the given file, only once', async (t) => {
  const root = new FakeRoot(t);
  await assert.rejects(hostOn(root).host.bootId(), HostError);
  root.write('proc/sys/kernel/random/boot_id', 'boot-1\n');
  root.write('boot', 'boot-a\n');
  const { host } = hostOn(root);
  assert.equal(await host.bootId(), 'boot-1');
  root.write('proc/sys/kernel/random/boot_id', 'boot-2\n');
  assert.equal(await host.bootId(), 'boot-1');
  assert.equal(await hostOn(root, { bootIdFile: `${root.path}/boot` }).host.bootId(), 'boot-a');
});

test('needsReboot returns yes with the target version when a default source returns yes', async (t) => {
  const root = new FakeRoot(t);
  const { host } = hostOn(root, { targetCommand: 'echo 6.2', env: root.env });
  assert.deepEqual(await host.needsReboot(signal), { needed: 'no' });
  root.write('run/reboot-required');
  const need = { needed: 'yes', reason: '/run/reboot-required', target: '6.2' };
  assert.deepEqual(await host.needsReboot(signal), need);
});

test('needsReboot returns yes without a target version when the target command fails', async (t) => {
  const root = new FakeRoot(t);
  const sources = [parseSource('command:echo new')];
  const { host, lines } = hostOn(root, { sources, targetCommand: 'echo oh >&2; exit 9' });
  assert.deepEqual(await host.needsReboot(signal), {
    needed: 'yes',
    targetFault: 'exit code 9: oh',
    reason: 'new',
  });
  assert.match(lines.join('\n'), /target command.*exit code 9: oh/);
});

test('a host goes last while its command succeeds, or cannot be run', async (t) => {
  const root = new FakeRoot(t);
  const isLast = (lastCommand: string): Promise<boolean> =>
    hostOn(root, { lastCommand, env: root.env }).host.isLast(signal);
  assert.equal(await isLast('true'), true);
  assert.equal(await isLast('exit 22'), false);
  assert.equal(await isLast('no-such-program'), true);
  assert.equal(await hostOn(root).host.isLast(signal), false);
});

test('needsReboot returns unknown when its signal aborts', async (t) => {
  const root = new FakeRoot(t);
  root.write('run/reboot-required');
  const need = await hostOn(root).host.needsReboot(AbortSignal.abort());
  assert.equal(need.needed, 'unknown');
});

test('hooks get the host, group, grant, reason and phase in their environment', async (t) => {
  const root = new FakeRoot(t);
  const line = `echo "$LOCKSTEP_PHASE|$LOCKSTEP_HOST|$LOCKSTEP_GROUP|$LOCKSTEP_GRANT|$LOCKSTEP_REASON" >> ${root.path}/hooks`;
  const { host } = hostOn(root, { drainCommand: line, undrainCommand: line, rebootCommand: line });
  assert.deepEqual(await host.drain(facts, signal), done);
  assert.deepEqual(await host.reboot(facts, signal), done);
  assert.deepEqual(await host.undrain(facts, signal), done);
  const rest = 'host-1|web|g-7|linux-image 6.1';
  assert.equal(root.read('hooks'), `drain|${rest}\nreboot|${rest}\nundrain|${rest}\n`);
});

test('drain and undrain succeed when no command is configured', async (t) => {
  const { host, lines } = hostOn(new FakeRoot(t));
  assert.deepEqual(await host.drain(facts, signal), done);
  assert.deepEqual(await host.undrain(facts, signal), done);
  assert.deepEqual(lines, []);
});

test('a failed hook returns its exit code and last output', async (t) => {
  const { host } = hostOn(new FakeRoot(t), { drainCommand: 'echo still 3 clients >&2; exit 1' });
  const why = 'drain command: exit code 1: still 3 clients';
  assert.deepEqual(await host.drain(facts, signal), { isDone: false, why });
});

test('a hook fails when it times out', async (t) => {
  const options = { drainCommand: "trap '' TERM; sleep 60; sleep 60", hookTimeoutMs: 50 };
  const { host } = hostOn(new FakeRoot(t), { ...options, hookGraceMs: 50 });
  const why = 'drain command: timeout after 50 ms';
  assert.deepEqual(await host.drain(facts, signal), { isDone: false, why });
});

const noInhibitors = 'echo "NetworkManager 0 root 9 nm sleep needs to turn off networks delay"';

test('reboot runs systemctl unless an inhibitor lock forbids it', async (t) => {
  const root = new FakeRoot(t);
  root.program('systemctl', 'exit 0');
  root.program('systemd-inhibit', noInhibitors);
  assert.deepEqual(await hostOn(root).host.reboot(facts, signal), done);
  assert.deepEqual(root.callsOf('systemctl'), ['reboot']);
  root.program(
    'systemd-inhibit',
    'echo "rsync  0 root 9 rsync shutdown:sleep nightly backup block"',
  );
  const result = await hostOn(root).host.reboot(facts, signal);
  const why = 'rsync 0 root 9 rsync shutdown:sleep nightly backup block';
  assert.deepEqual(result, {
    isDone: false,
    why: `an inhibitor lock is blocking the reboot: ${why}`,
  });
  assert.deepEqual(await hostOn(root).host.drain(facts, signal), result);
  assert.deepEqual(root.callsOf('systemctl'), ['reboot']);
});

test('a host with a drain command tells its backends, but none in a dry run', async (t) => {
  const page = createServer((_, response) =>
    response.end('# pxname,svname,status,weight,type\nweb,a,UP,1,2\nweb,b,DOWN,1,2\n'),
  );
  await once(page.listen({ host: '127.0.0.1', port: 0, signal: t.signal }), 'listening');
  const at = `127.0.0.1:${page.address().port}`;
  for (const dryRun of [false, true]) {
    const { host } = hostOn(new FakeRoot(t), { drainCommand: 'true', dryRun });
    host.setBalancers([`http://${at}/`], 'a');
    const backends = dryRun ? [] : [{ name: `web at ${at}`, spares: 0, isUsed: true }];
    assert.deepEqual(await host.backends([], signal), backends);
  }
});

test('drain warns logged-in users, and waits until they have left or the grace time has passed', async (t) => {
  const root = new FakeRoot(t);
  root.program('systemd-inhibit', noInhibitors);
  root.program('wall', 'exit 0');
  root.program('loginctl', 'exit 1');
  root.program('who', 'echo "alice pts/0"');
  const drainCommand = `touch ${root.path}/drained`;
  const { host, lines } = hostOn(root, { drainCommand, userGraceMs: 100 });
  assert.deepEqual(await host.drain(facts, signal), done);
  assert.match(root.callsOf('wall').join(), /will reboot for an update in 100 ms/);
  assert.match(lines.join('\n'), /warned logged-in users: alice pts\/0/);
  root.read('drained');
  root.program('who', 'exit 0');
  assert.deepEqual(await hostOn(root, { userGraceMs: 3_600_000 }).host.drain(facts, signal), done);
  assert.equal(root.callsOf('wall').length, 1);
});

test('drain warns users of whom only logind knows, but no service managers and cron jobs', async (t) => {
  const root = new FakeRoot(t);
  root.program('systemd-inhibit', noInhibitors);
  root.program('wall', 'exit 0');
  root.program('who', 'exit 0');
  const session = (id: number, name: string, more: string) => `Id=${id}\nName=${name}\n${more}\n`;
  const loginctl = (...sessions: string[]) =>
    root.program(
      'loginctl',
      `case $1 in
list-sessions) echo '  4 0 root - -'; echo ' 17 1000 alice seat0 tty2' ;;
show-session) printf '%s' '${sessions.join('')}' ;;
esac`,
    );
  const others = [
    session(4, 'root', 'TTY=\nClass=manager\nState=active'),
    session(5, 'backup', 'TTY=\nClass=background\nState=active'),
    session(6, 'gone', 'TTY=pts/3\nClass=user\nState=closing'),
  ];
  loginctl(...others, session(17, 'alice', 'TTY=\nClass=user\nState=online'));
  const { host, lines } = hostOn(root, { userGraceMs: 100 });
  assert.deepEqual(await host.drain(facts, signal), done);
  assert.deepEqual(lines, ['warned logged-in users: alice']);
  assert.match(root.callsOf('loginctl')[1] ?? '', /^show-session .* 4 17$/);
  loginctl(...others);
  assert.deepEqual(await hostOn(root, { userGraceMs: 3_600_000 }).host.drain(facts, signal), done);
  assert.equal(root.callsOf('wall').length, 1);
});

test('reboot prevents that systemctl turns it into a soft reboot', async (t) => {
  const root = new FakeRoot(t);
  root.program('systemctl', '[ "$SYSTEMCTL_SKIP_AUTO_SOFT_REBOOT" = 1 ]');
  assert.deepEqual(await hostOn(root).host.reboot(facts, signal), done);
});

test('reboot returns the error of systemctl', async (t) => {
  const root = new FakeRoot(t);
  root.program('systemctl', "echo 'Access denied' >&2; exit 1");
  const why = 'systemctl reboot: exit code 1: Access denied';
  assert.deepEqual(await hostOn(root).host.reboot(facts, signal), { isDone: false, why });
});

test('reboot suggests --reboot-command when systemctl is missing', async (t) => {
  const root = new FakeRoot(t);
  const whyNot = async (env: NodeJS.ProcessEnv) => {
    const result = await hostOn(root, { env }).host.reboot(facts, signal);
    return result.isDone ? '' : result.why;
  };
  assert.match(await whyNot(root.bareEnv), /systemctl is not installed.*--reboot-command/);
});

test('hooks and the reboot command are logged but not run in a dry run', async (t) => {
  const root = new FakeRoot(t);
  root.program('systemctl', 'exit 0');
  const touch = `touch ${root.path}/ran`;
  const dry = { dryRun: true, drainCommand: touch, undrainCommand: touch };
  const { host, lines } = hostOn(root, dry);
  for (const result of [
    await host.drain(facts, signal),
    await host.reboot(facts, signal),
    await host.undrain(facts, signal),
    await hostOn(root, { ...dry, rebootCommand: touch }).host.reboot(facts, signal),
  ]) {
    assert.deepEqual(result, done);
  }
  assert.throws(() => root.read('ran'), /ENOENT/);
  assert.throws(() => root.callsOf('systemctl'), /ENOENT/);
  assert.equal(lines.length, 3);
  assert.match(lines[0] ?? '', /^dry run, drain not run: touch .*grant g-7, linux-image 6\.1/);
  assert.match(lines[1] ?? '', /^dry run, reboot not run: systemctl reboot/);
});

test('machine returns the slot and the boot of the last reboot command, but not of a dry run', async (t) => {
  const root = new FakeRoot(t);
  root.write('proc/sys/kernel/random/boot_id', 'boot-1\n');
  const options = { rebootCommand: 'true', stateDirectory: root.path };
  const lastReboot = async () => (await hostOn(root, options).host.machine()).lastReboot;
  await hostOn(root, { ...options, dryRun: true }).host.reboot(facts, signal);
  assert.equal(await lastReboot(), undefined);
  assert.deepEqual(await hostOn(root, options).host.reboot(facts, signal), done);
  assert.deepEqual(await lastReboot(), { grant: 'g-7', bootId: 'boot-1' });
  root.write('last-reboot.json', '{"grant":');
  assert.equal(await lastReboot(), undefined);
  const { host, lines } = hostOn(root, { ...options, stateDirectory: `${root.path}/missing` });
  assert.deepEqual(await host.reboot(facts, signal), done);
  assert.match(lines[0] ?? '', /cannot record the last reboot in .*ENOENT/);
});

test('check runs each check of the host and the group once', async (t) => {
  const root = new FakeRoot(t);
  const count = `command:echo x >> ${root.path}/count`;
  const { host } = hostOn(root, { checks: [count, 'command:exit 2'], runsStoreCommands: true });
  const result = await host.check([count, 'command:exit 3', 'command:exit 3'], signal);
  const why = 'command:exit 2: exit code 2; command:exit 3: exit code 3';
  assert.deepEqual(result, { isGreen: false, why });
  assert.equal(root.read('count'), 'x\n');
  assert.deepEqual(
    await hostOn(root, { runsStoreCommands: true }).host.check(['command:true'], signal),
    { isGreen: true },
  );
});

test('check fails when the group has an unknown check, and still runs the others', async (t) => {
  const { host } = hostOn(new FakeRoot(t), { runsStoreCommands: true });
  const result = await host.check(['ping:a', 'command:exit 2'], signal);
  assert.match(result.isGreen ? '' : result.why, /"ping:a" is not a valid check.*; command:exit 2/);
  assert.equal((await host.check(['ping:a'], signal)).isGreen, false);
});

test('a key check uses the keyCheck option', async (t) => {
  const keyCheck = async (key: string) => ({ isGreen: false, why: `no ${key}` }) as const;
  const { host } = hostOn(new FakeRoot(t), { keyCheck, checks: ['key:apps/{id}'] });
  const why = 'key:apps/{id}: no apps/{id}';
  assert.deepEqual(await host.check([], signal), { isGreen: false, why });
});

test('rivals examines files below the root', async (t) => {
  const root = new FakeRoot(t);
  assert.deepEqual(await hostOn(root, { env: root.bareEnv }).host.rivals(), []);
  root.write('etc/dnf/automatic.conf', 'reboot = when-changed\n');
  const found = await hostOn(root, { env: root.bareEnv }).host.rivals();
  assert.match(found.join('\n'), /^dnf-automatic/);
});

test('the constructor throws when an option is invalid', () => {
  assert.throws(() => new LinuxHost({ checks: ['ping:a'] }), /is not a valid check/);
  assert.throws(() => new LinuxHost({ drainCommand: ' ' }), /drainCommand is empty/);
  for (const ms of [0, -1, Number.NaN, 2 ** 31, Number.POSITIVE_INFINITY]) {
    assert.throws(
      () => new LinuxHost({ hookTimeoutMs: ms }),
      /hookTimeoutMs is .* at most/,
      `${ms}`,
    );
  }
});

test('by default, a host runs its own command checks, and fails those of its group', async (t) => {
  const root = new FakeRoot(t);
  const [own, stored] = [`${root.path}/own`, `${root.path}/stored`];
  const { host } = hostOn(root, { checks: [`command:: >${own}`] });
  const result = await host.check([`command:: >${stored}`], signal);
  assert.match(
    result.isGreen ? '' : result.why,
    /was not run because it comes from the store; .*--allow-store-commands/,
  );
  assert.deepEqual([existsSync(own), existsSync(stored)], [true, false]);
});

test('a check whose program is missing cannot tell, and one that fails says no', async (t) => {
  const { host } = hostOn(new FakeRoot(t), { readyChecks: ['command:exit 1', 'command:exit 127'] });
  const why = 'command:exit 1: exit code 1; command:exit 127: cannot tell: exit code 127';
  assert.deepEqual(await host.isReady(signal), { isGreen: false, why });
});

test('a target command that prints nothing has failed, too', async (t) => {
  const sources = [parseSource('command:echo new')];
  const { host } = hostOn(new FakeRoot(t), { sources, targetCommand: 'true' });
  const need = { needed: 'yes', reason: 'new', targetFault: 'it printed nothing' };
  assert.deepEqual(await host.needsReboot(signal), need);
});

test('a reboot command that a signal ends may have begun the reboot', async (t) => {
  for (const rebootCommand of ['kill -TERM $$', 'exit 143']) {
    assert.deepEqual(
      await hostOn(new FakeRoot(t), { rebootCommand }).host.reboot(facts, signal),
      done,
    );
  }
});

test('the state directory knows of a drain until an undrain has succeeded', async (t) => {
  const root = new FakeRoot(t);
  const hostWith = (undrainCommand: string) =>
    hostOn(root, { stateDirectory: root.path, drainCommand: 'true', undrainCommand }).host;
  await hostWith('true').drain(facts, signal);
  await hostWith('false').undrain(facts, signal);
  assert.equal((await hostWith('true').machine()).isDrained, true);
  await hostWith('true').undrain(facts, signal);
  assert.equal((await hostWith('true').machine()).isDrained, undefined);
});

test('the ready checks count after a boot, but not when a reboot is canceled', async (t) => {
  const root = new FakeRoot(t);
  const agentInBoot = (bootId: string): LinuxHost => {
    root.write('proc/sys/kernel/random/boot_id', `${bootId}\n`);
    const options = { readyChecks: ['command:false'], drainCommand: 'true' };
    return hostOn(root, { ...options, stateDirectory: root.path }).host;
  };
  const isReady = async (host: LinuxHost) => (await host.isReady(signal)).isGreen;
  const first = agentInBoot('boot-1');
  assert.equal(await isReady(first), false);
  await first.drain(facts, signal);
  assert.equal(await isReady(first), true);
  assert.equal(await isReady(agentInBoot('boot-1')), true);
  assert.equal(await isReady(agentInBoot('boot-2')), false);
});

test('a service that an installation has broken is not ready, unless the drain has stopped it', async (t) => {
  for (const isStopped of [false, true]) {
    const root = new FakeRoot(t);
    const { host } = hostOn(root, {
      readyChecks: [`command:test ! -e ${root.path}/down`],
      drainCommand: isStopped ? `touch ${root.path}/down` : 'true',
      stateDirectory: root.path,
    });
    await host.drain({ ...facts, packages: ['nginx=2'] }, signal);
    root.write('down');
    assert.equal((await host.isReady(signal)).isGreen, isStopped);
  }
});
