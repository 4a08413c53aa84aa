import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { readSmallFile } from './small-file.ts';

const hardwareFiles = [
  'sys/class/dmi/id/product_uuid',
  'sys/firmware/devicetree/base/serial-number',
] as const;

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
