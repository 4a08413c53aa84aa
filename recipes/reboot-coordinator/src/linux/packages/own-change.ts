import { join } from 'node:path';
import { readSmallFile } from '../../system/small-file.ts';
import { save } from './installer-files.ts';

const file = 'own-change';

/**
 * When the installer itself last changed the package manager's files. It is also kept on disk, so
 * that a restarted agent doesn't wait for itself. Losing it costs only that wait.
 */
export class OwnChange {
  readonly #folder: string | undefined;
  #at: number | undefined;

  constructor(folder: string | undefined) {
    this.#folder = folder;
  }

  async set(at: number): Promise<void> {
    if (at === this.#at) return;
    this.#at = at;
    if (this.#folder !== undefined) await save(this.#folder, file, String(at)).catch(() => {});
  }

  async is(at: number): Promise<boolean> {
    if (this.#folder !== undefined)
      this.#at ??= Number(await readSmallFile(join(this.#folder, file)).catch(() => undefined));
    return at === this.#at;
  }
}
