import fs from 'node:fs';
import path from 'node:path';
import { messageOf } from '@lockstep/client/internal/base';
import type { CreateCallback, Disk, DiskFile, Done } from '../io-interfaces.ts';
import { WriteLatency } from './disk-write-latency.ts';

const { O_WRONLY } = fs.constants;
/**
 * O_DSYNC is used only on Linux. Windows lacks it, and on macOS only Node's `fdatasync` flushes the
 * drive's cache.
 */
const O_DSYNC = process.platform === 'linux' ? fs.constants.O_DSYNC : undefined;
const ownerOnly = { directory: 0o700, file: 0o600 } as const;

/** Uses numeric IDs, because a container's user has no name on the host. */
const permissionAdvice =
  process.getuid === undefined
    ? 'permission denied; give this user write access, or choose another directory'
    : `permission denied; use "chown -R ${process.getuid()}:${process.getgid?.()}" to make this user its owner, or choose another directory`;

const adviceByCode: Readonly<Record<string, string>> = {
  EROFS: 'the file system is read-only; remount it or choose another directory',
  EACCES: permissionAdvice,
  EPERM: permissionAdvice,
  ENOTDIR: 'the path or one of its parents is a file, not a directory; choose another path',
  EEXIST: 'the path is a file, not a directory; choose another path',
  ENOSPC: 'the disk is full; free up some space or choose another directory',
};

/** Files in a directory, which is created if it does not exist. */
export class SystemDisk implements Disk {
  readonly location: string;
  readonly #writeSpeed = new WriteLatency();

  /**
   * @param mode `read` creates no directory and writes nothing.
   * @throws Error with advice if the directory cannot be used. `cause` is the error of the system.
   */
  constructor(directory: string, mode: 'read' | 'write' = 'write') {
    this.location = path.resolve(directory);
    try {
      if (mode === 'read') checkAccess(this.location);
      else prepareDirectory(this.location);
    } catch (error) {
      const why = adviceByCode[codeOf(error)] ?? messageOf(error);
      throw new Error(`cannot use the data directory ${this.location} (${codeOf(error)}): ${why}`, {
        cause: error,
      });
    }
  }

  freeBytes(): number {
    try {
      const { blocks, bavail, bsize } = fs.statfsSync(this.location);
      return blocks === 0 ? Infinity : bavail * bsize;
    } catch {
      return Infinity; // Not every file system tells its size.
    }
  }

  usedBytes(): number {
    const sizeOf = (name: string): number =>
      fs.statSync(`${this.location}/${name}`, { throwIfNoEntry: false })?.size ?? 0;
    try {
      return this.list().reduce((sum, name) => sum + sizeOf(name), 0);
    } catch {
      return Infinity; // A process without free file descriptors must not take its disk for small.
    }
  }

  list(): string[] {
    return fs
      .readdirSync(this.location, { withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => entry.name)
      .sort();
  }

  open(name: string, mode: 'read' | 'write' | 'create'): DiskFile {
    const flags = { read: 'r', write: 'r+', create: 'wx+' }[mode];
    const descriptor = fs.openSync(this.#path(name), flags, ownerOnly.file);
    if (mode === 'read' || O_DSYNC === undefined) return new SystemFile(name, descriptor);
    // The second descriptor is for writeDurable. Open it now, because the file may be renamed
    // later.
    return this.#durableFile(name, descriptor, fs.openSync(this.#path(name), O_WRONLY | O_DSYNC));
  }

  rename(from: string, to: string): void {
    fs.renameSync(this.#path(from), this.#path(to));
  }

  remove(name: string): void {
    fs.unlinkSync(this.#path(name));
  }

  syncDirectory(done: Done): void {
    fs.open(this.location, 'r', (openError, descriptor) => {
      if (openError !== null) {
        done(openError);
        return;
      }
      fs.fsync(descriptor, (syncError) => {
        fs.close(descriptor, (closeError) => {
          const error = syncError ?? closeError;
          // Windows cannot sync a directory, but NTFS journals directory changes.
          if (error && process.platform !== 'win32') done(error);
          else done();
        });
      });
    });
  }

  create(name: string, done: CreateCallback): void {
    const path = this.#path(name);
    fs.open(path, 'wx+', ownerOnly.file, (error, descriptor) => {
      if (error !== null) return done(error);
      if (O_DSYNC === undefined) return done(undefined, new SystemFile(name, descriptor));
      fs.open(path, O_WRONLY | O_DSYNC, (durableError, durable) => {
        if (durableError === null)
          return done(undefined, this.#durableFile(name, descriptor, durable));
        fs.close(descriptor, () => done(durableError));
      });
    });
  }

  #durableFile(name: string, descriptor: number, durable: number): SystemFile {
    return new SystemFile(name, descriptor, { descriptor: durable, speed: this.#writeSpeed });
  }

  publish(from: string, to: string, done: Done): void {
    fs.rename(this.#path(from), this.#path(to), (error) => {
      if (error === null) this.syncDirectory(done);
      else done(error);
    });
  }

  removeAll(names: readonly string[], done: Done): void {
    const [name, ...others] = names;
    if (name === undefined) return this.syncDirectory(done);
    fs.unlink(this.#path(name), (error) => {
      if (error === null) this.removeAll(others, done);
      else done(error);
    });
  }

  #path(name: string): string {
    if (path.basename(name) !== name || name === '.' || name === '..') {
      throw new Error(`"${name}" is not a valid file name in the data directory`);
    }
    return path.join(this.location, name);
  }
}

/**
 * Returns an error handler that adds the directory and advice to system errors, and rethrows other
 * errors unchanged.
 */
export function rethrowWithAdvice(disk: Disk): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof Error) || !('syscall' in error)) throw error;
    const next = adviceByCode[codeOf(error)] ?? 'check the disk, or choose another directory';
    throw new Error(`cannot use the data directory ${disk.location} (${error.message}): ${next}`, {
      cause: error,
    });
  };
}

