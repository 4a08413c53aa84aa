// What the scripts for the packages and archives have in common.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { nodeOption, resolveNode, versionOfContainedNode } from './contained-node.js';
import { manifestIn, root } from './libraries.js';
import { repositoryUrl } from './repository.js';

export const builtExecutable = join(root, 'dist/executable/lockstep');

/** The programs that packages need besides tar, each with its Debian package. */
export const tools = { deb: ['dpkg-deb', 'dpkg'], rpm: ['rpmbuild', 'rpm'] };

/**
 * Calls `build` with an empty temporary folder, and prints the paths of the files that it returns.
 *
 * The executable is built anew unless `--executable PATH` names one. `--output DIR` is the folder
 * for the result, by default dist/packages. `--node` and `--repository` are as in release.js.
 */
export function buildPackage(build, { tool, needsExecutable = true } = {}) {
  return exitOnError(async () => {
    const { values } = parseArgs({
      options: {
        executable: { type: 'string' },
        node: nodeOption,
        output: { type: 'string', default: join(root, 'dist/packages') },
        repository: { type: 'string' },
      },
    });
    if (tool !== undefined) requireTool(...tool);
    const repository = repositoryUrl(values.repository);
    const executable = needsExecutable
      ? resolve(values.executable ?? buildExecutable(values.node))
      : undefined;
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

/** Builds the executable from the current sources, and returns its path. */
export function buildExecutable(givenNode) {
  if (process.platform !== 'linux') throw new Error('Linux packages can only be built on Linux');
  const node = resolveNode(givenNode);
  // Rejects an unsuitable Node before the slow steps.
  versionOfContainedNode(node);
  runScript('build');
  runScript('build:executable', '--node', node);
  return builtExecutable;
}

/** Runs an npm script, and returns its output. */
export function runScript(name, ...flags) {
  console.log(`npm run ${name}`);
  const args = ['run', '--silent', name, '--', ...flags];
  const { status, stdout, stderr } = spawnSync('npm', args, { cwd: root, encoding: 'utf8' });
  process.stderr.write(stderr ?? '');
  if (status !== 0) throw new Error(`${stdout ?? ''}"npm run ${name}" failed`);
  return stdout;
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

export function runTool(program, args) {
  execFileSync(program, args, { stdio: ['ignore', 'ignore', 'inherit'] });
}

/** Writes the files `names` of `folder` to a .tar.gz. */
export function writeArchive(file, folder, names) {
  const attributes = ['--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go=rX'];
  runTool('tar', ['-C', folder, ...attributes, '-czf', file, ...names]);
}
