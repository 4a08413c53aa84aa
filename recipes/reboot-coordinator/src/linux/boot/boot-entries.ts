/** Reads the entries of the Boot Loader Specification, which RHEL uses. */
import { listFolder, textOf } from '../../system/host-files.ts';
import { compareKernels } from './kernel-versions.ts';

export interface BootEntry {
  /** The file name, the title and the ID, by which GRUB's `default` may name the entry. */
  readonly names: readonly string[];
  readonly kernel: string | undefined;
  /** The paths of the initial RAM disks, separated by spaces. */
  readonly initrd: string;
}

const folder = '/boot/loader/entries';

/** Returns the entries in the order of the boot menu: the newest first. */
export async function readBootEntries(root: string): Promise<BootEntry[]> {
  const files = (await listFolder(root, folder)).filter((name) => name.endsWith('.conf'));
  const entries = await Promise.all(
    files.map(async (file) => {
      const text = await textOf(root, `${folder}/${file}`);
      const values = (name: string): string[] =>
        [...text.matchAll(new RegExp(`^${name}\\s+(.*?)\\s*$`, 'gm'))].map(
          ([, value = '']) => value,
        );
      const field = (name: string): string => values(name)[0] ?? '';
      const names = [file.replace(/\.conf$/, ''), field('title'), field('id')].filter(Boolean);
      return { names, kernel: kernelOfPath(field('linux')), initrd: values('initrd').join(' ') };
    }),
  );
  return entries.sort((a, b) => compareKernels(b.kernel ?? '', a.kernel ?? ''));
}

/** Returns `6.1.0-57-amd64` for `/boot/vmlinuz-6.1.0-57-amd64`. */
export function kernelOfPath(path: string): string | undefined {
  return /(?:^|\/)vmlinu[xz]-(\d[^/\s]*?)(?:\.efi\.signed)?$/.exec(path)?.[1];
}
