/**
 * The disk from which virtual machines boot: a guest's system and GRUB. It takes seconds to build.
 */
import { dirname, join } from 'node:path';
import { write } from '../../../support/processes/installed-package.ts';
import type { Debian } from '../debian.ts';
import { buildGuestSystem, type ImagePackages } from '../guest-system.ts';
import { shell, shellInRoot } from '../shell.ts';

/**
 * These options turn off work that is slow under emulation. On a busy machine, a guest would
 * misjudge the speed of its TSC.
 */
const kernelOptions = [
  'net.ifnames=0 console=ttyS0 quiet systemd.show_status=0 nokaslr norandmaps mitigations=off audit=0',
  'no_timer_check clocksource=hpet nowatchdog cryptomgr.notests init_on_alloc=0 lsm=capability',
  'initcall_blacklist=tracer_init_tracefs,ftrace_check_for_weak_functions,trace_eval_init,init_kprobe_trace',
].join(' ');

/** Units that the guests do not need, and that make a boot slow. */
const maskedUnits = [
  'dev-hugepages.mount dev-mqueue.mount sys-fs-fuse-connections.mount',
  'sys-kernel-debug.mount sys-kernel-tracing.mount sys-kernel-config.mount',
  'proc-sys-fs-binfmt_misc.automount systemd-binfmt systemd-sysusers systemd-sysctl systemd-pstore',
  'systemd-random-seed systemd-remount-fs systemd-update-utmp systemd-update-utmp-runlevel',
  'getty@tty1 getty-static e2scrub_reap',
].join(' ');

const files = {
  'etc/default/grub.d/guest.cfg': `GRUB_TIMEOUT=0
GRUB_TERMINAL=console
GRUB_CMDLINE_LINUX="${kernelOptions}"
`,
  'etc/systemd/system.conf.d/guest.conf': '[Manager]\nDefaultTimeoutStartSec=5min\n',
};

/** The serial number of the machine is its name, such as web-2. */
const setupScript = `#!/bin/sh -e
read -r name </sys/class/dmi/id/product_serial
printf %s "$name" >/proc/sys/kernel/hostname
printf 'link set eth0 up\\naddress add 10.0.1.%s/16 dev eth0\\n' "\${name#*-}" | ip -batch -
read -r id </proc/sys/kernel/random/boot_id
echo "boot $id runs $(uname -r)." >/dev/ttyS0
`;

/** Returns the path of a raw disk, which is removed when this process exits. */
export async function buildDisk(debian: Debian, packages: ImagePackages): Promise<string> {
  const root = await buildGuestSystem(debian, packages, setupScript);
  write(root, files);
  await shellInRoot(
    root,
    `systemctl mask ${maskedUnits}
    mkdir -p /etc/systemd/system-generators
    for generator in $(ls /lib/systemd/system-generators); do
      ln -s /dev/null /etc/systemd/system-generators/$generator
    done`,
  );
  await installGrub(root, debian.versions.old);
  await writeDisk(dirname(root));
  return join(dirname(root), 'disk');
}

/**
 * `update-grub` needs the real disk, so the first menu is written here. A guest replaces it with
 * its first new kernel.
 */
async function installGrub(root: string, kernel: string): Promise<void> {
  const menu = `linux /boot/vmlinuz-${kernel} root=/dev/vda1 ro ${kernelOptions}
initrd /boot/initrd.img-${kernel}
boot
`;
  write(root, { 'boot/grub/grub.cfg': menu });
  await shellInRoot(
    root,
    `cp -r /usr/lib/grub/i386-pc /boot/grub
    grub-editenv /boot/grub/grubenv create
    grub-mkimage -O i386-pc -p '(hd0,msdos1)/boot/grub' -o /boot/grub/i386-pc/core.img \\
      biosdisk part_msdos ext2`,
  );
}

/** Writes one partition and the boot loader without a loop device, which containers lack. */
async function writeDisk(work: string): Promise<void> {
  await shell(
    work,
    `truncate -s 2G disk
    echo 'start=2048, type=83, bootable' | sfdisk -q disk
    mke2fs -q -t ext4 -E offset=1048576,lazy_itable_init=0 -d root disk 2047M
    dd if=root/boot/grub/i386-pc/boot.img of=disk bs=440 count=1 conv=notrunc
    dd if=root/boot/grub/i386-pc/core.img of=disk bs=512 seek=1 conv=notrunc
    rm -r root`,
  );
}
