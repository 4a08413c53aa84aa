import { Random } from '../src/core/base/random.ts';
import type { CreateCallback, Disk, DiskFile, Done } from '../src/io-interfaces.ts';

export interface SimDiskOptions {
  readonly seed: number;
  /** Calls `run` after the delay in simulated time. */
  readonly schedule: (delayMs: number, run: () => void) => void;
  readonly location?: string | undefined;
  /** Maximum duration of a write or sync in milliseconds. Default: 0. */
  readonly latencyMsMax?: number | undefined;
  /** Maximum total size of all files; further writes fail with ENOSPC. */
  readonly capacityBytes?: number | undefined;
}

const sectorBytes = 512;
const pageBytes = 4096;
const noBytes = new Uint8Array(0);

/** The content of a file as programs read it, and the content that survives any crash. */
interface Inode {
  current: Uint8Array;
  durable: Uint8Array;
  /**
   * Maps each sector of `current` that may differ from `durable` to the sequence number of its last
   * write.
   */
  dirty: Map<number, number>;
  /**
   * Writes in progress. They are not in `current` yet, but any part of them may survive a crash.
   */
  inFlight: Set<PendingWrite>;
}

interface PendingWrite {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** Consecutive changed sectors at the start of a sync. */
interface SectorRun {
  readonly from: number;
  readonly bytes: Uint8Array;
}

interface DirectoryChange {
  readonly number: number;
  readonly make: (names: Map<string, Inode>) => void;
}

/**
 * An in-memory disk that loses data as real disks do. After a crash, all, some or none of the
 * unsynced pages and sectors survive. The same applies to file creations, renames and removals
 * until their directory is synced. The outcome depends on the seed.
 */
export class SimDisk implements Disk {
  readonly location: string;
  latencyMsMax: number;
  /**
   * @internal Added to every write and sync. A disk with extra latency is too slow for blocking
   * writes.
   */
  extraLatencyMs = 0;
  capacityBytes: number;
  readonly counts = { writes: 0, syncs: 0, directorySyncs: 0, writtenBytes: 0 };
  readonly #random: Random;
  readonly #schedule: SimDiskOptions['schedule'];
  #names = new Map<string, Inode>();
  #durableNames = new Map<string, Inode>();
  /** Directory changes since the last completed sync, in order. */
  #changes: DirectoryChange[] = [];
  #changeCount = 0;
  #failures: {
    readonly operation: 'write' | 'sync';
    readonly name: RegExp;
    readonly error: Error;
  }[] = [];
  /** Incremented by each crash: operations from before a crash never complete. */
  #epoch = 0;

  constructor(options: SimDiskOptions) {
    this.location = options.location ?? '/simulated';
    this.latencyMsMax = options.latencyMsMax ?? 0;
    this.capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
    this.#random = new Random(options.seed);
    this.#schedule = options.schedule;
  }

