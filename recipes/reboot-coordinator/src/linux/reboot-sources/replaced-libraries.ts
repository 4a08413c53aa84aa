/**
 * Finds services that still run a program or library that has been deleted from the disk, by
 * asking the kernel. `needs-restarting -s` is no substitute: dnf 4 misses a library whose file name
 * changed with its version, and dnf 5 misses every service whose unit file is not from a package.
 */
import { readFile, stat } from 'node:fs/promises';
import type { Need } from '../../agent/host.ts';
import { listFolder, textOf } from '../../system/host-files.ts';
import { resolveInRoot } from '../../system/resolve-in-root.ts';
import type { Source, SourceContext } from './reboot-source.ts';
import { needOfServices, staleServicesSource } from './stale-services.ts';

export const replacedLibrariesName = 'replaced-libraries';

/**
 * Matches executable code from the directories that packages own, in proc_pid_maps(5). Java
 * programs unpack native libraries to a temporary directory and delete them, which is no update.
 */
const deletedCode =
  /^\S+ ..x. \S+ \S+ \S+ +(?!.*\/(?:te?mp|work|\.?cache)\/)\/(?:usr\/(?!local\/)|lib|s?bin\/|opt\/).* \(deleted\)$/m;

export function replacedLibrariesSource(): Source {
  return staleServicesSource(replacedLibrariesName, scanProcesses);
}

async function scanProcesses({ root }: SourceContext): Promise<Need> {
  const pids = (await listFolder(root, '/proc')).filter((name) => /^\d+$/.test(name));
  const stale = new Set<string>();
  for (const pid of pids) {
    const service = await serviceOf(await textOf(root, `/proc/${pid}/cgroup`), root);
    if (service === undefined || stale.has(service)) continue;
    try {
      const maps = await readFile(await resolveInRoot(root, `/proc/${pid}/maps`), 'latin1');
      if (deletedCode.test(maps) && !(await isInContainer(pid, root))) stale.add(service);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const hasExited = code === 'ENOENT' || code === 'ESRCH';
      if (!hasExited) return { needed: 'unknown', why: `cannot check ${service}: ${message}` };
    }
  }
  return needOfServices([...stale].sort());
}

/**
 * Some containers run inside a service's cgroup. A service of the host may have its own root
 * directory or its own process IDs, but not both.
 */
async function isInContainer(pid: string, root: string): Promise<boolean> {
  const proc = await resolveInRoot(root, '/proc');
  const differs = async (name: string): Promise<boolean> => {
    const [own, host] = await Promise.all(
      [pid, '1'].map((one) => stat(`${proc}/${one}/${name}`).catch(() => undefined)),
    );
    return own?.dev !== host?.dev || own?.ino !== host?.ino;
  };
  return (await differs('root')) && differs('ns/pid');
}

/**
 * Returns the systemd service that a process belongs to. Login sessions and containers are scopes,
 * and a user's services count only with lingering, because they otherwise end at logout.
 */
async function serviceOf(cgroups: string, root: string): Promise<string | undefined> {
  // systemd uses either hierarchy, and a container may have both.
  const paths = cgroups.match(/(?<=^(?:0::|\d+:name=systemd:)).*/gm) ?? [];
  const unit = paths
    .flatMap((path) => path.split('/'))
    .find((part) => /\.(service|scope)$/.test(part));
  if (unit?.endsWith('.service') !== true) return undefined;
  const [, uid] = /^user@(\d+)\./.exec(unit) ?? [];
  if (uid === undefined) return unit;
  const state = await textOf(root, `/run/systemd/users/${uid}`);
  const [, user = ''] = /^NAME=(.*)$/m.exec(state) ?? [];
  const lingering = await listFolder(root, '/var/lib/systemd/linger');
  return lingering.includes(user) ? `${user}'s user services` : undefined;
}
