/**
 * On RHEL-family hosts, a kernel's package script adds its boot entry before it builds the
 * initramfs. rpm keeps no record of whether that script finished, so look at its result.
 */
import { stat } from 'node:fs/promises';
import { hasPath } from '../../system/host-files.ts';
import { resolveInRoot } from '../../system/resolve-in-root.ts';
import { readBootEntries } from './boot-entries.ts';
import { grubKernel } from './grub-menu.ts';

/**
 * Returns why the default kernel would fail to boot, and the repair; undefined if it looks fine.
 */
export async function whyKernelUnfinished(root: string): Promise<string | undefined> {
  for (const { initrd } of await readBootEntries(root)) {
    const [, kernel] = /\/initramfs-(\d[\w.+~^-]*)\.img\b/.exec(initrd) ?? [];
    if (kernel === undefined || !(await hasPath(root, `/boot/vmlinuz-${kernel}`))) continue;
    const image = `/boot/initramfs-${kernel}.img`;
    if ((await sizeOf(root, image)) > 0 || (await grubKernel(root)) !== kernel) continue;
    return `the default kernel has no initramfs, so it would not boot; run "dracut --force ${image} ${kernel}", or remove that kernel`;
  }
  return undefined;
}

function sizeOf(root: string, path: string): Promise<number> {
  return resolveInRoot(root, path)
    .then(async (found) => (await stat(found)).size)
    .catch(() => 0);
}
