/**
 * Keeps a cache file up to date in the background. Several processes may share the file, because
 * each writes its own temporary file and renames that.
 */

import { randomUUID } from 'node:crypto';
import { existsSync, realpathSync, renameSync, writeFileSync } from 'node:fs';
import { mkdir, readdir, readFile, realpath, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { replaceFile } from '../runtime/replace-file-node.ts';

/** A temporary file of this age belongs to a process that was killed while writing it. */
const abandonedMs = 600_000;
const temporarySuffix = /^\.[\da-f-]{36}\.new$/;

export interface Update {
  readonly content: string;
  /** Returns whether this text, which another process has written, should stay instead. */
  readonly yieldsTo?: ((text: string) => boolean) | undefined;
}

export interface WriterEvents {
  written(): void;
  failed(error: unknown): void;
}

export class CacheFileWriter {
  readonly #path: string;
  readonly #events: WriterEvents;
  /** What the file holds, as far as this process knows. */
  #content: string | undefined;
  /** What it should hold. Updates that arrive during a write collapse into one more write. */
  #pending: Update | undefined;
  #writing: Promise<void> | undefined;
  #hasSaved = false;
  #hasSwept = false;

  constructor(path: string, events: WriterEvents) {
    this.#path = path;
    this.#events = events;
  }

  /** Records what the file holds already, so that the same content isn't written again. */
  assume(content: string): void {
    this.#content = content;
  }

  /** Replaces the file, in the background after the first time. */
  write(update: Update): void {
    this.#pending = update;
    if (!this.#hasSaved) this.#writeNow(update.content);
    this.#hasSaved = true;
    this.#writing ??= Promise.resolve().then(() => this.#writePending());
  }

  /** Resolves once no write is in progress. */
  async settled(): Promise<void> {
    await this.#writing;
  }

  /**
   * Writes synchronously, so that a short script has a file even if it calls `process.exit()`.
   * `open` cannot await a write instead, because a test cluster's virtual time doesn't wait for I/O.
   */
  #writeNow(content: string): void {
    if (content === this.#content) return;
    let temporary = '';
    try {
      const path = existsSync(this.#path) ? realpathSync(this.#path) : this.#path;
      temporary = temporaryPathOf(path);
      writeFileSync(temporary, content, { flag: 'wx', mode: 0o600, flush: true });
      renameSync(temporary, path);
      this.#content = content;
      this.#events.written();
    } catch {
      // The background write tries again, and reports the error.
      void rm(temporary, { force: true }).catch(() => {});
    }
  }

  async #writePending(): Promise<void> {
    if (!this.#hasSwept)
      await realpath(this.#path)
        .then(removeAbandonedFiles)
        .catch(() => {});
    this.#hasSwept = true;
    for (let update = this.#pending; update !== undefined; update = this.#pending) {
      this.#pending = undefined;
      const { content, yieldsTo } = update;
      if (content === this.#content) continue;
      if (yieldsTo !== undefined && (await this.#holdsOther(yieldsTo))) continue;
      try {
        await this.#write(content);
        this.#content = content;
        this.#events.written();
      } catch (error) {
        this.#events.failed(error);
      }
    }
    this.#writing = undefined;
  }

  async #holdsOther(matches: (text: string) => boolean): Promise<boolean> {
    const text = await readFile(this.#path, 'utf8').catch(() => '');
    return text !== this.#content && matches(text);
  }

  async #write(content: string): Promise<void> {
    // Replace the target of a symbolic link, which may lead to a persistent volume.
    const path = await realpath(this.#path).catch(() => this.#path);
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await replaceFile(path, content, {
      temporary: temporaryPathOf(path),
      prepare: (file) => file.chmod(0o600),
    });
  }
}

function temporaryPathOf(path: string): string {
  return `${path}.${randomUUID()}.new`;
}

async function removeAbandonedFiles(path: string): Promise<void> {
  const [directory, own] = [dirname(path), basename(path)];
  for (const name of await readdir(directory)) {
    if (!name.startsWith(own) || !temporarySuffix.test(name.slice(own.length))) continue;
    const file = join(directory, name);
    if (Date.now() - (await stat(file)).mtimeMs > abandonedMs) await rm(file, { force: true });
  }
}
