import { createHash, createHmac } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { OtherCoordinator } from '../policy/records/imported-slots.ts';
import { resolveInRoot } from './resolve-in-root.ts';
import { readSmallFile } from './small-file.ts';

/** Thrown when this host is misconfigured. The message explains how to fix it. */
export class HostError extends Error {
  override readonly name = 'HostError';
}

/**
 * The application ID that FleetLock clients use to hash the machine ID. With the same value, a host
 * keeps its ID when it is migrated from FleetLock to an agent.
 */
const fleetLockApplication = Buffer.from('de35106b6ec24688b63afddaa156679b', 'hex');

const hardwareFiles = [
  'sys/class/dmi/id/product_uuid',
  'sys/firmware/devicetree/base/serial-number',
] as const;

/**
 * Returns the ID of a host in the fleet: a hash of the machine ID, which itself is confidential.
 * FleetLock clients send the same hash by default.
 *
 * @throws {HostError} if the machine ID is not 32 hexadecimal digits.
 */
export function applicationMachineId(machineId: string): string {
  if (!/^[0-9a-f]{32}$/i.test(machineId)) {
    throw new HostError(`"${machineId}" is not a valid machine ID: expected 32 hexadecimal digits`);
  }
  const key = Buffer.from(machineId, 'hex');
  const id = createHmac('sha256', key).update(fleetLockApplication).digest().subarray(0, 16);
  // Set the version and variant bits of a random UUID, as `sd_id128_get_machine_app_specific` does.
  id.writeUInt8((id.readUInt8(6) & 0x0f) | 0x40, 6);
  id.writeUInt8((id.readUInt8(8) & 0x3f) | 0x80, 8);
  return id.toString('hex');
}

/**
 * Reads the machine ID from `etc/machine-id` below `root`.
 *
 * @throws {HostError} if the file is missing or contains no valid machine ID.
 */
export async function readMachineId(root = '/'): Promise<string> {
  const path = await resolveInRoot(root, '/etc/machine-id');
  const fix = 'run "systemd-machine-id-setup", or set a unique ID for this host with --id';
  const id = (await read(path, fix)).trim();
  if (id === '') throw new HostError(`${path} is empty; ${fix}`);
  if (id === 'uninitialized') {
    throw new HostError(
      `${path} is "uninitialized" because the first boot has not finished; ${fix}`,
    );
  }
  if (!/^[0-9a-f]{32}$/i.test(id)) {
    throw new HostError(`${path} does not contain 32 hexadecimal digits; ${fix}`);
  }
  if (/^0+$/.test(id)) throw new HostError(`${path} contains only zeros; ${fix}`);
  return id.toLowerCase();
}

/**
 * Reads the boot ID from the kernel.
 *
 * @param file default `proc/sys/kernel/random/boot_id` below `root`.
 * @throws {HostError} if the file cannot be read or contains no valid boot ID.
 */
export async function readBootId(root = '/', file?: string): Promise<string> {
  const path = file ?? join(root, 'proc/sys/kernel/random/boot_id');
  const fix = 'the boot ID is required to detect reboots (is /proc mounted?)';
  const id = (await read(path, fix)).trim();
  if (!/^[\w.-]{1,128}$/.test(id)) {
    throw new HostError(
      `${path} does not contain a valid boot ID (a single word of letters and digits); ${fix}`,
    );
  }
  return id;
}

/**
 * Returns hashes of the hardware ID, which a cloned machine doesn't share: first the ID as read,
 * then its alternative forms. Empty if there is no ID or only root can read it.
 *
 * @param file defaults to `sys/class/dmi/id/product_uuid` under `root`, or the device tree's serial
 * number.
 */
export async function readHardwareIds(root = '/', file?: string): Promise<readonly string[]> {
  const paths = file === undefined ? hardwareFiles.map((path) => join(root, path)) : [file];
  for (const path of paths) {
    const text = (await readSmallFile(path).catch(() => undefined))?.replaceAll('\0', '').trim();
    if (text === undefined || /^[0f\s{}-]*$/i.test(text)) continue;
    return formsOf(text.toLowerCase()).map((id) =>
      createHash('sha256').update(`lockstep reboot ${id}`).digest('hex'),
    );
  }
  return [];
}

/**
 * Returns the forms in which firmware, kernels and tools print the same ID. They disagree on the
 * order of bytes in the first three fields of a UUID.
 */
function formsOf(id: string): readonly string[] {
  const digits = id.replaceAll(/[\s{}-]/g, '');
  if (!/^[0-9a-f]{32}$/.test(digits)) return [id];
  const bytes = Buffer.from(digits, 'hex');
  for (const [from, to] of [
    [0, 4],
    [4, 6],
    [6, 8],
  ]) {
    bytes.subarray(from, to).reverse();
  }
  return [...new Set([uuidText(digits), uuidText(bytes.toString('hex')), id])];
}

function uuidText(digits: string): string {
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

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

async function read(path: string, fix: string): Promise<string> {
  let text: string | undefined;
  try {
    text = await readSmallFile(path);
  } catch (error) {
    throw new HostError(`cannot read ${path} (${(error as Error).message}); ${fix}`);
  }
  if (text === undefined) throw new HostError(`${path} does not exist; ${fix}`);
  return text;
}

export interface ImportedHolder {
  readonly id: string;
  /** The ID in the other reboot coordinator, if different. */
  readonly was?: string | undefined;
}

/**
 * Converts the ID of a slot holder. Locksmith uses machine IDs; agents and FleetLock clients use a
 * hash of the machine ID.
 */
export function importedHolder(from: OtherCoordinator, id: string): ImportedHolder {
  return from === 'locksmith' && /^[0-9a-f]{32}$/i.test(id)
    ? { id: applicationMachineId(id), was: id }
    : { id };
}
