import { createHmac } from 'node:crypto';
import { HostError } from './host-error.ts';
import { resolveInRoot } from './resolve-in-root.ts';
import { readRequiredFile } from './small-file.ts';

/**
 * The application ID that FleetLock clients use to hash the machine ID. With the same value, a host
 * keeps its ID when it is migrated from FleetLock to an agent.
 */
const fleetLockApplication = Buffer.from('de35106b6ec24688b63afddaa156679b', 'hex');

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
  const remedy = 'run "systemd-machine-id-setup", or set a unique ID for this host with --id';
  const id = (await readRequiredFile(path, remedy)).trim();
  if (id === '') throw new HostError(`${path} is empty; ${remedy}`);
  if (id === 'uninitialized') {
    throw new HostError(
      `${path} is "uninitialized" because the first boot has not finished; ${remedy}`,
    );
  }
  if (!/^[0-9a-f]{32}$/i.test(id)) {
    throw new HostError(`${path} does not contain 32 hexadecimal digits; ${remedy}`);
  }
  if (/^0+$/.test(id)) throw new HostError(`${path} contains only zeros; ${remedy}`);
  return id.toLowerCase();
}
