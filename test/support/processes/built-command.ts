/**
 * The built `lockstep` command. Tests that import this file wait for the build, others start
 * before.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { builtExecutable } from '../../runner/environment.ts';

export const builtCommand = fileURLToPath(new URL('../../../cli/bin/lockstep.js', import.meta.url));

/**
 * The body of a shell script named `lockstep`. It runs the single executable if the runner has
 * built one.
 */
export function lockstepScript(): string {
  const executable = builtExecutable();
  const words = executable === undefined ? [process.execPath, builtCommand] : [executable];
  return `exec ${words.map((word) => `'${word}'`).join(' ')} "$@"`;
}

export function spawnLockstep(
  args: readonly string[],
  env: Record<string, string> = {},
): ChildProcess {
  return spawn(process.execPath, [builtCommand, ...args], {
    env: { ...process.env, ...env },
    stdio: 'pipe',
  });
}

export async function ended(child: ChildProcess): Promise<number | string> {
  const [code, signal] = await once(child, 'close');
  return code ?? signal;
}