  list(): string[] {
    return [...this.#names.keys()].sort();
  }

  open(name: string, mode: 'read' | 'write' | 'create'): DiskFile {
    const found = this.#names.get(name);
    if (mode === 'create') {
      if (found !== undefined) throw diskError('EEXIST', `${name} already exists`);
      const inode: Inode = {
        current: noBytes,
        durable: noBytes,
        dirty: new Map(),
        inFlight: new Set(),
      };
      this.#change((names) => names.set(name, inode));
      return this.#handle(name, inode, true);
    }
    if (found === undefined) throw diskError('ENOENT', `no such file: ${name}`);
    return this.#handle(name, found, mode === 'write');
  }

  rename(from: string, to: string): void {
    const inode = this.#existing(from);
    this.#change((names) => {
      names.delete(from);
      names.set(to, inode);
    });
  }

  remove(name: string): void {
    this.#existing(name);
    this.#change((names) => names.delete(name));
  }

  syncDirectory(done: Done): void {
    this.counts.directorySyncs++;
    const last = this.#changeCount;
    this.#afterLatency(() => {
      for (const change of this.#changes) {
        if (change.number <= last) change.make(this.#durableNames);
      }
      this.#changes = this.#changes.filter((change) => change.number > last);
      done();
    });
  }

  create(name: string, done: CreateCallback): void {
    let file: DiskFile | undefined;
    const error = errorOf(() => {
      file = this.open(name, 'create');
    });
    this.#afterLatency(() => done(error, file));
  }

  publish(from: string, to: string, done: Done): void {
    this.#changeDurably(() => this.rename(from, to), done);
  }

  removeAll(names: readonly string[], done: Done): void {
    this.#changeDurably(() => {
      for (const name of names) this.remove(name);
    }, done);
  }

  #changeDurably(change: () => void, done: Done): void {
    const error = errorOf(change);
    if (error === undefined) this.syncDirectory(done);
    else this.#afterLatency(() => done(error));
  }

  /**
   * Simulates a power failure: pending operations never complete, handles become invalid, and
   * unsynced data may be lost.
   */
  crash(): void {
    this.#epoch++;
    this.#failures = [];
    const survivors = this.#durableNames;
    const outcome = this.#random.below(3);
    for (const change of this.#changes) {
      if (outcome === 0 || (outcome === 1 && this.#random.oneIn(2))) change.make(survivors);
    }
    this.#changes = [];
    for (const name of [...survivors.keys()].sort()) {
      const inode = survivors.get(name);
      if (inode !== undefined) this.#crashFile(inode);
    }
    this.#durableNames = survivors;
    this.#names = new Map(survivors);
  }

  /**
   * Simulates a process crash without a power failure: handles become invalid, and written data
   * remains readable but is not yet durable.
   */
  kill(): void {
    this.#epoch++;
    for (const inode of new Set(this.#names.values())) {
      for (const pending of inode.inFlight) {
        if (this.#random.oneIn(2)) apply(inode, pending);
      }
      inode.inFlight.clear();
    }
  }

  /** Makes the next operation of this type fail if the file name matches. */
  failNext(operation: 'write' | 'sync', name = /^/, code = 'EIO'): void {
    this.#failures.push({ operation, name, error: diskError(code, `${operation} failed`) });
  }

  flipBit(name: string, offset: number, bit: number): void {
    const inode = this.#existing(name);
    for (const bytes of new Set([inode.current, inode.durable])) {
      const byte = bytes[offset];
      if (byte !== undefined) bytes[offset] = byte ^ (1 << bit);
    }
  }

  /** Truncates a file and makes the new size durable. */
  cutFile(name: string, size: number): void {
    const inode = this.#existing(name);
    inode.current = inode.current.slice(0, size);
    inode.durable = inode.durable.slice(0, size);
    inode.dirty.clear();
  }

  /**
   * Permanently overwrites the end of a file with zeros, simulating a disk that has lost its write
   * cache.
   */
  eraseEnd(name: string, from: number): void {
    const inode = this.#existing(name);
    for (const bytes of new Set([inode.current, inode.durable])) bytes.fill(0, from);
    inode.dirty.clear();
  }

  /** Replaces all files with those of an earlier {@link copy}, like a restored volume. */
  setBack(earlier: SimDisk): void {
    const { names, durableNames } = earlier.copy().#content;
    this.#names = names;
    this.#durableNames = durableNames;
    this.#changes = [];
  }

  get #content(): { names: Map<string, Inode>; durableNames: Map<string, Inode> } {
    return { names: this.#names, durableNames: this.#durableNames };
  }

  usedBytes(): number {
    let bytes = 0;
    for (const inode of new Set(this.#names.values())) bytes += inode.current.length;
    return bytes;
  }

  freeBytes(): number {
    return this.capacityBytes - this.usedBytes();
  }

  /**
   * Returns a copy of the disk with all files durable, so a test can try several kinds of
   * corruption on the same log.
   */
  copy(): SimDisk {
    const { latencyMsMax, capacityBytes, location } = this;
    const seed = this.#random.next();
    const schedule = this.#schedule;
    const made = new SimDisk({ seed, schedule, location, latencyMsMax, capacityBytes });
    for (const [name, { current }] of this.#names) {
      const inode = {
        current: current.slice(),
        durable: current.slice(),
        dirty: new Map<number, number>(),
        inFlight: new Set<PendingWrite>(),
      };
      made.#names.set(name, inode);
      made.#durableNames.set(name, inode);
    }
    return made;
  }

  #existing(name: string): Inode {
    const inode = this.#names.get(name);
    if (inode === undefined) throw diskError('ENOENT', `no such file: ${name}`);
    return inode;
  }

  #change(make: DirectoryChange['make']): void {
    make(this.#names);
    this.#changeCount++;
    this.#changes.push({ number: this.#changeCount, make });
  }

  #afterLatency(run: () => void, blocks = false): void {
    if (blocks && this.extraLatencyMs === 0) return run();
    const epoch = this.#epoch;
    const latencyMs = this.latencyMsMax === 0 ? 0 : this.#random.below(this.latencyMsMax + 1);
    this.#schedule(latencyMs + this.extraLatencyMs, () => {
      if (epoch === this.#epoch) run();
    });
  }

  #failureOf(operation: 'write' | 'sync', name: string): Error | undefined {
    const at = this.#failures.findIndex(
      (failure) => failure.operation === operation && failure.name.test(name),
    );
    return at < 0 ? undefined : this.#failures.splice(at, 1)[0]?.error;
  }

  #handle(name: string, inode: Inode, writable: boolean): DiskFile {
    const epoch = this.#epoch;
    let closed = false;
    const use = (): void => {
      if (closed || epoch !== this.#epoch) throw diskError('EBADF', `${name} is not open`);
    };
    const change = (): void => {
      use();
      if (!writable) throw diskError('EBADF', `${name} is open for reading only`);
    };
    return {
      name,
      size: () => {
        use();
        return inode.current.length;
      },
      read: (offset, length) => {
        use();
        return inode.current.slice(offset, offset + length);
      },
      write: (offset, bytes, done) => {
        change();
        this.#write(name, inode, { offset, bytes }, done);
      },
      writeDurable: (offset, bytes, done, blockingMsMax = 0) => {
        change();
        const blocks = blockingMsMax > 0 && this.#failures.length === 0 && this.#random.oneIn(2);
        const sync = (error?: Error): void => {
          if (error === undefined) this.#sync(name, inode, done, blocks);
          else done(error);
        };
        this.#write(name, inode, { offset, bytes }, sync, blocks);
      },
      sync: (done) => {
        use();
        this.#sync(name, inode, done);
      },
      truncate: (size) => {
        change();
        resize(inode, size);
      },
      close: () => {
        closed = true;
      },
    };
  }

  #write(name: string, inode: Inode, write: PendingWrite, done: Done, mayBlock = false): void {
    this.counts.writes++;
    this.counts.writtenBytes += write.bytes.length;
    const grows = Math.max(0, write.offset + write.bytes.length - inode.current.length);
    const full = grows > 0 && this.usedBytes() + grows > this.capacityBytes;
    const failure = full
      ? diskError('ENOSPC', 'no space left on device')
      : this.#failureOf('write', name);
    const blocks = mayBlock && failure === undefined;
    // Copy the bytes: if the caller reuses its buffer too early, a checksum will fail.
    const pending = { offset: write.offset, bytes: write.bytes.slice() };
    inode.inFlight.add(pending);
    this.#afterLatency(() => {
      inode.inFlight.delete(pending);
      if (failure === undefined) apply(inode, { offset: write.offset, bytes: write.bytes });
      done(failure);
    }, blocks);
  }

  #sync(name: string, inode: Inode, done: Done, blocks = false): void {
    this.counts.syncs++;
    const failure = this.#failureOf('sync', name);
    // A sync covers only the data written before it started. Until it completes, a crash may lose
    // that data.
    const size = inode.current.length;
    const syncing = new Map(inode.dirty);
    const runs = dirtyRuns(inode);
    this.#afterLatency(() => {
      if (failure === undefined) {
        inode.durable = resized(inode.durable, size);
        for (const run of runs) inode.durable.set(run.bytes, run.from);
        for (const [sector, write] of syncing) {
          if (inode.dirty.get(sector) === write) inode.dirty.delete(sector);
        }
      }
      done(failure);
    }, blocks);
  }

  #crashFile(inode: Inode): void {
    const random = this.#random;
    const before = inode.durable;
    for (const pending of inode.inFlight) {
      if (random.oneIn(2)) apply(inode, pending);
    }
    inode.inFlight.clear();
    const after = inode.current;
    const sizes = [before.length, after.length];
    const size = before.length === after.length ? after.length : random.pick(sizes);
    const left = resized(before.slice(), size);
    // Lose everything, keep everything, or decide by page or by sector.
    const outcome = random.below(4);
    const kept = new Map<number, boolean>();
    for (const sector of [...inode.dirty.keys()].sort((one, other) => one - other)) {
      const unit = outcome === 2 ? Math.floor((sector * sectorBytes) / pageBytes) : sector;
      const keep = kept.get(unit) ?? (outcome === 0 ? false : outcome === 1 || random.oneIn(2));
      kept.set(unit, keep);
      const from = sector * sectorBytes;
      if (keep && from < size)
        left.set(after.slice(from, Math.min(from + sectorBytes, size)), from);
    }
    inode.durable = left;
    inode.current = left.slice();
    inode.dirty = new Map();
  }
}

