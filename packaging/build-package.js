// What the scripts for the packages and archives have in common.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { manifestIn, root } from './libraries.js';
import { repositoryUrl } from './repository.js';

/**
 * Calls `build` with an empty temporary folder, and prints the paths of the files that it returns.
 *
 * `--output DIR` is the folder for the result, by default dist/packages. `--repository URL` is as in release.js.
 */
export function buildPackage(build, { needsExecutable = true } = {}) {
  return exitOnError(async () => {
    const { values } = parseArgs({
      options: {
        executable: { type: 'string', default: join(root, 'dist/executable/lockstep') },
        output: { type: 'string', default: join(root, 'dist/packages') },
        repository: { type: 'string' },
      },
    });
    const executable = resolve(values.executable);
    if (needsExecutable && !existsSync(executable)) {
      throw new Error(`${executable} does not exist; build it with: npm run build:executable`);
    }
    const repository = repositoryUrl(values.repository);
    const output = resolve(values.output);
    await mkdir(output, { recursive: true });
    const { version, description, license } = await manifestIn(root);
    const folder = await mkdtemp(join(tmpdir(), 'lockstep-package-'));
    // The folders in a package have the mode 0755.
    process.umask(0o022);
    try {
      const options = { executable, output, repository, version, description, license };
      console.log(await build(folder, options));
    } finally {
      await rm(folder, { recursive: true });
    }
  });
}

/** Prints the message of an error without its stack. */
export async function exitOnError(work) {
  try {
    await work();
  } catch (error) {
    console.error(error.message);
    process.exitCode = 1;
  }
}

/** @throws Error if a program is missing that Debian has in the package `debianPackage`. */
export function requireTool(program, debianPackage, alternative = '') {
  if (spawnSync(program, ['--version']).error === undefined) return;
  throw new Error(
    `${program} is not installed; on Debian, run "apt-get install ${debianPackage}"${alternative}`,
  );
}

export function runTool(program, args, debianPackage) {
  requireTool(program, debianPackage);
  execFileSync(program, args, { stdio: ['ignore', 'ignore', 'inherit'] });
}

/** Writes the files `names` of `folder` to a .tar.gz. */
export function writeArchive(file, folder, names) {
  const attributes = ['--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go=rX'];
  runTool('tar', ['-C', folder, ...attributes, '-czf', file, ...names], 'tar');
}
