/** Containers have no kernel, so a file stands in for its version. */
import type { Guest } from './guest.ts';

export const [installedKernel, runningKernel] = ['/etc/installed-kernel', '/run/kernel'];

export const fakeKernelOptions = [
  `--version-command 'cat ${runningKernel}' --target-command 'cat ${installedKernel}'`,
  `--source 'command:! cmp -s ${installedKernel} ${runningKernel}' --poll 3s --verify-within 20s`,
].join(' ');

export async function addFakeKernel(guest: Guest): Promise<void> {
  await guest.run(`echo k1 | tee ${installedKernel} ${runningKernel}`);
  await guest.write(
    '/etc/tmpfiles.d/kernel.conf',
    `C ${runningKernel} - - - - ${installedKernel}\n`,
  );
}

export async function installKernel(guests: readonly Guest[], version: string): Promise<void> {
  await Promise.all(guests.map((guest) => guest.run(`echo ${version} >${installedKernel}`)));
}