function apply(inode: Inode, write: PendingWrite): void {
  const end = write.offset + write.bytes.length;
  if (end > inode.current.length) resize(inode, end);
  inode.current.set(write.bytes, write.offset);
  markDirty(inode, write.offset, end);
}

function resize(inode: Inode, size: number): void {
  const before = inode.current.length;
  inode.current = resized(inode.current, size);
  markDirty(inode, Math.min(before, size), Math.max(before, size));
}

function resized(bytes: Uint8Array, size: number): Uint8Array {
  if (size === bytes.length) return bytes;
  const made = new Uint8Array(size);
  made.set(bytes.subarray(0, size));
  return made;
}

let writeCount = 0;

function markDirty(inode: Inode, from: number, to: number): void {
  writeCount++;
  const last = Math.floor((to - 1) / sectorBytes);
  for (let sector = Math.floor(from / sectorBytes); sector <= last; sector++) {
    inode.dirty.set(sector, writeCount);
  }
}

function dirtyRuns(inode: Inode): SectorRun[] {
  const runs: SectorRun[] = [];
  const sectors = [...inode.dirty.keys()].sort((one, other) => one - other);
  for (let at = 0; at < sectors.length;) {
    const first = sectors[at] ?? 0;
    let next = first;
    while (sectors[at] === next) {
      at++;
      next++;
    }
    const from = first * sectorBytes;
    runs.push({ from, bytes: inode.current.slice(from, next * sectorBytes) });
  }
  return runs;
}

function errorOf(run: () => void): Error | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

function diskError(code: string, message: string): Error {
  return Object.assign(new Error(`${code}: ${message}`), { code });
}
