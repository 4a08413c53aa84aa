/**
 * Detects whether dpkg, dnf or rpm is running or was interrupted. Takes no locks, so it can't make
 * an installation fail.
 */
import type { BigIntStats } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import type { Obstacle } from '../../agent/host.ts';
import { durationText } from '../../policy/duration-text.ts';
import { namesText, oneLine } from '../../system/format-text.ts';
import { listFolder, textOf } from '../../system/host-files.ts';
import { resolveInRoot } from '../../system/resolve-in-root.ts';
import { readUptimeMs } from '../../system/uptime.ts';
import { whyKernelUnfinished } from '../boot/missing-initramfs.ts';

/**
 * The files that these programs lock while they change packages. apt holds the first one between
 * its runs of dpkg, too.
 */
const lockFiles = [
  { program: 'dpkg', path: '/var/lib/dpkg/lock-frontend' },
  { program: 'dpkg', path: '/var/lib/dpkg/lock' },
  { program: 'unattended-upgrades', path: '/run/unattended-upgrades.lock' },
  { program: 'rpm', path: '/var/lib/rpm/.rpm.lock' },
  { program: 'rpm', path: '/usr/lib/sysimage/rpm/.rpm.lock' },
  { program: 'dnf', path: '/run/dnf/rpmtransaction.lock' },
] as const;

/** dnf 4 writes its PID to these files while it downloads or installs packages. */
const dnfPidFiles = ['/var/lib/dnf/rpmdb_lock.pid', '/var/cache/dnf/download_lock.pid'];

const rpmDatabases: readonly string[] = [
  '/var/lib/rpm/Packages',
  '/var/lib/rpm/rpmdb.sqlite',
  '/usr/lib/sysimage/rpm/rpmdb.sqlite',
];
const dpkgDatabase = '/var/lib/dpkg/status';

const clockSlackMs = 60_000;
/** How long a script or playbook may take between a package manager's run and its next step. */
export const quietMs = 2 * 60_000;

/** The files that change during an installation, but not during a query. */
export const packageFiles: readonly string[] = ['/boot/', dpkgDatabase, ...rpmDatabases];

/**
 * Matches a package in dpkg's status file whose state is between "not installed" and "installed".
 */
const unfinishedPackage =
  /^Package: (.*)\n(?:.+\n)*?Status: \S+ \S+ (?:half-installed|unpacked|half-configured|triggers-\w+)$/gm;

/** Returns when packages were last installed or removed, in milliseconds since 1970; 0 if never. */
export async function packagesChangedAt(root: string): Promise<number> {
  return Math.max(
    Number((await statOf(root, dpkgDatabase))?.mtimeMs ?? 0),
    await rpmChangedAt(root),
  );
}

/** The same for rpm alone. */
export async function rpmChangedAt(root: string): Promise<number> {
  // A killed transaction leaves its changes in SQLite's log. A query leaves that log empty.
  const logs = await Promise.all(rpmDatabases.map((path) => statOf(root, `${path}-wal`)));
  const databases = await Promise.all(rpmDatabases.map((path) => statOf(root, path)));
  const files = [...databases, ...logs.filter((log) => log?.size !== 0n)];
  return Math.max(...files.map((file) => Number(file?.mtimeMs ?? 0)));
}

/** Returns whether a wall-clock time falls within the current boot, as far as the host can tell. */
export async function isSinceBoot(root: string, at: number): Promise<boolean> {
  return at > Date.now() - ((await readUptimeMs(root)) ?? Date.now());
}

/**
 * Returns whether a file changed during this boot. A time in the future comes from a wrong clock.
 */
export async function changedInThisBoot(root: string, at: number): Promise<boolean> {
  return at < Date.now() + clockSlackMs && isSinceBoot(root, at);
}

/** Returns an obstacle if a package manager's run at this time may be part of unfinished work. */
export async function recentActivity(root: string, at: number): Promise<Obstacle | undefined> {
  // Use the absolute difference, so that a clock that jumps backward can't make the wait endless.
  if (Math.abs(Date.now() - at) >= quietMs || !(await isSinceBoot(root, at))) return undefined;
  const why = `the package manager was active less than ${durationText(quietMs)} ago and may not be finished`;
  return { cause: 'installing', why };
}

