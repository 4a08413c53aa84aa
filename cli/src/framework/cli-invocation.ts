/**
 * How to invoke the CLI, both for the process itself and for a user who pastes a suggestion into a
 * shell.
 */

import { realpathSync } from 'node:fs';
import { basename, delimiter, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellQuoted } from '@lockstep/client/internal/base';
import type { Io } from './io.ts';
import { quotedArgument } from './shell-syntax.ts';

/** The single executable bundles Node and the CLI in one file. */
export function isSingleExecutable(): boolean {
  return process.getBuiltinModule?.('node:sea')?.isSea() === true;
}

/** Returns the CLI's entry script; undefined for the single executable. */
export function cliScript(): string | undefined {
  if (isSingleExecutable()) return undefined;
  return fileURLToPath(new URL('../../bin/lockstep.js', import.meta.url));
}

/**
 * Returns how to run the CLI from another shell in this directory: `lockstep` if it is on the PATH,
 * otherwise its path.
 */
export function cliInvocation(
  env: Io['env'],
  program: string = isSingleExecutable() ? process.execPath : (process.argv[1] ?? ''),
  folder: string = process.cwd(),
  platform: string = process.platform,
): string {
  const file = realPathOf(program);
  if (file === undefined) return 'lockstep';
  // Ignore npm's .bin folders, which are on the PATH only for processes that npm starts.
  const paths = (env.PATH ?? '')
    .split(delimiter)
    .filter((path) => env.npm_command === undefined || basename(path) !== '.bin');
  const found = paths.map((path) => realPathOf(join(path, 'lockstep'))).find(Boolean);
  if (found === file) return 'lockstep';
  // Resolve a symlink named etcd, because under that name the CLI can only run `serve`.
  const path = resolve(basename(program) === 'etcd' ? file : program);
  const near = relative(folder, path);
  // Windows doesn't run scripts by their first line.
  if (platform === 'win32')
    return `node ${quotedArgument(near.startsWith('..') ? path : near, platform)}`;
  if (near.startsWith('..')) return shellQuoted(path);
  return shellQuoted(near === basename(near) ? `./${near}` : near);
}

function realPathOf(path: string): string | undefined {
  try {
    return realpathSync(path);
  } catch {
    return undefined;
  }
}
