import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readSmallFile } from '../../system/small-file.ts';
import { save } from './installer-files.ts';
import { listBytesMax } from './package-system.ts';

const name = 'disk-full';

/**
 * Remembers the packages of an installation that failed on a full disk, so that the agent can finish
 * it later. The package manager may no longer list them as pending.
 */
export class DiskFullRetry {
  readonly #folder: string | undefined;
  #packages: Promise<readonly string[]> | undefined;

  /** @param folder keeps the list across restarts of the agent. */
  constructor(folder: string | undefined) {
    this.#folder = folder;
  }

  packages(): Promise<readonly string[]> {
    this.#packages ??= this.#read();
    return this.#packages;
  }

  /** Never rejects, because the state directory may be on the full disk. */
  async set(packages: readonly string[]): Promise<void> {
    this.#packages = Promise.resolve(packages);
    const folder = this.#folder;
    if (folder === undefined) return;
    const written =
      packages.length === 0
        ? rm(join(folder, name), { force: true })
        : save(folder, name, packages.join('\n'));
    await written.catch(() => {});
  }

  async #read(): Promise<readonly string[]> {
    const text = this.#folder && (await readSmallFile(join(this.#folder, name), listBytesMax));
    return text?.match(/\S+/g) ?? [];
  }
}
