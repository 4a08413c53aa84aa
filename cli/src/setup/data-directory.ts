/** The data directory of a member that the package runs. */
import { mkdir, readdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { readYaml } from '@lockstep/server/internal/config';
import { readIfAny } from './host-changes.ts';
import type { Machine } from './machine.ts';
import { packagedDataDir } from './member-files.ts';
import type { Paths } from './paths.ts';

/** Returns the directory in the host's settings. @throws ConfigError if they cannot be parsed. */
export async function dataDirOf(paths: Paths): Promise<string> {
  const { raw, etcd } = await readYaml((await readIfAny(paths.member)) ?? '', paths.member);
  const given = String(raw.dataDir ?? etcd['data-dir'] ?? packagedDataDir);
  // The service's working directory is the default data directory.
  return given === packagedDataDir ? paths.data : resolve(paths.data, given);
}

/** systemd creates only the default directory, and the member may not be allowed to create another. */
export async function prepareDataDir(machine: Machine, dataDir: string): Promise<void> {
  if (dataDir === machine.paths.data) return;
  await mkdir(dirname(dataDir), { recursive: true, mode: 0o755 });
  await mkdir(dataDir, { recursive: true, mode: 0o700 });
  await machine.run('chown', 'lockstep:', dataDir);
}

/** Entries created by the file system, or by a member that fails to start. */
const notData = /^(lost\+found|lock\.(info|sock)|\.writable-\d+|gave-way\.txt)$/;

export function namesIn(folder: string): Promise<string[]> {
  return readdir(folder).then(
    (names) => names.filter((name) => !notData.test(name)),
    (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return [];
    },
  );
}