export async function packageObstacle(root: string): Promise<Obstacle | undefined> {
  const installing = await runningInstallation(root);
  if (installing !== undefined) return installing;
  const why = (await whyDpkgUnfinished(root)) ?? (await whyKernelUnfinished(root));
  if (why === undefined) return undefined;
  // Check the locks again, because the packages may be unfinished only because an installation has
  // just begun.
  return (await runningInstallation(root)) ?? { cause: 'half-installed', why };
}

async function runningInstallation(root: string): Promise<Obstacle | undefined> {
  // Fall back to our own /proc, because a container that mounts the host's files may lack the
  // host's /proc.
  const locks = await resolveInRoot(root, '/proc/locks')
    .then((path) => readFile(path, 'utf8'))
    .catch(() => readFile('/proc/locks', 'utf8'))
    .catch(() => '');
  for (const { program, path } of lockFiles) {
    const file = await statOf(root, path);
    const pid = file && (await holderOf(file, locks, root));
    if (pid === undefined) continue;
    const name = oneLine(await textOf(root, `/proc/${pid}/comm`), 50) || 'a process';
    return { cause: 'installing', why: `${program} is running: ${name} (${pid}) holds ${path}` };
  }
  for (const path of dnfPidFiles) {
    const [pid] = /^\d+/.exec(await textOf(root, path)) ?? [];
    // The file survives a power failure, after which another program may have that PID.
    const isHeld =
      pid !== undefined &&
      /dnf|yum|python/.test(await textOf(root, `/proc/${pid}/comm`)) &&
      (await isSinceBoot(root, Number((await statOf(root, path))?.mtimeMs)));
    if (isHeld) return { cause: 'installing', why: `dnf is running: process ${pid} holds ${path}` };
  }
  return undefined;
}

/**
 * Returns the ID of the process that has locked a file for writing. @param locks the text of
 * proc_locks(5).
 */
async function holderOf(
  file: BigIntStats,
  locks: string,
  root: string,
): Promise<string | undefined> {
  const rows = locks.matchAll(/^\d+: \w+ +\w+ +WRITE +(-?\d+) (\w+):(\w+):(\d+) /gm);
  for (const [, pid = '', major, minor, inode] of rows) {
    if (inode !== String(file.ino)) continue;
    if (deviceNumber(BigInt(`0x${major}`), BigInt(`0x${minor}`)) === file.dev) return pid;
    // Look through the process's open files too: on Btrfs and overlayfs, `/proc/locks` reports a
    // different device than `stat` does.
    for (const descriptor of await listFolder(root, `/proc/${pid}/fd`)) {
      const folder = await resolveInRoot(root, `/proc/${pid}/fd`);
      const open = await stat(`${folder}/${descriptor}`, { bigint: true }).catch(() => undefined);
      if (open?.dev === file.dev && open.ino === file.ino) return pid;
    }
  }
  return undefined;
}

/** Encodes a device as `stat` does on Linux. */
function deviceNumber(major: bigint, minor: bigint): bigint {
  return (minor & 0xffn) | (major << 8n) | ((minor >> 8n) << 20n);
}

function statOf(root: string, path: string): Promise<BigIntStats | undefined> {
  return resolveInRoot(root, path)
    .then((found) => stat(found, { bigint: true }))
    .catch(() => undefined);
}

async function whyDpkgUnfinished(root: string): Promise<string | undefined> {
  const advice = 'run "dpkg --configure -a"';
  // dpkg journals its steps in these files, and merges them into its database when it ends.
  const journal = await listFolder(root, '/var/lib/dpkg/updates');
  if (journal.some((name) => /^\d+$/.test(name))) return `dpkg was interrupted; ${advice}`;
  let database: string;
  try {
    database = await readFile(await resolveInRoot(root, dpkgDatabase), 'utf8');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return code === 'ENOENT' ? undefined : `cannot read the dpkg database: ${message}`;
  }
  const names = [...database.matchAll(unfinishedPackage)].map(([, name = '']) => name);
  if (names.length === 0) return undefined;
  return `dpkg has not finished installing ${namesText(names)}; ${advice}, or if the package itself is broken, install another version of it`;
}
