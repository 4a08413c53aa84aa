import type { SystemName } from './model.ts';

/**
 * Returns a command that runs a member with `diskMs` added to each of its durable writes. strace
 * stops the member only at those calls, and `-D` leaves it the process ID that the benchmark knows.
 */
export function withSlowDisk(
  command: readonly [string, ...string[]],
  name: SystemName,
  diskMs: number,
): readonly [string, ...string[]] {
  if (diskMs === 0) return command;
  // Lockstep opens its log with O_DSYNC, so the write itself syncs.
  const calls = name === 'etcd' ? 'fdatasync,fsync' : 'fdatasync,fsync,pwrite64,pwritev';
  const inject = `--inject=${calls}:delay_exit=${diskMs * 1_000}`;
  return [
    'strace',
    '-D',
    '-fqq',
    '--seccomp-bpf',
    '-o/dev/null',
    `--trace=${calls}`,
    inject,
    ...command,
  ];
}
