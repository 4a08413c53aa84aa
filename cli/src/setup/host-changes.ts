import { chmod, mkdir, readFile, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf } from '@lockstep/client/internal/base';
import { replaceFile } from '@lockstep/client/internal/node';
import type { Machine } from './systemd-host.ts';

export interface PlannedFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
  /** The user who owns the file. Default: root. */
  readonly owner?: string;
}

export const secretMode = 0o600;
export const publicMode = 0o644;

/** Returns undefined if the file does not exist. */
export function readIfAny(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    return undefined;
  });
}

/** The changes that a command makes to its host, which are rolled back if the command fails. */
export class HostChanges {
  readonly written: string[] = [];
  readonly #machine: Machine;
  readonly #undo: (() => Promise<unknown>)[] = [];

  private constructor(machine: Machine) {
    this.#machine = machine;
  }

  static async make<Result>(
    machine: Machine,
    work: (changes: HostChanges) => Promise<Result>,
  ): Promise<Result> {
    const changes = new HostChanges(machine);
    try {
      return await work(changes);
    } catch (error) {
      const faults: string[] = [];
      for (const undo of changes.#undo.reverse())
        await undo().catch((fault: unknown) => faults.push(messageOf(fault)));
      if (!(error instanceof Error) || changes.#undo.length === 0) throw error;
      error.message +=
        faults.length === 0
          ? '\n  the changes to this host were rolled back'
          : `\n  some changes to this host could not be rolled back: ${faults.join('; ')}`;
      throw error;
    }
  }

  /** Registers a rollback step. The steps run in reverse order. */
  onFailure(undo: () => Promise<unknown>): void {
    this.#undo.push(undo);
  }

  /** Writes a file atomically, unless it already has this content. */
  async write(file: PlannedFile): Promise<void> {
    const { path } = file;
    const was = await readIfAny(path);
    if (was === file.text) return this.#ensureReadable(file);
    if (was === undefined) {
      this.onFailure(() => rm(path, { force: true }));
    } else {
      const { mode } = await stat(path);
      this.onFailure(() => this.#replace({ ...file, text: was, mode: mode & 0o777 }));
    }
    await this.#replace(file);
    if (!this.written.includes(path)) this.written.push(path);
  }

  /** A file restored from a saved copy may be readable only by root. */
  async #ensureReadable({ path, mode, owner }: PlannedFile): Promise<void> {
    if (owner !== undefined) await this.#machine.run('chown', owner, path);
    else if (mode === publicMode) await chmod(path, mode);
  }

  async #replace({ path, text, mode, owner }: PlannedFile): Promise<void> {
    await mkdir(dirname(path), { recursive: true, mode: 0o755 });
    await replaceFile(path, text, {
      prepare: async (file, temporary) => {
        await file.chmod(mode);
        if (owner !== undefined) await this.#machine.run('chown', owner, temporary);
      },
    });
  }
}
