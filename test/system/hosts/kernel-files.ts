/**
 * Makes a container look like a machine with its own `/boot`, for scenarios in which the agent must
 * find the kernels itself. The kernels are empty files.
 */
import type { Package } from './deb-package.ts';
import { runningKernel } from './fake-kernel.ts';
import type { Guest } from './guest.ts';

const chosenKernel = '/etc/boot-once';

const bootLoader = `#!/bin/sh -e
rm -f /run/systemd/container
(cat ${chosenKernel} || ls /boot | sed -n 's/^vmlinuz-//p' | sort -V | tail -n 1) >${runningKernel}
rm -f ${chosenKernel}
mount --bind ${runningKernel} /proc/sys/kernel/osrelease
`;

const unit = `[Unit]
Before=web.service lockstep-reboot-agent.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/bin/boot-loader
[Install]
WantedBy=multi-user.target
`;

export async function addKernelFiles(guest: Guest, running: string): Promise<void> {
  await guest.write('/usr/local/bin/boot-loader', bootLoader, '755');
  await guest.write('/etc/systemd/system/boot-loader.service', unit);
  await guest.run(`touch /boot/vmlinuz-${running}; systemctl enable --now boot-loader`);
}

/** Returns a version of the package `site` that brings this kernel. */
export function packageWithKernel(version: string, kernel: string): Package {
  const postinst = `touch /boot/vmlinuz-${kernel} /run/reboot-required
    echo linux-image-${kernel} >>/run/reboot-required.pkgs`;
  return { name: 'site', version, postinst };
}

/** Reboots into an older kernel, as an operator would from the boot menu. */
export async function bootOnce(guest: Guest, kernel: string): Promise<void> {
  await guest.run(`echo ${kernel} >${chosenKernel}; systemd-run --on-active=1 systemctl reboot`);
}
