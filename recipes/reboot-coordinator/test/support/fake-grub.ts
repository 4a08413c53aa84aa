/** GRUB on a simulated host. */

import { changeEnvironment } from '../../src/linux/boot/grub-environment.ts';
import { grubKernel } from '../../src/linux/boot/grub-menu.ts';
import type { FakeRoot } from './fake-root.ts';

export const kernels = { old: '6.1.0-58-amd64', next: '6.1.0-59-amd64' } as const;
export const emptyBlock = '# GRUB Environment Block\nrecordfail=1\n'.padEnd(1024, '#');

/** Makes the root that of a host on the old kernel, with the next one installed. */
export function addGrub(root: FakeRoot): void {
  const { old, next } = kernels;
  const entry = (id: string, kernel: string) =>
    `menuentry 'Debian' $menuentry_id_option '${id}' {\n linux /boot/vmlinuz-${kernel}\n}\n`;
  const named = [next, old].map((kernel) => entry(`gnulinux-${kernel}-advanced-U`, kernel));
  const menu = `${entry('gnulinux-simple-U', next)}submenu 'More' $menuentry_id_option 'gnulinux-advanced-U' {\n${named.join('')}}\n`;
  root.write('menu', menu);
  root.write('boot/grub/grub.cfg', `set default="0"\n${menu}`);
  root.write('boot/grub/grubenv', emptyBlock);
  for (const kernel of [old, next]) root.write(`boot/vmlinuz-${kernel}`);
  root.write('proc/cmdline', 'BOOT_IMAGE=/boot/vmlinuz');
  root.write('proc/sys/kernel/osrelease', old);
  root.program('grub-probe', 'case $1 in *=fs) echo ext2 ;; esac');
  root.program('grub-script-check', '');
  root.program('sync', '');
  root.program(
    'grub-mkconfig',
    `cd ${root.path}; for file in etc/default/grub.d/*.cfg; do [ ! -e $file ] || . $file; done
    default=\${GRUB_DEFAULT:-0}; [ $default != saved ] || default='$saved_entry'
    echo "set default=\\"$default\\""; sed "/^ linux /s/$/$GRUB_CMDLINE_LINUX/" menu`,
  );
}

/** Does what GRUB does, and returns the kernel that it starts. */
export async function bootByGrub(root: FakeRoot): Promise<string> {
  const kernel = (await grubKernel(root.path)) ?? '';
  await changeEnvironment(`${root.path}/boot/grub/grubenv`, { next_entry: undefined });
  root.write('proc/sys/kernel/osrelease', kernel);
  return kernel;
}
