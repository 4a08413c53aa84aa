/** Writes the files that an agent with `--install dnf` keeps in its state directory. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { FakeRoot } from '../../../recipes/reboot-coordinator/test/support/fake-root.ts';
import { atExit } from '../../support/processes/processes.ts';
import { releasedModule } from './latest.ts';
import { dnfPackages, ownChangeAt } from './stored-values.ts';

const packagesFolder = 'recipes/reboot-coordinator/src/linux/packages';

/** Returns a directory whose `dnf` folder is left from an installation that filled the disk. */
export async function writeDnfFiles(): Promise<string> {
  const { Dnf } = await releasedModule(`${packagesFolder}/dnf.ts`);
  const { DiskFullRetry } = await releasedModule(`${packagesFolder}/disk-full-retry.ts`);
  const { OwnChange } = await releasedModule(`${packagesFolder}/own-change.ts`);
  const root = new FakeRoot({ after: atExit });
  const rows = dnfPackages.map((one) => ` ${one.replace('=', ' x86_64 ')} updates 1 M`);
  const summary = ['Transaction Summary', `Upgrade ${rows.length} Packages`];
  root.write('transaction', ['Upgrading:', ...rows, ...summary, ''].join('\n'));
  root.program(
    'dnf',
    `case "$*" in *--downloadonly*) cat '${root.path}/transaction' ;; *upgrade) exit 1 ;; esac`,
  );
  const folder = join(root.path, 'dnf');
  const dnf = new Dnf(root.env, folder, () => {});
  const { packages } = await dnf.list([], new AbortController().signal);
  assert.deepEqual(packages, dnfPackages);
  const { words, env } = await dnf.installation(packages, []);
  assert.equal(spawnSync(words[0], words.slice(1), { env: { ...root.env, ...env } }).status, 1);
  await new DiskFullRetry(folder).set(packages);
  await new OwnChange(folder).set(ownChangeAt);
  for (const name of ['programs', 'transaction'])
    rmSync(join(root.path, name), { recursive: true });
  return root.path;
}
