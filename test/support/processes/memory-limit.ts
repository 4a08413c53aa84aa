import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { atExit, type ProgramOptions } from './processes.ts';

export interface MemoryLimit {
  /** False if only the heap is limited, because this process can't create a cgroup. */
  readonly isReal: boolean;
  readonly options: Pick<ProgramOptions, 'cgroup' | 'variables'>;
}

/** Returns the options for one program at a time on a host with this much memory. */
export function memoryLimit(mebibytes: number): MemoryLimit {
  const cgroup = limitedCgroup(mebibytes * 2 ** 20);
  if (cgroup !== undefined) return { isReal: true, options: { cgroup } };
  // What Node chooses, except below 512 MiB, where it allows more than a member plans to use.
  const old = mebibytes < 512 ? 0.75 * mebibytes - 6 : mebibytes / 2;
  const heap = `--max-old-space-size=${old} --max-semi-space-size=${mebibytes / 128}`;
  return { isReal: false, options: { variables: { NODE_OPTIONS: heap } } };
}

/** Creates a cgroup below that of this process, so that its other limits still apply. */
function limitedCgroup(bytes: number): string | undefined {
  try {
    const own = readFileSync('/proc/self/cgroup', 'utf8');
    const version1 = /^\d+:memory:(.*)$/m.exec(own)?.[1];
    const parent = version1 === undefined ? /^0::(.*)$/m.exec(own)?.[1] : `memory${version1}`;
    const cgroup = mkdtempSync(join('/sys/fs/cgroup', parent, 'lockstep-test-'));
    atExit(() => rmdirSync(cgroup));
    const limits =
      version1 === undefined
        ? { 'memory.max': bytes, 'memory.swap.max': 0 }
        : { 'memory.limit_in_bytes': bytes, 'memory.memsw.limit_in_bytes': bytes };
    const files = Object.keys(limits).filter((file) => existsSync(join(cgroup, file)));
    for (const file of files) writeFileSync(join(cgroup, file), String(limits[file]));
    return files.length > 0 ? cgroup : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns a running process's peak resident memory since the last call, in MiB. It excludes the
 * program's files, which the kernel can drop.
 */
export function takePeakMebibytes(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
  const kibibytes = (name) => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(status)?.[1]);
  return Math.round((kibibytes('VmHWM') - kibibytes('RssFile') - kibibytes('RssShmem')) / 1024);
}
