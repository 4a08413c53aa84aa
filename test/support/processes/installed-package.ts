/**
 * Projects outside the repository in which the package `lockstep` is installed, as users have them.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { installEnvironment } from '../../runner/environment.ts';
import { temporaryDirectory } from './processes.ts';

export const run = promisify(execFile);

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** Runs an npm command that may contact the registry. */
export function npm(
  args: readonly string[],
  cwd: string,
): Promise<{ stdout: string; stderr: string }> {
  return run('npm', args, { cwd, env: installEnvironment() });
}

/**
 * Builds the npm packages of the built working tree. Returns the paths of the tarballs, that of
 * `lockstep` first.
 */
export async function npmPackages(repository: string): Promise<string[]> {
  const flags = ['--output', temporaryDirectory(), '--repository', repository];
  const { stdout } = await run(process.execPath, [join(root, 'packaging/npm.js'), ...flags]);
  return stdout.trim().split('\n');
}

/** Creates an empty project and installs a tarball or a git URL in it. */
export async function projectWith(
  source: string,
  files: Readonly<Record<string, string>> = {},
): Promise<string> {
  const project = temporaryDirectory();
  write(project, { 'package.json': '{}', ...files });
  await npm(['install', '--no-audit', '--no-fund', source], project);
  return project;
}

/**
 * Creates a project with the tarballs of some folders of the repository, and with their
 * dependencies as the repository has locked them. Needs no registry.
 */
export async function projectWithPacked(folders: readonly string[]): Promise<string> {
  const project = temporaryDirectory();
  const modules = join(project, 'node_modules');
  for (const folder of folders) {
    const flags = ['--json', '--ignore-scripts', '--pack-destination', project];
    const { stdout } = await run('npm', ['pack', ...flags], { cwd: join(root, folder) });
    const [{ name, filename }] = JSON.parse(stdout);
    const own = join(modules, name);
    mkdirSync(own, { recursive: true });
    await run('tar', ['-xzf', join(project, filename), '-C', own, '--strip-components=1']);
    const { dependencies } = JSON.parse(readFileSync(join(own, 'package.json'), 'utf8'));
    for (const other of Object.keys(dependencies)) {
      cpSync(join(root, 'node_modules', other), join(modules, other), { recursive: true });
    }
  }
  symlinkSync(join(root, 'node_modules/@types'), join(modules, '@types'));
  write(project, { 'package.json': '{ "type": "module" }' });
  return project;
}

export function write(folder: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
}

/** Makes the packages of another node_modules available to a project that lacks them. */
export function addModules(project: string, from: string): void {
  for (const name of readdirSync(from)) {
    if (name.startsWith('.') || existsSync(join(project, 'node_modules', name))) continue;
    symlinkSync(join(from, name), join(project, 'node_modules', name));
  }
}

export function filesIn(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => statSync(join(folder, name)).isFile());
}

export function bytesIn(folder: string): number {
  return filesIn(folder).reduce((sum, file) => sum + statSync(join(folder, file)).size, 0);
}

/** The size of the installed `lockstep` package, whether it comes from a tarball or from Git. */
export const usualPackageBytes = 20_100_000;

/**
 * Catches a mistake such as a dependency that ships twice. After deliberate growth, raise `usual`.
 */
export function assertNotDoubled(bytes: number, usual: number): void {
  assert.ok(bytes < 1.75 * usual, `${bytes} bytes, instead of about ${usual}`);
}
