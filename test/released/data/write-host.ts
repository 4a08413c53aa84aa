/** Writes the files that a release keeps on a host, below a simulated root directory. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { addGrub } from '../../../recipes/reboot-coordinator/test/support/fake-grub.ts';
import { FakeRoot } from '../../../recipes/reboot-coordinator/test/support/fake-root.ts';
import { atExit, lockstep } from '../../support/processes/processes.ts';
import { releasedCommand as command, released, releasedModule } from './latest.ts';
import {
  canaryUpdates,
  invitation,
  joinToken,
  storedPackages,
  storedRun,
  storedSlot,
} from './stored-values.ts';

const { LinuxHost, switchTrialsOn } = released.rebootNode;

/** Returns the root directory. */
export async function writeHost(endpoints: string): Promise<string> {
  const root = new FakeRoot({ after: atExit });
  await writeAgentFiles(root);
  await writeRunFiles(root);
  await writeServerList(root);
  await writeFollowedFiles(root, endpoints);
  await writeSkippedPackages(root);
  await writeSetupFiles(root);
  rmSync(join(root.path, 'programs'), { recursive: true });
  return root.path;
}

/** Leaves a drained host that has installed updates, and is about to boot a kernel on trial. */
async function writeAgentFiles(root: FakeRoot): Promise<void> {
  addGrub(root);
  root.write('proc/sys/kernel/random/boot_id', '11111111-1111-4111-8111-111111111111\n');
  const { signal } = new AbortController();
  const system = { root: root.path, env: root.env, signal };
  const { StateDirectory } = await releasedModule(
    'recipes/reboot-coordinator/src/linux/agent/state-directory.ts',
  );
  const state = await StateDirectory.open(join(root.path, 'state'));
  root.write('credential', state.credential);
  await switchTrialsOn(system);
  const host = new LinuxHost({
    ...system,
    stateDirectory: state.path,
    trialBoot: true,
    install: 'command:echo installed',
    drainCommand: 'true',
    rebootCommand: 'true',
  });
  const withPackages = { ...storedSlot, packages: storedPackages };
  for (const result of [
    await host.drain(withPackages, signal),
    await host.installer?.install(withPackages, signal),
    await host.reboot(storedSlot, signal),
  ]) {
    assert.deepEqual(result, { isDone: true });
  }
  await host.recordCleanStop(true);
  await state.close();
}

/** Leaves a run whose command has exited, but which the agent has yet to verify. */
async function writeRunFiles(root: FakeRoot): Promise<void> {
  const runs = 'recipes/reboot-coordinator/src/linux/runs';
  const { RunInbox } = await releasedModule(`${runs}/run-inbox.ts`);
  const { RunCaller } = await releasedModule(`${runs}/run-caller.ts`);
  const stateDirectory = join(root.path, 'state');
  const inbox = new RunInbox(stateDirectory);
  await inbox.open(() => {}, AbortSignal.abort());
  const caller = await RunCaller.submit(stateDirectory, storedRun.label);
  const [{ id }] = await inbox.list();
  await inbox.reply(id, { kind: 'start' });
  await caller.recordCommand(process.pid);
  await caller.recordExit(storedRun.error);
}

/** Leaves an nginx server list in which `lockstep reboot nginx` has marked two servers. */
async function writeServerList(root: FakeRoot): Promise<void> {
  const { formatServerList, parseServerList, withMarks } = await releasedModule(
    'recipes/reboot-coordinator/src/nginx/server-list.ts',
  );
  const lines = ['web-1:80', 'web-2:80', 'web-3:80 down', 'web-4:80'].map(
    (one) => `server ${one};`,
  );
  const marks = { 'web-1': 'drained', 'web-2': 'failing' };
  const list = withMarks(parseServerList(lines.join('\n'), 'web.servers'), (host) => marks[host]);
  root.write('web.servers', formatServerList(list));
}

/** Leaves a directory that `lockstep files` has filled. */
async function writeFollowedFiles(root: FakeRoot, endpoints: string): Promise<void> {
  for (const args of [
    ['put', 'config/db', 'db-1'],
    ['files', 'config/', join(root.path, 'config'), '--once'],
  ]) {
    const { code, stderr } = await lockstep([...args, '--endpoints', endpoints], { command });
    assert.equal(code, 0, stderr);
  }
}

/** Leaves the result of a dry run in which a fake unattended-upgrade has offered a blocked package. */
async function writeSkippedPackages(root: FakeRoot): Promise<void> {
  const { apt } = await releasedModule('recipes/reboot-coordinator/src/linux/packages/apt.ts');
  root.program(
    'unattended-upgrade',
    `if grep -q libbad "$APT_CONFIG"; then echo 'No packages found that can be upgraded'; exit; fi
    echo 'Packages that will be upgraded: libbad'
    echo 'libbad 1 all none < 2 all none /libbad.deb'`,
  );
  const blocked = [canaryUpdates.blockedPackage];
  const { signal } = new AbortController();
  const { skipped } = await apt(root.env, join(root.path, 'apt')).list(blocked, signal);
  assert.deepEqual(skipped, blocked);
}

/** Calls the release's own functions, because `init` and `join` would change this machine. */
async function writeSetupFiles(root: FakeRoot): Promise<void> {
  const { encodeToken } = await releasedModule('cli/src/reboots/setup/join-token.ts');
  root.write('join-token', encodeToken(joinToken));
  const { encodeInvitation } = await releasedModule('cli/src/cluster/setup/invitation.ts');
  root.write('invitation', encodeInvitation(invitation));
  const { pathsBelow } = await releasedModule('cli/src/host-files/paths.ts');
  const { recordMembership } = await releasedModule('cli/src/setup/membership-record.ts');
  recordMembership(pathsBelow(root.path), true);
}
