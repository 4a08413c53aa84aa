/** Locates and prepares the data directory of the member that lockstep.service runs. */
import { mkdir, readdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { readYaml } from '@lockstep/server/internal/config';
import type { Paths } from '../host-files/paths.ts';
import { readIfAny } from './host-changes.ts';
import { packagedDataDir } from './member-yaml.ts';
import type { Machine } from './systemd-host.ts';

/** Returns the data directory set in member.yaml. @throws ConfigError if that can't be parsed. */
export async function dataDirOf(paths: Paths): Promise<string> {
  const { raw, etcd } = await readYaml((await readIfAny(paths.member)) ?? '', paths.member);
  const given = String(raw.dataDir ?? etcd['data-dir'] ?? packagedDataDir);
  // A relative path starts at the default data directory, which is the service's working directory.
  return given === packagedDataDir ? paths.data : resolve(paths.data, given);
}

/**
 * Creates a custom data directory for the lockstep user. systemd creates only the default one, and
 * the member may lack permission to create another.
 */
export async function prepareDataDir(machine: Machine, dataDir: string): Promise<void> {
  if (dataDir === machine.paths.data) return;
  await mkdir(dirname(dataDir), { recursive: true, mode: 0o755 });
  await mkdir(dataDir, { recursive: true, mode: 0o700 });
  await machine.run('chown', 'lockstep:', dataDir);
}

/**
 * Directory entries that don't count as member data, because the file system or a failed start
 * creates them.
 */
const ignoredEntries = /^(lost\+found|lock\.(info|sock)|\.writable-\d+|gave-way\.txt)$/;

export function listDataFiles(folder: string): Promise<string[]> {
  return readdir(folder).then(
    (names) => names.filter((name) => !ignoredEntries.test(name)),
    (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return [];
    },
  );
}
