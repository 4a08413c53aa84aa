import { stat } from 'node:fs/promises';
import { release } from 'node:os';
import { hasPath, listFolder, textOf } from '../../system/host-files.ts';
import { resolveInRoot } from '../../system/resolve-in-root.ts';
import { changedInThisBoot } from '../packages/package-state.ts';
import { kernelOfPath } from './boot-entries.ts';
import { grubKernel } from './grub-menu.ts';
import { compareKernels, flavorOf } from './kernel-versions.ts';

export interface Kernels {
  readonly running: string;
  /** The newest installed kernel of the running flavor. */
  readonly newest: string;
  /** The kernel that the boot loader will start, or else the newest. */
  readonly next: string;
}

/**
 * Files that identify a container, which runs its host's kernel regardless of what it has
 * installed.
 */
const containerMarkers = ['/run/systemd/container', '/run/.containerenv', '/.dockerenv'];

/** Backups and signatures that packages or administrators leave next to a kernel. */
const nonKernelSuffix = /(?:\.(?:old|bak|orig|sig|hmac|dpkg-\w+|rpm\w+)|~)$/;

export async function isContainer(root: string): Promise<boolean> {
  for (const mark of containerMarkers) if (await hasPath(root, mark)) return true;
  return false;
}

export async function runningKernel(root: string): Promise<string> {
  return (await textOf(root, '/proc/sys/kernel/osrelease')).trim() || release();
}

/**
 * Returns the running, newest and next kernels; undefined if the host doesn't boot from its own
 * `/boot`, as in a container.
 */
export async function readKernels(root: string): Promise<Kernels | undefined> {
  if (await isContainer(root)) return undefined;
  const running = await runningKernel(root);
  const installed = (await listFolder(root, '/boot'))
    .flatMap((name) => (nonKernelSuffix.test(name) ? [] : (kernelOfPath(name) ?? [])))
    .sort(compareKernels);
  const newest = installed.findLast((kernel) => flavorOf(kernel) === flavorOf(running));
  if (newest === undefined) return undefined;
  const chosen = await grubKernel(root);
  return { running, newest, next: installed.find((kernel) => kernel === chosen) ?? newest };
}

/**
 * Returns whether the next boot would start a newer kernel that was installed during this boot. If
 * it was there before, the last boot didn't start it, and another one wouldn't either.
 */
export async function isNewInThisBoot({ running, next }: Kernels, root: string): Promise<boolean> {
  if (compareKernels(next, running) <= 0) return false;
  // rpm preserves the modification time from the package.
  const installedAt = await resolveInRoot(root, `/boot/vmlinuz-${next}`)
    .then(async (path) => (await stat(path)).ctimeMs)
    .catch(() => 0);
  return changedInThisBoot(root, installedAt);
}

/** Returns why the host does not run its newest kernel, and what to do; undefined if it does. */
export function olderKernelText({ running, newest, next }: Kernels): string | undefined {
  if (compareKernels(running, newest) >= 0) return undefined;
  const fact = `it is running kernel ${running} although ${newest} is installed`;
  return compareKernels(next, running) > 0
    ? `${fact}, and no source reports that a reboot is needed; to reboot it, run: lockstep reboot now HOST`
    : `${fact}, because its boot loader defaults to ${next}; change the default or remove ${newest}`;
}
