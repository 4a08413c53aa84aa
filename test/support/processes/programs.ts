import { spawnSync } from 'node:child_process';
import { onLinux } from './on-linux.ts';

interface SkipOption {
  readonly skip: string | false;
}

export function isInstalled(program: string): boolean {
  return spawnSync('/bin/sh', ['-c', 'command -v "$0"', program]).status === 0;
}

/**
 * Returns the options of a test that needs programs beyond Node and the POSIX utilities. Without
 * them, the test is reported as skipped, which is a failure in CI.
 */
export function withPrograms(...programs: readonly string[]): SkipOption {
  const missing = programs.filter((program) => !isInstalled(program));
  return { skip: missing.length > 0 && `needs ${missing.join(' and ')}` };
}

/** Like {@link withPrograms}, for programs that work as the test expects only on Linux. */
export function withLinuxPrograms(...programs: readonly string[]): SkipOption {
  return { skip: onLinux(programs.join(' and ')).skip || withPrograms(...programs).skip };
}
