/** Writes the files that 1.2 keeps on a host, below a simulated root directory. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { addGrub } from '../../../recipes/reboot-coordinator/test/support/fake-grub.ts';
import { FakeRoot } from '../../../recipes/reboot-coordinator/test/support/fake-root.ts';
import { atExit, lockstep } from '../../support/processes.ts';
import { releasedCheckout } from '../checkout.ts';
import { latestRelease } from '../releases.ts';
import { releasedCommand as command, released } from './latest.ts';
import { joinToken, storedPackages, storedSlot } from './stored-values.ts';

const { LinuxHost, StateDirectory, switchTrialsOn } = released.rebootNode;

/** Returns the root directory. */
export async function writeHost(endpoints: string): Promise<string> {
  const root = new FakeRoot({ after: atExit });
  await writeAgentFiles(root);
  await writeFollowedFiles(root, endpoints);
  root.write('join-token', await encodedToken());
  rmSync(join(root.path, 'programs'), { recursive: true });
  return root.path;
}

/** Leaves a drained host that has installed updates, and is about to boot a kernel on trial. */
async function writeAgentFiles(root: FakeRoot): Promise<void> {
  addGrub(root);
  root.write('proc/sys/kernel/random/boot_id', '11111111-1111-4111-8111-111111111111\n');
  const { signal } = new AbortController();
  const system = { root: root.path, env: root.env, signal };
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
  await state.close();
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

/** Calls the release's own function, because `lockstep reboot init` would change this machine. */
async function encodedToken(): Promise<string> {
  const sources = await releasedCheckout(latestRelease);
  const file = pathToFileURL(join(sources, 'cli/src/reboots/set-up/token.ts'));
  return (await import(file.href)).encodeToken(joinToken);
}