interface DurableAccess {
  /** Opened with O_DSYNC. */
  readonly descriptor: number;
  readonly speed: WriteLatency;
}

class SystemFile implements DiskFile {
  readonly name: string;
  readonly #descriptor: number;
  readonly #durable: DurableAccess | undefined;
  #pending = 0;
  #closed = false;

  constructor(name: string, descriptor: number, durable?: DurableAccess) {
    this.name = name;
    this.#descriptor = descriptor;
    this.#durable = durable;
  }

  size(): number {
    return fs.fstatSync(this.#descriptor).size;
  }

  read(offset: number, length: number, into?: Uint8Array): Uint8Array {
    const bytes = into ?? new Uint8Array(Math.min(length, Math.max(0, this.size() - offset)));
    const wanted = Math.min(length, bytes.length);
    let filled = 0;
    while (filled < wanted) {
      const left = wanted - filled;
      const count = fs.readSync(this.#descriptor, bytes, filled, left, offset + filled);
      if (count === 0) break;
      filled += count;
    }
    return filled === bytes.length ? bytes : bytes.subarray(0, filled);
  }

  write(offset: number, bytes: Uint8Array, done: Done): void {
    this.#write(this.#descriptor, { offset, bytes }, done);
  }

  /** Writes and syncs. With O_DSYNC, that takes one thread pool call instead of two. */
  writeDurable(offset: number, bytes: Uint8Array, done: Done, blockingMsMax = 0): void {
    if (this.#durable === undefined) {
      this.write(offset, bytes, (error) => (error === undefined ? this.sync(done) : done(error)));
      return;
    }
    const { descriptor, speed } = this.#durable;
    const blocks = speed.isWithin(blockingMsMax, bytes.length);
    const ended = speed.started(bytes.length);
    if (blocks) {
      this.#begin();
      const failure = writeSync(descriptor, offset, bytes);
      ended();
      if (failure === null) this.#end(null, done);
      else setImmediate(() => this.#end(failure, done));
      return;
    }
    this.#write(descriptor, { offset, bytes }, (error) => {
      ended();
      done(error);
    });
  }

  #write(descriptor: number, what: { offset: number; bytes: Uint8Array }, done: Done): void {
    const { offset, bytes } = what;
    this.#begin();
    const writeRest = (from: number): void => {
      fs.write(descriptor, bytes, from, bytes.length - from, offset + from, (error, count) => {
        if (error === null && from + count < bytes.length) writeRest(from + count);
        else this.#end(error, done);
      });
    };
    writeRest(0);
  }

  sync(done: Done): void {
    this.#begin();
    fs.fdatasync(this.#descriptor, (error) => this.#end(error, done));
  }

  truncate(size: number): void {
    fs.ftruncateSync(this.#descriptor, size);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#closeIfIdle();
  }

  #begin(): void {
    if (this.#closed) throw new Error(`${this.name} is closed`);
    this.#pending++;
  }

  #end(error: Error | null, done: Done): void {
    this.#pending--;
    this.#closeIfIdle();
    if (error === null) done();
    else done(error);
  }

  /**
   * Closes the descriptors once no operation is pending, so that none ends up using a descriptor
   * reassigned to another file.
   */
  #closeIfIdle(): void {
    if (!this.#closed || this.#pending > 0) return;
    fs.closeSync(this.#descriptor);
    if (this.#durable !== undefined) fs.closeSync(this.#durable.descriptor);
  }
}

/** Returns the error if the write fails. */
function writeSync(descriptor: number, offset: number, bytes: Uint8Array): Error | null {
  try {
    for (let from = 0; from < bytes.length;) {
      from += fs.writeSync(descriptor, bytes, from, bytes.length - from, offset + from);
    }
    return null;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : 'unknown error';
}

/**
 * Creates a directory and its parents. Node's `recursive` option loops forever if the parent exists
 * but creating a directory in it fails with ENOENT, as in /proc.
 */
function makeDirectories(directory: string): void {
  const parent = path.dirname(directory);
  if (parent !== directory && !fs.existsSync(parent)) makeDirectories(parent);
  try {
    fs.mkdirSync(directory, { mode: ownerOnly.directory });
  } catch (error) {
    // Check only afterward, because members that start together race to create a shared parent.
    if (!fs.existsSync(directory) || !fs.statSync(directory).isDirectory()) throw error;
  }
}

function prepareDirectory(directory: string): void {
  makeDirectories(directory);
  // Write a file: permission bits do not reveal a read-only mount, and do not apply to root.
  const probe = path.join(directory, `.writable-${process.pid}`);
  fs.writeFileSync(probe, '', { mode: ownerOnly.file });
  fs.unlinkSync(probe);
}

/** Checks the permissions of a directory, or of the one in which it would be created. */
function checkAccess(directory: string): void {
  const parent = path.dirname(directory);
  if (parent !== directory && !fs.existsSync(directory)) return checkAccess(parent);
  fs.opendirSync(directory).closeSync();
  fs.accessSync(directory, fs.constants.W_OK | fs.constants.X_OK);
}
