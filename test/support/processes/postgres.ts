/** The PostgreSQL of Debian's package. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const versions = '/usr/lib/postgresql';

export function binDirectory(): string | undefined {
  const installed = existsSync(versions) ? readdirSync(versions) : [];
  return installed
    .toSorted((one, two) => Number(two) - Number(one))
    .map((version) => join(versions, version, 'bin'))
    .find((directory) => existsSync(join(directory, 'postgres')));
}

export interface Owner {
  readonly uid?: number;
  readonly gid?: number;
}

/** PostgreSQL refuses to run as root, and its package creates a user for it. */
export function owner(): Owner {
  if (process.getuid?.() !== 0) return {};
  const [uid, gid] = ['-u', '-g'].map((flag) =>
    Number(spawnSync('id', [flag, 'postgres'], { encoding: 'utf8' }).stdout),
  );
  if (!uid || !gid) throw new Error('there is no user "postgres", and root may not run PostgreSQL');
  return { uid, gid };
}
