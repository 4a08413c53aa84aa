import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../support/processes/installed-package.ts';

export const hasMicromamba = spawnSync('micromamba', ['--version']).status === 0;

/**
 * Installs a package of conda-forge below `node_modules`, once. Returns the path of one of its
 * programs.
 */
export async function installFromCondaForge(
  name: string,
  version: string,
  program: string,
): Promise<string> {
  const folder = join(import.meta.dirname, `../../node_modules/.cache/${name}-${version}`);
  const path = join(folder, 'bin', program);
  const what = ['--override-channels', '--channel', 'conda-forge', `${name}=${version}`];
  if (!existsSync(path)) await run('micromamba', ['create', '--yes', '--prefix', folder, ...what]);
  return path;
}
