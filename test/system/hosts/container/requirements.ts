import { spawnSync } from 'node:child_process';
import { isInstalled } from '../../../support/processes/programs.ts';
import { unshareOptions } from '../../chaos/namespaces.ts';
import { mountCgroups } from './container.ts';

/** Programs, and the Debian packages that contain them. */
const programs = {
  'systemd-nspawn': 'systemd-container',
  debootstrap: 'debootstrap',
  'apt-ftparchive': 'apt-utils',
  ip: 'iproute2',
  haproxy: 'haproxy',
};

/** Tries each kernel feature that a scenario needs, inside throwaway namespaces. */
const probe = `${mountCgroups}
  rmdir "$(mktemp -d "/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/lockstep-test-XXXXXX")"
  unshare --cgroup true
  mount -t tmpfs run /run
  cd /run
  mkdir lower upper work root
  mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work probe root
  ip link add name probe type bridge
  ip link add name port master probe type veth`;

/** Returns the reason this machine cannot run containers, if any. */
export function whyNoContainers(): string | undefined {
  if (process.platform !== 'linux') return 'container hosts require Linux';
  if (process.getuid?.() !== 0) return 'container hosts require root';
  const missing = Object.entries(programs)
    .filter(([program]) => !isInstalled(program))
    .map(([, debianPackage]) => debianPackage);
  if (missing.length > 0) {
    return `container hosts require programs that are not installed; run: apt-get install ${missing.join(' ')}`;
  }
  const { status, stderr, error } = spawnSync('unshare', [...unshareOptions, 'sh', '-ec', probe]);
  if (status === 0) return undefined;
  const cause = error?.message ?? String(stderr).trim();
  return `container hosts require namespaces, cgroup v2, overlayfs and bridges (${cause}); under Docker, use --privileged`;
}
