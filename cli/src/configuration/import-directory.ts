import { createHash } from 'node:crypto';
import { accessSync, constants, type Dirent, readdirSync, type Stats, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { reservedStart } from '@lockstep/config/internal';
import {
  type RequestLimits,
  shortList,
  type Target,
  type TargetPair,
  valueBytesMax,
} from '@lockstep/editing';
import { printable, printableText, textOf, UsageError } from '../framework/index.ts';
import { directoriesOf, nameFault } from './file-names.ts';

export interface DirectoryOptions {
  /** Include hidden files and editor backups. */
  readonly hidden: boolean;
  /** Remove one line break at the end of each value. */
  readonly trimNewline: boolean;
  readonly capacity: RequestLimits;
}

/** How many files are read at a time, which limits memory use. */
const concurrentReads = 16;

/**
 * Presents a directory tree as keys: each file's key is the prefix plus its relative path,
 * separated by "/". Symbolic links to files are followed, and links to directories are skipped.
 */
export class ImportDirectory implements Target {
  readonly #directory: string;
  readonly #prefix: string;
  readonly #options: DirectoryOptions;
  readonly #problems: string[] = [];
  readonly #skipped: string[] = [];
  /** The digest of each value that was compared, by its path. */
  readonly #digests = new Map<string, string>();
  /** The relative paths of the files to import, in byte order. */
  readonly #files: ReadonlySet<string>;
  /** The relative paths of all directories that contain files to import. */
  readonly #directories: ReadonlySet<string>;

  /** Lists the files. @throws UsageError that names the files that cannot be imported. */
  constructor(directory: string, prefix: string, options: DirectoryOptions) {
    this.#directory = directory;
    this.#prefix = prefix;
    this.#options = options;
    checkDirectory(directory);
    const files = this.#filesIn('')
      .map((path) => ({ path, bytes: Buffer.from(path) }))
      .sort((left, right) => Buffer.compare(left.bytes, right.bytes));
    this.#files = new Set(files.map(({ path }) => path));
    this.#directories = new Set([...this.#files].flatMap(directoriesOf));
    this.#skipped.sort();
    if (this.#problems.length > 0) {
      throw new UsageError(`nothing was written:\n  ${shortList(this.#problems, '\n  ')}`);
    }
  }

  get fileCount(): number {
    return this.#files.size;
  }

  /** Relative paths of skipped files and directories. */
  get skipped(): readonly string[] {
    return this.#skipped;
  }

  async *pairs(): AsyncGenerator<TargetPair, void, undefined> {
    const files = [...this.#files];
    for (let at = 0; at < files.length; at += concurrentReads) {
      const paths = files.slice(at, at + concurrentReads);
      const values = await Promise.all(paths.map((path) => this.#read(path)));
      for (const [index, value] of values.entries()) {
        const path = paths[index] ?? '';
        this.#digests.set(path, digestOf(value));
        yield { key: Buffer.from(this.#prefix + path), value };
      }
    }
  }

  values(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(
      keys.map(async (key) => {
        const path = Buffer.from(key).toString().slice(this.#prefix.length);
        const value = await this.#read(path).catch(() => undefined);
        return value && digestOf(value) === this.#digests.get(path) ? value : undefined;
      }),
    );
  }

  /**
   * Returns why a key without a file must not be deleted: it cannot have a file here, or the file
   * would be skipped.
   * @param stored the store's keys without the prefix, and their folders with a trailing "/". A
   * file/directory name conflict protects a key only if it also exists in the store.
   */
  keepReason(key: Uint8Array, stored: ReadonlySet<string>): string | undefined {
    const path = textOf(key)?.slice(this.#prefix.length);
    const fault = nameFault(path);
    if (path === undefined || fault !== undefined) return fault;
    const parents = directoriesOf(path);
    const isSkipped = [...parents, path].some((one) => this.#skipped.includes(one));
    if (isSkipped || path.split('/').some((name) => this.#shouldSkip(name)))
      return 'files with this name are skipped';
    if (this.#directories.has(path) && stored.has(`${path}/`))
      return 'a directory with this name exists';
    const blocking = parents.find((one) => this.#files.has(one) && stored.has(one));
    return blocking === undefined ? undefined : `"${blocking}" is a file`;
  }

  #shouldSkip(name: string): boolean {
    return !this.#options.hidden && /^\.|~$|^#.*#$/.test(name);
  }

  async #read(path: string): Promise<Uint8Array> {
    const value = await readFile(join(this.#directory, path)).catch((error: unknown) => {
      throw new UsageError(`nothing was written: ${describeReadError(error)}`);
    });
    if (!this.#options.trimNewline || value.at(-1) !== 0x0a) return value;
    return value.subarray(0, value.at(-2) === 0x0d ? -2 : -1);
  }

  /** Recursively lists the files to import. @param below '' or a relative path ending in "/". */
  #filesIn(below: string): string[] {
    const entries = this.#tryRead(() =>
      readdirSync(join(this.#directory, below), { withFileTypes: true, encoding: 'buffer' }),
    );
    return (entries ?? []).flatMap((entry) => this.#filesAt(below, entry));
  }

  #filesAt(below: string, entry: Dirent<Buffer>): string[] {
    const name = textOf(entry.name);
    if (name === undefined) {
      const shown = printableText(below) + printable(entry.name);
      this.#problems.push(`${shown}: the name is not valid UTF-8; rename the file`);
      return [];
    }
    const path = below + name;
    // Ignore reserved names, which `lockstep files` uses for its state and temporary files.
    if (name.startsWith(reservedStart)) return [];
    if (this.#shouldSkip(name)) return this.#skip(path);
    if (entry.isDirectory()) return this.#filesIn(`${path}/`);
    if (!entry.isFile() && !entry.isSymbolicLink()) return this.#skip(path);
    const file = join(this.#directory, path);
    const stats = this.#tryRead(() => {
      accessSync(file, constants.R_OK);
      return statSync(file);
    });
    if (stats === undefined) return [];
    if (!stats.isFile()) return this.#skip(path);
    return this.#checkSize(path, stats) ? [path] : [];
  }

  #skip(path: string): [] {
    this.#skipped.push(path);
    return [];
  }

  #checkSize(path: string, { size }: Stats): boolean {
    const most = valueBytesMax(Buffer.from(this.#prefix + path), this.#options.capacity);
    if (size <= most) return true;
    const shown = printableText(path);
    this.#problems.push(
      `${shown}: the file is ${size} bytes, but the maximum value size is ${most} bytes`,
    );
    return false;
  }

  #tryRead<Result>(read: () => Result): Result | undefined {
    try {
      return read();
    } catch (error) {
      this.#problems.push(describeReadError(error));
      return undefined;
    }
  }
}

/** @throws UsageError unless the path is a directory. */
function checkDirectory(directory: string): void {
  let stats: Stats;
  try {
    stats = statSync(directory);
  } catch (error) {
    throw new UsageError(describeReadError(error));
  }
  if (stats.isDirectory()) return;
  throw new UsageError(
    `${directory} is not a directory; to store a file in a single key, run: lockstep put KEY < FILE`,
  );
}

const readErrorTexts: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  ENOENT: 'no such file or directory',
  ELOOP: 'too many symbolic links',
};

function describeReadError(error: unknown): string {
  const { code = '', path, message } = error as NodeJS.ErrnoException;
  return `cannot read ${printableText(path ?? 'the file')}: ${readErrorTexts[code] ?? message}`;
}

function digestOf(value: Uint8Array): string {
  return createHash('sha256').update(value).digest('base64');
}
