import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { readSmallFile } from './small-file.ts';

/** Returns the time since the boot to which the boot ID belongs; undefined if it cannot be read. */
export async function readUptimeMs(root = '/'): Promise<number | undefined> {
  const textOf = (path: string): Promise<string | undefined> =>
    readSmallFile(join(root, path)).catch(() => undefined);
  return uptimeMsIn({
    uptime: await textOf('proc/uptime'),
    init: await textOf('proc/1/stat'),
    isBootIdMounted: await isMountedOver(root, 'sys/kernel/random/boot_id'),
    isUptimeMounted: await isMountedOver(root, 'uptime'),
  });
}

export interface BootTimes {
  /** The text of `/proc/uptime`. */
  readonly uptime: string | undefined;
  /** The text of `/proc/1/stat`. */
  readonly init: string | undefined;
  /**
   * Whether a container's own boot ID is mounted over the kernel's, as in systemd-nspawn and LXC.
   */
  readonly isBootIdMounted: boolean;
  /** Whether a container's own uptime is mounted over the kernel's, as with lxcfs. */
  readonly isUptimeMounted: boolean;
}

/**
 * Returns the time since the boot, including suspended time. A container with a boot ID of its own
 * has booted when its process 1 started.
 */
export function uptimeMsIn(times: BootTimes): number | undefined {
  const { uptime = '', init = '', isBootIdMounted, isUptimeMounted } = times;
  const uptimeMs = Number.parseFloat(uptime) * 1000;
  if (!Number.isFinite(uptimeMs)) return undefined;
  if (!isBootIdMounted || isUptimeMounted) return uptimeMs;
  // Format: pid (name) state parent ... The name may contain parentheses and spaces. The start time
  // is field 22.
  const ticks = Number(init.slice(init.lastIndexOf(')') + 2).split(' ')[19]);
  return Number.isFinite(ticks) ? uptimeMs - ticks * msPerTick : undefined;
}

/** The unit of times in `/proc/PID/stat`, on all architectures on which Node runs. */
const msPerTick = 10;

/** Returns whether another file is mounted over this `/proc` entry. */
async function isMountedOver(root: string, name: string): Promise<boolean> {
  const folder = join(root, 'proc');
  const [file, proc] = await Promise.all([stat(join(folder, name)), stat(folder)]).catch(() => []);
  return file?.dev !== proc?.dev;
}
