/** Containers have no kernel, so a file stands in for its version. */
import type { Guest } from './guest.ts';
import { webProgram } from './guest-system.ts';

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

/** On a `broken` kernel, the service responds with 500, which nginx would pass on to clients. */
export async function breakWebOnBadKernel(guest: Guest): Promise<void> {
  await guest.run('mkdir -p /etc/systemd/system/web.service.d');
  await guest.write(
    '/etc/systemd/system/web.service.d/kernel.conf',
    `[Service]
ExecStartPre=/bin/sh -c '! grep -q broken ${runningKernel} || sed -i "s/200 OK/500 Error/" ${webProgram}'
`,
  );
}

export function runningKernels(guests: readonly Guest[]): Promise<string[]> {
  return Promise.all(guests.map((guest) => guest.run(`cat ${runningKernel}`).catch(() => '')));
}

export async function installKernel(guests: readonly Guest[], version: string): Promise<void> {
  await Promise.all(guests.map((guest) => guest.run(`echo ${version} >${installedKernel}`)));
}
