import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '@lockstep/client/internal/base';
import { nameFault } from '../configuration/file-names.ts';
import { replaceSharedFile } from '../framework/atomic-file.ts';
import { UsageError } from '../framework/index.ts';
import { isSyncSource, type SyncSource } from './detect-data-loss.ts';

interface SyncState {
  readonly prefix: string;
  /** The files that `lockstep files` wrote or found up to date, relative to the directory. */
  readonly files: readonly string[];
  /** Whether files have changed since the last successful run of the command after "--". */
  readonly needsRun: boolean;
  /** The revision of the store at the last change of files. */
  readonly revision: number;
  /**
   * The store and folders that the files came from. Undefined before the first sync, and in state
   * files from version 1.1.
   */
  readonly source?: SyncSource | undefined;
  /** Set if, since the last sync, the store was replaced and a source folder was found empty. */
  readonly wasEmptied?: true | undefined;
}

/** A state file that tells the next run which files it owns and which store they came from. */
export class SyncStateFile {
  readonly #path: string;
  #content: SyncState;

  private constructor(path: string, content: SyncState) {
    this.#path = path;
    this.#content = content;
  }

  /** @throws UsageError if the directory holds the files of another prefix. */
  static async read(directory: string, name: string, prefix: string): Promise<SyncStateFile> {
    const path = join(directory, name);
    let text: string;
    try {
      text = await readFile(path, 'utf8');
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT') {
        return new SyncStateFile(path, { prefix, files: [], needsRun: false, revision: 0 });
      }
      if (code === 'ENOTDIR') throw new UsageError(`${directory} is not a directory`);
      throw new Error(`cannot read ${path}: ${message}`);
    }
    const content = parseState(text);
    if (content === undefined) {
      throw new Error(
        `${path} is corrupt: delete it to continue (files for keys that were already deleted will not be cleaned up)`,
      );
    }
    if (content.prefix !== prefix) {
      throw new UsageError(
        `${directory} is already synced with the prefix "${content.prefix}": use another directory, or delete ${path}`,
      );
    }
    return new SyncStateFile(path, content);
  }

  get files(): readonly string[] {
    return this.#content.files;
  }

  get needsRun(): boolean {
    return this.#content.needsRun;
  }

  get revision(): number {
    return this.#content.revision;
  }

  get source(): SyncSource | undefined {
    return this.#content.source;
  }

  get wasEmptied(): boolean {
    return this.#content.wasEmptied === true;
  }

  /**
   * Records that the hook command succeeded. If that can't be saved, as on a full disk, the command
   * is rerun only after a restart.
   */
  async ran(): Promise<void> {
    try {
      await this.change({ needsRun: false });
    } finally {
      this.#content = { ...this.#content, needsRun: false };
    }
  }

  /** Writes the changes to the disk, if there are any. */
  async change(changes: Partial<SyncState>): Promise<void> {
    const next = { ...this.#content, ...changes };
    if (JSON.stringify(next) === JSON.stringify(this.#content)) return;
    const content = Buffer.from(`${JSON.stringify(next)}\n`);
    await replaceSharedFile(this.#path, content, { before: undefined, mode: 0o600 }).catch(
      (error: unknown) => {
        throw new Error(`cannot write ${this.#path}: ${messageOf(error)}`);
      },
    );
    this.#content = next;
  }
}

function parseState(text: string): SyncState | undefined {
  try {
    const { prefix, files, needsRun, revision, source, wasEmptied } = JSON.parse(text);
    const isName = (name: unknown) => typeof name === 'string' && nameFault(name) === undefined;
    const areNames = Array.isArray(files) && files.every(isName);
    const areFlags = typeof needsRun === 'boolean' && typeof revision === 'number';
    if (typeof prefix !== 'string' || !areNames || !areFlags) return undefined;
    return {
      prefix,
      files,
      needsRun,
      revision,
      source: isSyncSource(source) ? source : undefined,
      wasEmptied: wasEmptied === true || undefined,
    };
  } catch {
    return undefined;
  }
}
