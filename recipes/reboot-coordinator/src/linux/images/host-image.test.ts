import assert from 'node:assert/strict';
import { existsSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { LinuxHost } from '../host/linux-host.ts';
import { commandSource } from '../reboot-sources/builtin-reboot-sources.ts';

const skip = process.platform !== 'linux' && 'the agent needs Linux';
const { signal } = new AbortController();
const kernel = '6.6.65';
const staged = (target) => ({ needed: 'yes', reason: `the image ${target} is staged`, target });

function imageRoot(t, osRelease) {
  const root = new FakeRoot(t);
  root.write('etc/os-release', osRelease);
  root.write('proc/sys/kernel/osrelease', `${kernel}\n`);
  root.write('proc/sys/kernel/random/boot_id', 'boot-1\n');
  root.write('run/other');
  const start = (options = {}) => new LinuxHost({ root: root.path, env: root.env, ...options });
  return { root, start, remove: (path) => rmSync(join(root.path, path), { force: true }) };
}

describe('on Flatcar', { skip }, () => {
  const completed = 'run/update_engine_autoupdate_completed';

  function flatcar(t) {
    const made = imageRoot(t, 'ID="flatcar"\nID_LIKE="coreos"\nVERSION="4081.2.0"\n');
    const { root } = made;
    const report = (operation, version = '0.0.0') =>
      root.program(
        'update_engine_client',
        `printf 'PROGRESS=0.000000\\nCURRENT_OP=%s\\nNEW_VERSION=%s\\n' '${operation}' '${version}'`,
      );
    const stage = (version) => {
      for (const path of ['run/reboot-required', completed]) root.write(path);
      report('UPDATE_STATUS_UPDATED_NEED_REBOOT', version);
    };
    report('UPDATE_STATUS_IDLE');
    return { ...made, report, stage };
  }

  test('the versions are releases, and a download needs no reboot until it is staged', async (t) => {
    const { start, report, stage } = flatcar(t);
    const host = start();
    assert.equal(await host.version(), '4081.2.0');
    assert.equal((await host.abilities()).knowsTarget, true);
    report('UPDATE_STATUS_DOWNLOADING', '4081.2.1');
    assert.deepEqual(await host.needsReboot(signal), { needed: 'no' });
    assert.deepEqual(await host.nextVersion(signal), { target: '4081.2.0' });
    stage('4081.2.1');
    assert.deepEqual(await host.needsReboot(signal), staged('4081.2.1'));
  });

  test('the staged version is known after update_engine has restarted, or does not answer', async (t) => {
    const { root, start, report, stage } = flatcar(t);
    stage('0.0.0');
    assert.match((await start().nextVersion(signal)).targetFault, /-reset_status/);
    root.write('var/lib/update_engine/prefs/full-response', '<manifest version="4081.2.1">');
    assert.deepEqual(await start().needsReboot(signal), staged('4081.2.1'));
    report('(null)', '(null)');
    assert.deepEqual(await start().needsReboot(signal), staged('4081.2.1'));
  });

  test('after a reset, even a new agent waits with the reboot until an image is staged again', async (t) => {
    const { start, report, stage, remove } = flatcar(t);
    stage('4081.2.1');
    await start().needsReboot(signal);
    remove(completed);
    report('UPDATE_STATUS_IDLE');
    assert.equal((await start().needsReboot(signal)).needed, 'unknown');
    assert.match(
      (await start().obstacle(signal)).why,
      /was reset.* -update", or if .* withdrawn, "cgpt prioritize .* && rm \/run\/reboot-required"$/,
    );
    report('UPDATE_STATUS_DOWNLOADING', '4081.2.2');
    assert.equal((await start().obstacle(signal)).cause, 'installing');
    stage('4081.2.2');
    assert.deepEqual(await start().needsReboot(signal), staged('4081.2.2'));
  });

  test('a discarded image does not delay later reboots', async (t) => {
    const { root, start, report, stage, remove } = flatcar(t);
    stage('4081.2.1');
    const host = start();
    await host.needsReboot(signal);
    remove(completed);
    remove('run/reboot-required');
    report('UPDATE_STATUS_IDLE');
    assert.equal((await host.needsReboot(signal)).needed, 'no');
    root.write('run/reboot-required');
    assert.equal((await host.needsReboot(signal)).needed, 'yes');
  });

  test('a sysext update still gets its reboot', async (t) => {
    const { root, start } = flatcar(t);
    root.write('run/reboot-required');
    const need = { needed: 'yes', reason: '/run/reboot-required', target: '4081.2.0' };
    assert.deepEqual(await start().needsReboot(signal), need);
  });

  test('update_engine checks again only if its image is blocked and half a day old', async (t) => {
    const { root, start, stage } = flatcar(t);
    const commandsAfterPoll = async (versions, options = {}) => {
      const host = start(options);
      host.holdBack({ versions, packages: [] });
      await host.needsReboot(signal);
      return root.callsOf('update_engine_client').filter((one) => one !== '-status');
    };
    stage('4081.2.1');
    assert.deepEqual(await commandsAfterPoll(['4081.2.1']), []);
    const past = new Date(Date.now() - 13 * 3_600_000);
    utimesSync(join(root.path, completed), past, past);
    assert.deepEqual(await commandsAfterPoll(['4081.1.0']), []);
    assert.deepEqual(await commandsAfterPoll(['4081.2.1'], { dryRun: true }), []);
    assert.deepEqual(await commandsAfterPoll(['4081.2.1']), ['-reset_status', '-check_for_update']);
  });

  test('explicit options win, and each keeps the names that it had', async (t) => {
    const { start, stage } = flatcar(t);
    stage('4081.2.1');
    const withSource = start({ sources: [commandSource('exit 1')] });
    assert.deepEqual(await withSource.needsReboot(signal), { needed: 'no' });
    assert.equal(await withSource.version(), kernel);
    assert.deepEqual((await withSource.machine()).versionAliases, ['4081.2.0', kernel]);
    const withTarget = start({ targetCommand: 'echo 6.6.70' });
    assert.equal(await withTarget.version(), kernel);
    assert.equal((await withTarget.needsReboot(signal)).target, '6.6.70');
    const withVersion = start({ versionCommand: 'echo own' });
    assert.deepEqual(
      [await withVersion.version(), (await withVersion.nextVersion(signal)).target],
      ['own', undefined],
    );
  });

  test('a dry run writes nothing', async (t) => {
    const { root, start, stage } = flatcar(t);
    stage('4081.2.1');
    assert.deepEqual(await start({ dryRun: true }).needsReboot(signal), staged('4081.2.1'));
    assert.ok(!existsSync(join(root.path, 'run/lockstep-image')));
  });
});

describe('with bootc', { skip }, () => {
  const image = (letter, version = '10.1') => ({
    image: { version, imageDigest: `sha256:${letter.repeat(64)}` },
  });
  const [a, b] = ['10.1-aaaaaaaaaaaa', '10.1-bbbbbbbbbbbb'];

  function bootc(t, osRelease = 'ID="centos"\nID_LIKE="rhel fedora"\n') {
    const made = imageRoot(t, osRelease);
    const { root } = made;
    let changes = 0;
    const deploy = (more, before = '') => {
      const status = { booted: image('a'), staged: null, rollback: null, ...more };
      root.write('status.json', `${before}${JSON.stringify({ kind: 'BootcHost', status })}`);
      root.write('ostree/deploy/default');
      utimesSync(join(root.path, 'ostree/deploy'), ++changes, changes);
    };
    root.write('run/ostree-booted');
    root.program('bootc', `cat ${root.path}/status.json`);
    deploy({});
    return { ...made, deploy };
  }

  test('two builds with the same label are different versions', async (t) => {
    const { start, deploy } = bootc(t);
    const host = start();
    assert.deepEqual([await host.version(), await host.needsReboot(signal)], [a, { needed: 'no' }]);
    deploy({ staged: image('b') }, 'Waiting for sysroot lock...\n');
    assert.deepEqual(await host.needsReboot(signal), staged(b));
  });

  test('a label is optional, and is never mistaken for a package', async (t) => {
    const { start, deploy } = bootc(t);
    deploy({ booted: image('a', null), staged: image('b', 'web = 2/x') });
    assert.equal(await start().version(), 'aaaaaaaaaaaa');
    assert.equal((await start().nextVersion(signal)).target, 'web_2_x-bbbbbbbbbbbb');
  });

  test('an image that a reboot would discard requests none, but another program may', async (t) => {
    const { root, start, deploy } = bootc(t);
    root.write('run/reboot-required', 'bootc: Reboot required for image: sha256:bbbb');
    deploy({ staged: { ...image('b'), downloadOnly: true } });
    assert.deepEqual(await start().needsReboot(signal), { needed: 'no' });
    root.write('run/ostree/staged-deployment-locked');
    deploy({ staged: image('b') });
    assert.deepEqual(await start().needsReboot(signal), { needed: 'no' });
    root.write('run/reboot-required');
    assert.equal((await start().needsReboot(signal)).target, a);
  });

  test('after the boot loader has fallen back, the failed image is the next one', async (t) => {
    const { start, deploy } = bootc(t);
    deploy({ rollback: image('b'), rollbackQueued: false });
    assert.equal((await start().nextVersion(signal)).target, a);
    deploy({ rollback: image('b'), rollbackQueued: true });
    assert.equal((await start().nextVersion(signal)).target, b);
  });

  test('a pull, which locks the status, disturbs neither a running agent nor a new one', async (t) => {
    const { root, start, deploy } = bootc(t);
    const host = start();
    await host.version();
    root.program('bootc', 'echo locked >&2; exit 1');
    for (const one of [host, start()])
      assert.deepEqual([await one.version(), await one.needsReboot(signal)], [a, { needed: 'no' }]);
    deploy({ staged: image('b') });
    assert.equal(await start().version(), a);
    assert.match((await host.needsReboot(signal)).why, /^bootc status: .*locked/);
  });

  test('the need is unknown until bootc has answered once, unless the agent has its own source', async (t) => {
    const { root, start } = bootc(t);
    root.program('rpm-ostree', 'exit 0');
    root.program('bootc', 'echo broken >&2; exit 1');
    const host = start();
    const { needed, why } = await host.needsReboot(signal);
    assert.equal(needed, 'unknown');
    assert.match(why, /^bootc status: .*broken/);
    const own = start({ sources: [commandSource('false')] });
    await own.machine();
    assert.deepEqual(await own.needsReboot(signal), { needed: 'no' });
    root.program('bootc', `cat ${root.path}/status.json`);
    assert.deepEqual(await host.needsReboot(signal), { needed: 'no' });
  });

  test('Fedora CoreOS, and a host with layered packages, name kernels and ask rpm-ostree', async (t) => {
    const layered = bootc(t);
    layered.deploy({ booted: { image: null, incompatible: true } });
    for (const { root, start } of [layered, bootc(t, 'ID=fedora\nVARIANT_ID=coreos\n')]) {
      root.program('rpm-ostree', 'exit 77');
      assert.equal(await start().version(), kernel);
      assert.match((await start().needsReboot(signal)).reason, /^rpm-ostree/);
      assert.equal((await start().machine()).versionAliases, undefined);
    }
  });
});
