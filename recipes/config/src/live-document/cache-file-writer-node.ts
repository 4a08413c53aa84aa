/**
 * Keeps a cache file up to date in the background, and retries failed writes. Several processes may
 * share the file, because each writes its own temporary file and renames that.
 */

import { randomUUID } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  existsSync,
  readFileSync,
  realpathSync,
  renameSync,
  statSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { mkdir, readdir, readFile, realpath, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { clearTimeout, setTimeout } from 'node:timers';
import type { Clock } from '@lockstep/client';
import { backoffMs } from '@lockstep/client/internal';
import { replaceFile } from '@lockstep/client/internal/node';

/** A temporary file of this age belongs to a process that was killed while writing it. */
const abandonedMs = 600_000;
const temporarySuffix = /^\.[\da-f-]{36}\.new$/;
const retryMsFirst = 50;
const retryMsMax = 30_000;
/** How often a failed rename is retried before it is reported. That takes about 1.5 seconds. */
const silentRetries = 5;

export interface Update {
  readonly content: string;
  /** Returns whether this text, which another process has written, should stay instead. */
  readonly yieldsTo?: ((text: string) => boolean) | undefined;
}

export interface WriterEvents {
  written(): void;
  /** @param isFinal true if the process may exit before its next tick. */
  failed(error: unknown, isFinal?: boolean): void;
}

/** A write that left the file behind. */
interface Failure {
  readonly update: Update;
  readonly error: unknown;
  /** What the file held afterward, if it was readable. */
  readonly found: string | undefined;
  readonly isReported: boolean;
}

/** The writers that must report their failure if the process exits before their retries do. */
const unreported = new Set<CacheFileWriter>();

function closeUnreported(): void {
  for (const writer of unreported) writer.close();
}

export class CacheFileWriter {
  readonly #path: string;
  readonly #events: WriterEvents;
  readonly #after: Clock['after'];
  /** What the file holds, as far as this process knows. */
  #content: string | undefined;
  /** What it should hold. */
  #latest: Update | undefined;
  /** Updates that arrive during a write collapse into one more write. */
  #pending: Update | undefined;
  #writing: Promise<void> | undefined;
  #failure: Failure | undefined;
  #retries = 0;
  #cancelRetry: (() => void) | undefined;
  #hasSwept = false;
  #isClosed = false;

  constructor(path: string, events: WriterEvents, after: Clock['after'] = unrefTimer) {
    this.#path = path;
    this.#events = events;
    this.#after = after;
  }

  /** Records what the file holds already, so that the same content isn't written again. */
  assume(content: string): void {
    this.#content = content;
  }

  /** Replaces the file, in the background after the first time. */
  write(update: Update): void {
    if (this.#latest === undefined) this.#writeNow(update.content);
    this.#latest = update;
    this.#pending = update;
    this.#writing ??= Promise.resolve().then(() => this.#writePending());
  }

  /** Cancels the retries. From now on, each update gets one attempt and any failure is reported. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#cancelRetry?.();
    const failure = this.#failure;
    if (failure === undefined || failure.isReported) return;
    this.#setFailure({ ...failure, isReported: true });
    // The process may be about to exit, so find out synchronously whether the file stays behind.
    if (this.#isReplaced(readNow(this.#path))) return;
    const { content } = this.#latest as Update;
    // A write in progress may carry older content, so it must not be overtaken.
    if (this.#writing === undefined) this.#writeNow(content);
    if (this.#content !== content) this.#events.failed(failure.error, true);
  }

  /** Resolves once no write is in progress. Doesn't wait for a retry. */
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
      keepPermissions(temporary, path);
      renameSync(temporary, path);
      this.#content = content;
      this.#events.written();
    } catch {
      // The error of the background write is reported instead.
      removeNow(temporary);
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
      try {
        if (await this.#isNeeded(update)) {
          await this.#write(update.content);
          this.#content = update.content;
          this.#events.written();
        }
        this.#stopRetrying();
      } catch (error) {
        await this.#onFailure(update, error);
      }
    }
    this.#writing = undefined;
  }

  async #isNeeded(update: Update): Promise<boolean> {
    const { content, yieldsTo } = update;
    if (content === this.#content) return false;
    const isRetry = update === this.#failure?.update;
    const text = isRetry || yieldsTo !== undefined ? await this.#read() : undefined;
    if (isRetry && this.#isReplaced(text)) return false;
    return text === undefined || text === this.#content || yieldsTo?.(text) !== true;
  }

  /**
   * Returns whether another process has replaced the file since the failure. The retry then yields,
   * because revisions fall after a restore and so cannot tell which content is newer.
   */
  #isReplaced(text: string | undefined): boolean {
    return ![undefined, this.#failure?.found, this.#content].includes(text);
  }

  async #onFailure(update: Update, error: unknown): Promise<void> {
    const { content } = update;
    const found = await this.#read();
    const isTransient = mayBeInUse(error);
    if (found === content) {
      // Another replica wrote the same update, or only a step after the rename failed.
      this.#content = content;
      this.#stopRetrying();
      if (!isTransient) this.#events.failed(error);
      return;
    }
    const isReported = !isTransient || this.#retries >= silentRetries || this.#isClosed;
    this.#setFailure({ update, error, found, isReported });
    if (isReported) this.#events.failed(error);
    if (this.#isClosed) return;
    // New updates leave the timer alone, so a burst neither hastens the warning nor postpones it.
    this.#cancelRetry ??= this.#after(backoffMs(this.#retries, retryMsFirst, retryMsMax), () => {
      this.#cancelRetry = undefined;
      this.#retries++;
      this.write(this.#latest as Update);
    });
  }

  #stopRetrying(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
    this.#setFailure(undefined);
    this.#retries = 0;
  }

  #setFailure(failure: Failure | undefined): void {
    this.#failure = failure;
    if (failure?.isReported === false) unreported.add(this);
    else if (!unreported.delete(this)) return;
    process.off('exit', closeUnreported);
    if (unreported.size > 0) process.on('exit', closeUnreported);
  }

  #read(): Promise<string | undefined> {
    return readFile(this.#path, 'utf8').catch(() => undefined);
  }

  async #write(content: string): Promise<void> {
    // Replace the target of a symbolic link, which may lead to a persistent volume.
    const path = await realpath(this.#path).catch(() => this.#path);
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await replaceFile(path, content, {
      temporary: temporaryPathOf(path),
      prepare: async (_, temporary) => keepPermissions(temporary, path),
    });
  }
}

/** Gives the new file the mode of the one it replaces, unless that would let another group in. */
function keepPermissions(temporary: string, path: string): void {
  try {
    const { mode, gid } = statSync(path);
    if (statSync(temporary).gid !== gid) chownSync(temporary, -1, gid);
    chmodSync(temporary, mode & 0o777);
  } catch {
    // There is no old file, or this user isn't in its group. The new file stays private.
  }
}

/** Windows fails a rename for as long as any other process has the file open. */
function mayBeInUse(error: unknown): boolean {
  const { syscall, code } = Object(error);
  return syscall === 'rename' && !['ENOSPC', 'EDQUOT', 'EROFS'].includes(code);
}

function unrefTimer(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms).unref();
  return () => clearTimeout(timer);
}

function readNow(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

function removeNow(path: string): void {
  try {
    unlinkSync(path);
  } catch {
    // The file was never created, or a later sweep removes it.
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
