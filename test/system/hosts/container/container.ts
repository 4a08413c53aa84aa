/**
 * A guest under systemd-nspawn. Call these functions only inside the mount and network namespaces
 * of a scenario.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { atExit, temporaryDirectory } from '../../../support/processes/processes.ts';
import { Guest, guestName, restartMessage } from '../guest.ts';
import { addNamespace } from '../network.ts';
import { quoted } from '../shell.ts';

/** The exit code of systemd-nspawn when its guest reboots. */
const rebootExitCode = 133;

/**
 * Reuses the machine's own mount if it has one, because a new mount would reset the hierarchy's
 * global options.
 */
export const mountCgroups = `source=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET || true)
  if [ -n "$source" ]; then mount --bind "$source" /sys/fs/cgroup; else mount -t cgroup2 cgroup /sys/fs/cgroup; fi`;

let scenarioCgroup: string | undefined;

/** Boots a container on an in-memory overlay of the image. */
export async function startContainer(number: number, image: string): Promise<Guest> {
  scenarioCgroup ??= prepareScenario();
  const cgroup = mkdtempSync(join(scenarioCgroup, 'guest-'));
  const network = await addNamespace(number);
  const supervisor = `work=${quoted(temporaryDirectory())}
    mount -t tmpfs disk "$work"
    cd "$work"
    mkdir upper work root
    mount -t overlay -o lowerdir=${quoted(image)},upperdir=upper,workdir=work disk root
    umount /sys/fs/cgroup
    mount -t cgroup2 cgroup /sys/fs/cgroup
    until env -i PATH="$PATH" systemd-nspawn --quiet --boot --directory=root \\
      --machine=${guestName(number)} --network-namespace-path=${network} --register=no --keep-unit \\
      --console=read-only --resolv-conf=off --timezone=off --link-journal=no; do
      [ $? = ${rebootExitCode} ]
      echo '${restartMessage}'
    done`;
  // In its own PID namespace, the whole container dies with this process.
  const launcher = `echo $$ >${quoted(join(cgroup, 'cgroup.procs'))}
    exec unshare --cgroup --mount --pid --fork --mount-proc --kill-child=KILL sh -ec ${quoted(supervisor)}`;
  return new Guest(number, ['sh', '-ec', launcher]);
}

/**
 * Makes every machine look alike to systemd-nspawn, with cgroup v2 and no service manager to talk
 * to. Returns a new cgroup below that of this process.
 */
function prepareScenario(): string {
  execFileSync('mount', ['-t', 'tmpfs', 'run', '/run']);
  execFileSync('sh', ['-ec', mountCgroups]);
  const [, own = '/'] = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8')) ?? [];
  const cgroup = mkdtempSync(join('/sys/fs/cgroup', own, 'lockstep-test-'));
  // Cgroups outlive namespaces, and can only be removed once the killed containers are gone.
  const remove = `for _ in $(seq 50); do find "$0" -depth -type d -delete && break; sleep 0.1; done`;
  atExit(() => execFileSync('sh', ['-c', remove, cgroup], { stdio: 'ignore' }));
  return cgroup;
}
