/** Tests that this version continues with the files that a released version left on a host. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import {
  areTrialSettingsCurrent,
  areTrialsOn,
  StateDirectory,
} from '@lockstep/reboot-coordinator/internal/node';
import { LinuxHost } from '@lockstep/reboot-coordinator/node';
import { decodeInvitation } from '../../cli/src/cluster/setup/invitation.ts';
import { pathsBelow } from '../../cli/src/host-files/paths.ts';
import { decodeToken } from '../../cli/src/reboots/setup/join-token.ts';
import { pastMembership } from '../../cli/src/setup/membership-record.ts';
import { apt } from '../../recipes/reboot-coordinator/src/linux/packages/apt.ts';
import {
  parseServerList,
  serversIn,
} from '../../recipes/reboot-coordinator/src/nginx/server-list.ts';
import { bootByGrub, kernels } from '../../recipes/reboot-coordinator/test/support/fake-grub.ts';
import { FakeRoot } from '../../recipes/reboot-coordinator/test/support/fake-root.ts';
import { unpack } from './data/archive.ts';
import {
  command,
  startStored,
  storedDirectory,
  storedFile,
  temporaryDirectory,
} from './data/stored-member.ts';
import {
  invitation,
  joinToken,
  storedPackages,
  storedRun,
  storedSlot,
} from './data/stored-values.ts';
import { type Release, releasesSince } from './releases.ts';

const onLinux = { skip: process.platform !== 'linux' && 'the agent needs Linux' };

function storedHost(t: TestContext, release: Release) {
  const root = new FakeRoot(t);
  unpack(storedFile(release, 'host.br'), root.path);
  const stateDirectory = join(root.path, 'state');
  const host = new LinuxHost({
    root: root.path,
    env: root.env,
    stateDirectory,
    trialBoot: true,
    install: 'command:exit 1',
    rebootCommand: 'true',
  });
  return { root, stateDirectory, host };
}

for (const release of releasesSince('1.2.0')) {
  describe(`files of ${release}`, () => {
    test('an agent knows its secret, its drain and its last reboot', onLinux, async (t) => {
      const { root, stateDirectory, host } = storedHost(t, release);
      const { credential } = await StateDirectory.inspect(stateDirectory);
      assert.equal(credential, root.read('credential'));
      const { isDrained, lastReboot } = await host.machine();
      assert.equal(isDrained, true);
      assert.deepEqual(lastReboot, { grant: storedSlot.grant, bootId: await host.bootId() });
    });

    test('an installation that has ended does not run again', onLinux, async (t) => {
      const { installer } = storedHost(t, release).host;
      const facts = { ...storedSlot, packages: storedPackages };
      assert.deepEqual(await installer?.install(facts, t.signal), { isDone: true });
      const ofNextSlot = await installer?.install({ ...facts, grant: '18' }, t.signal);
      assert.equal(ofNextSlot?.isDone, false, 'the command fails whenever it runs');
    });

    test('a kernel starts on trial, and the next boot falls back', onLinux, async (t) => {
      const { root, host } = storedHost(t, release);
      assert.equal(await areTrialsOn(root.path), true);
      assert.equal(await bootByGrub(root), kernels.next);
      assert.equal(await host.trialBoot?.isOnTrial(), true);
      assert.equal(await bootByGrub(root), kernels.old);
      assert.equal(await host.trialBoot?.failedKernel(), kernels.next);
    });

    test('a token for "reboot join" names the store, the group and the user', (t) => {
      assert.deepEqual(decodeToken(storedHost(t, release).root.read('join-token')), joinToken);
    });

    test('"files" keeps its files if another store lacks the keys', async (t) => {
      const { root } = storedHost(t, release);
      await using member = await startStored(temporaryDirectory(t));
      const run = (...args: string[]) => command(member.clientAddress, ...args);
      // The revision alone would show the loss.
      for (const value of ['1', '2', '3']) await run('put', 'other', value);
      const { exitCode } = await run('files', 'config/', join(root.path, 'config'), '--once');
      assert.deepEqual([exitCode, root.read('config/db')], [1, 'db-1']);
    });

    test('a member that has given way stays down until its note is deleted', async (t) => {
      const dataDir = storedDirectory(t, release, 'gave-way');
      const storedReason = releasesSince('1.4.0').includes(release)
        ? 'would cause split brain'
        : 'would begin a second store';
      await assert.rejects(
        startStored(dataDir).then((member) => member.close()),
        new RegExp(`${storedReason}.*gave-way\\.txt`),
      );
      rmSync(join(dataDir, 'gave-way.txt'));
      await using member = await startStored(dataDir);
      const { stdout } = await command(member.clientAddress, 'get', '', '--prefix', '--count-only');
      assert.equal(JSON.parse(stdout.toString()).count, 1);
    });
  });
}

for (const release of releasesSince('1.4.0')) {
  describe(`files that ${release} writes and 1.3 did not`, () => {
    test('an agent knows that it was shut down gracefully', onLinux, async (t) => {
      assert.equal((await storedHost(t, release).host.machine()).wasStoppedCleanly, true);
    });

    test('an installation skips what the last dry run of apt has skipped', onLinux, async (t) => {
      const { root } = storedHost(t, release);
      const { env } = await apt(root.bareEnv, join(root.path, 'apt')).installation([], []);
      assert.match(readFileSync(env.APT_CONFIG, 'utf8'), /Package-Blacklist \{ "libbad\$"; \}/);
    });

    test('an invitation carries the extended certificate of a running member', (t) => {
      assert.deepEqual(
        decodeInvitation(storedHost(t, release).root.read('invitation')),
        invitation,
      );
    });

    test('a host from init knows that its member has always been alone', async (t) => {
      const paths = pathsBelow(storedDirectory(t, release, 'first-host'));
      assert.equal(await pastMembership(paths), 'single');
    });

    test('a host knows that its cluster has had other members', async (t) => {
      assert.equal(await pastMembership(pathsBelow(storedHost(t, release).root.path)), 'multiple');
    });

    test('a removed member stays down while its former peers are unreachable', async (t) => {
      await assert.rejects(
        startStored(storedDirectory(t, release, 'removed')).then((member) => member.close()),
        /member a was removed from the cluster.*gave-way\.txt/,
      );
    });
  });
}

for (const release of releasesSince('1.5.0')) {
  describe(`files that ${release} writes and 1.4 did not`, () => {
    test('an agent knows how the command of a run has exited', onLinux, async (t) => {
      const runs = await storedHost(t, release).host.runs.list();
      assert.deepEqual(
        runs.map(({ label, stage, error }) => ({ label, stage, error })),
        [{ ...storedRun, stage: 'exited' }],
      );
    });

    test("an nginx server list distinguishes Lockstep's marks from an operator's", (t) => {
      const list = parseServerList(storedHost(t, release).root.read('web.servers'), 'web.servers');
      assert.deepEqual(
        serversIn(list).map(({ mark, isDisabled }) => (isDisabled ? 'disabled' : mark)),
        ['drained', 'failing', 'disabled', undefined],
      );
    });
  });
}

for (const release of releasesSince('2.0.0')) {
  test(`the trial boots of ${release} already have the kernel options for dracut`, async (t) => {
    assert.equal(await areTrialSettingsCurrent(storedDirectory(t, release, 'host')), true);
  });
}
