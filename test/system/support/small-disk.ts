import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { atExit, temporaryDirectory } from '../../support/processes/processes.ts';

export interface SmallDisk {
  readonly directory: string;
  /** Describes the method, for the test output. */
  readonly kind: string;
  /** Fills the disk for the process `pid`. */
  fill(pid: number): void;
  free(): void;
}

/**
 * Returns a small file system if this user may mount one. Otherwise returns a directory with a
 * limit on the file size of the process, which makes the same writes fail.
 */
export function smallDisk(mebibytes: number): SmallDisk {
  const directory = temporaryDirectory();
  return mounted(directory, mebibytes) ? fileSystem(directory) : sizeLimit(directory);
}

function mounted(directory: string, mebibytes: number): boolean {
  try {
    const options = ['-t', 'tmpfs', '-o', `size=${mebibytes}m`, 'tmpfs', directory];
    execFileSync('mount', options, { stdio: 'ignore' });
  } catch {
    return false;
  }
  atExit(() => execFileSync('umount', ['-l', directory], { stdio: 'ignore' }));
  return true;
}

function fileSystem(directory: string): SmallDisk {
  const ballast = join(directory, 'ballast');
  return {
    directory,
    kind: 'a full file system',
    fill() {
      const chunk = new Uint8Array(64 * 1024);
      try {
        for (;;) writeFileSync(ballast, chunk, { flag: 'a' });
      } catch (error) {
        const isFull = error instanceof Error && 'code' in error && error.code === 'ENOSPC';
        if (!isFull) throw error;
      }
    },
    free: () => rmSync(ballast, { force: true }),
  };
}

function sizeLimit(directory: string): SmallDisk {
  return {
    directory,
    kind: 'a limit on the size of files',
    fill(pid) {
      execFileSync('prlimit', ['--pid', String(pid), '--fsize=65536'], { stdio: 'ignore' });
    },
    // The limit ends with the process.
    free: () => {},
  };
}
