import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { installEnvironment } from '../runner/environment.ts';
import { cached } from './cache.ts';
import { releasedCommit, root } from './history.ts';
import { latestRelease } from './releases.ts';

const execute = promisify(execFile);

/** The text of this file, as an input of what it makes. */
export const checkoutRecipe: string = readFileSync(new URL(import.meta.url), 'utf8');

/**
 * Returns a folder with the files of the latest release and all dependencies of its lock file. Nothing is built there. All test
 * runs share the folder, so a test that builds in it takes a copy.
 *
 * @throws {Error} if the history lacks the commit; see `noHistory`.
 */
export async function releasedCheckout(): Promise<string> {
  const id = releasedCommit();
  return cached({
    name: `checkout-${latestRelease}`,
    // Some dependencies are programs for one platform.
    inputs: [id, checkoutRecipe, process.platform, process.arch],
    make: async (folder) => {
      await extract(id, folder);
      await install(folder, ['--include=dev']);
    },
  });
}

/** Writes the files of a commit into an existing folder. */
export async function extract(id: string, folder: string): Promise<void> {
  const archive = join(folder, 'sources.tar');
  await execute('git', ['archive', '--output', archive, id], { cwd: root });
  await execute('tar', ['-xf', archive, '-C', folder]);
  await rm(archive);
}

/** Installs the dependencies of the lock file in a folder. Runs no script, because one of them builds everything. */
export async function install(folder: string, flags: readonly string[]): Promise<void> {
  // `npm test -w PACKAGE` passes its selection on to other runs of npm.
  const selection = /^npm_config_(workspaces?|include_workspace_root|local_prefix)$/i;
  const env = Object.fromEntries(
    Object.entries(installEnvironment()).filter(([name]) => !selection.test(name)),
  );
  const args = ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund', ...flags];
  await execute('npm', args, { cwd: folder, env });
}
