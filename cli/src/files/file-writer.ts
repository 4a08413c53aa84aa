import type { Stats } from 'node:fs';
import { chmod, lstat, mkdir, readFile, realpath, rmdir, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '@lockstep/client/internal/base';
import { syncDirectory } from '@lockstep/client/internal/node';
import { removeLeftovers, replaceSharedFile } from '../framework/atomic-file.ts';
import type { SyncSource } from './detect-data-loss.ts';
import type { SyncStateFile } from './sync-state-file.ts';

export interface Destination {
  readonly directory: string;
  readonly record: SyncStateFile;
  /** The files' permission bits, or undefined to keep those of existing files. */
  readonly mode: number | undefined;
  /** Whether to delete previously synced files whose keys are gone. */
  readonly deletesFiles: boolean;
  /** Whether a command has to run after changes. */
  readonly hasCommand: boolean;
}

type Files = ReadonlyMap<string, Uint8Array>;

/** The store that the files come from. */
export interface SyncOrigin {
  readonly revision: number;
  readonly source: SyncSource;
  /** The files whose keys the store has lost. They are kept, like files that never had a key. */
  readonly lost: readonly string[];
}

export interface WriteResult {
  readonly written: string[];
  readonly deleted: string[];
  readonly failures: string[];
}

interface FileEntry {
  readonly path: string;
  /** Undefined if there is no file. */
  readonly stats: Stats | undefined;
}

/** A link, directory or special file occupies the file's path. */
class OccupiedError extends Error {}

/**
 * Writes a set of files to disk, and deletes previously synced files that are no longer in the set.
 */
export class FileWriter {
  readonly #destination: Destination;
  #root: string | undefined;

  constructor(destination: Destination) {
    this.#destination = destination;
  }

  /** Makes the directory match `files`. Never rejects: failures are listed in the result. */
  async update(files: Files, origin: SyncOrigin): Promise<WriteResult> {
    const update: WriteResult = { written: [], deleted: [], failures: [] };
    await this.#update(files, origin, update).catch((error: unknown) => {
      update.failures.push(messageOf(error));
    });
    return update;
  }

  async #update(
    files: Files,
    { revision, source, lost }: SyncOrigin,
    update: WriteResult,
  ): Promise<void> {
    const { record, hasCommand, directory, deletesFiles } = this.#destination;
    // The directory may have been deleted since the last update.
    await mkdir(directory, { recursive: true });
    if (this.#root === undefined) {
      this.#root = await realpath(directory);
      const directories = new Set([
        this.#root,
        ...record.files.map((name) => dirname(this.#pathOf(name))),
      ]);
      for (const one of directories) await removeLeftovers(one);
    }
    const attempt = async (
      what: string,
      name: string,
      step: () => Promise<void>,
    ): Promise<void> => {
      try {
        await step();
      } catch (error) {
        const reason = messageOf(error);
        update.failures.push(`cannot ${what} ${this.#pathOf(name)}: ${reason}`);
      }
    };
    const needsRun = record.needsRun || hasCommand;
    // Delete first, because a new directory can have the name of a deleted file.
    const owned = new Set(record.files);
    for (const name of lost) owned.delete(name);
    for (const name of [...owned].filter((one) => !files.has(one))) {
      await attempt('delete', name, async () => {
        const entry = await this.#locateOwned(name);
        if (entry !== undefined) {
          await record.change({ needsRun, revision });
          await this.#delete(entry);
          update.deleted.push(name);
        }
        owned.delete(name);
      });
    }
    const changes: (FileEntry & { readonly name: string; readonly content: Uint8Array })[] = [];
    for (const [name, content] of files) {
      await attempt('write', name, async () => {
        const entry = await this.#locate(name);
        if (!(await this.#isEqual(entry, content))) changes.push({ ...entry, name, content });
        if (deletesFiles) owned.add(name);
      });
    }
    const names = [...owned].sort();
    const isNew =
      record.wasEmptied || !isDeepStrictEqual([names, source], [record.files, record.source]);
    if (changes.length === 0 && !isNew && revision >= record.revision) return;
    await record.change({
      files: names,
      needsRun: changes.length > 0 ? needsRun : record.needsRun,
      revision,
      source,
      wasEmptied: undefined,
    });
    for (const { name, path, stats, content } of changes) {
      await attempt('write', name, async () => {
        await mkdir(dirname(path), { recursive: true });
        await replaceSharedFile(path, content, { before: stats, mode: this.#destination.mode });
        update.written.push(name);
      });
    }
  }

  #pathOf(name: string): string {
    return join(this.#root ?? this.#destination.directory, name);
  }

  /**
   * Returns a file's path and stats, without following symbolic links below the directory.
   * @throws OccupiedError
   */
  async #locate(name: string): Promise<FileEntry> {
    const parts = name.split('/');
    for (const at of parts.keys()) {
      const path = this.#pathOf(parts.slice(0, at + 1).join('/'));
      const isLast = at === parts.length - 1;
      const stats = await lstat(path).catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT') return undefined;
        throw error;
      });
      if (stats === undefined) break;
      if (stats.isSymbolicLink()) throw new OccupiedError(`${path} is a symbolic link`);
      if (isLast && stats.isFile()) return { path, stats };
      if (isLast)
        throw new OccupiedError('a directory or special file with this name already exists');
      if (!stats.isDirectory()) throw new OccupiedError(`${path} is not a directory`);
    }
    return { path: this.#pathOf(name), stats: undefined };
  }

  /** Locates a file to delete; undefined if it is gone or no longer a file. */
  async #locateOwned(name: string): Promise<FileEntry | undefined> {
    try {
      const entry = await this.#locate(name);
      return entry.stats === undefined ? undefined : entry;
    } catch (error) {
      if (error instanceof OccupiedError) return undefined;
      throw error;
    }
  }

  async #isEqual({ path, stats }: FileEntry, content: Uint8Array): Promise<boolean> {
    if (stats === undefined || stats.size !== content.length) return false;
    if (!(await readFile(path)).equals(content)) return false;
    const { mode } = this.#destination;
    if (mode !== undefined && (stats.mode & 0o7777) !== mode) await chmod(path, mode);
    return true;
  }

  /** Deletes a file, and any directories that this leaves empty. */
  async #delete({ path }: FileEntry): Promise<void> {
    await unlink(path);
    let directory = dirname(path);
    try {
      for (; directory !== this.#root; directory = dirname(directory)) await rmdir(directory);
    } catch {
      // The directory has other files.
    }
    await syncDirectory(directory);
  }
}
