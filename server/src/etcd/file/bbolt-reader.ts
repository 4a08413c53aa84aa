import { BackupError } from '../../storage/errors.ts';
import {
  bucketFlag,
  bucketHeaderBytes,
  elementBytes,
  metaBytes,
  metaChecksum,
  metaChecksumAt,
  metaMagic,
  metaVersion,
  pageHeaderBytes,
  pageKinds,
} from './page-format.ts';

/** A random-access file. */
export interface ReadableFile {
  readonly name: string;
  readonly bytes: number;
  /** Returns fewer bytes only at the end of the file. The caller may keep them. */
  read(offset: number, length: number): Buffer;
}

/** A key and its value. Both are views of a page. */
export interface Entry {
  readonly key: Buffer;
  readonly value: Buffer;
}

interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  readonly pages: number;
  readonly transaction: number;
}

interface Page {
  readonly offset: number;
  readonly kind: number;
  readonly count: number;
  readonly bytes: Buffer;
}

/** The possible page sizes. etcd uses that of the system that created the file. */
const pageSizes = [4_096, 8_192, 16_384, 32_768, 65_536];
const depthMax = 64;

/** Returns true if the file begins like a bbolt database, valid or not. */
export function isDatabase(file: ReadableFile): boolean {
  return [0, ...pageSizes].some((offset) => hasMagic(file.read(offset + pageHeaderBytes, 4)));
}

function hasMagic(meta: Buffer): boolean {
  return meta.length >= 4 && meta.readUInt32LE(0) === metaMagic;
}

/** Reads a bbolt database. All methods throw BackupError if it is corrupt. */
export class Database {
  readonly #file: ReadableFile;
  readonly #meta: Meta;
  readonly #buckets = new Map<string, Buffer>();

  constructor(file: ReadableFile) {
    this.#file = file;
    this.#meta = this.#newestMeta();
    const { pages, pageBytes, root } = this.#meta;
    if (pages * pageBytes > file.bytes) {
      throw this.#corruptionError(
        file.bytes,
        `the file is truncated (its header specifies ${pages * pageBytes} bytes)`,
      );
    }
    for (const { flags, key, value } of this.#elements(this.#readPage(root))) {
      if ((flags & bucketFlag) !== 0) this.#buckets.set(key.toString('latin1'), value);
    }
  }

  /** The size of the database, without a checksum at its end. */
  get bytes(): number {
    return this.#meta.pages * this.#meta.pageBytes;
  }

  has(bucket: string): boolean {
    return this.#buckets.has(bucket);
  }

  /** Returns the entries of a bucket in the order of their keys; none if the bucket is missing. */
  *entries(bucket: string): Generator<Entry> {
    const value = this.#buckets.get(bucket);
    if (value === undefined) return;
    if (value.length < bucketHeaderBytes)
      throw this.#corruptionError(0, `the bucket "${bucket}" is invalid`);
    const root = this.#readUint64(value, 0);
    const page =
      root === 0 ? this.#parsePage(value.subarray(bucketHeaderBytes), 0) : this.#readPage(root);
    let last: Buffer | undefined;
    for (const { key, value } of this.#elements(page)) {
      // Require strictly ascending keys, which also detects a page that is referenced twice.
      if (last !== undefined && Buffer.compare(last, key) >= 0) {
        throw this.#corruptionError(page.offset, `the keys in bucket "${bucket}" are out of order`);
      }
      last = key;
      yield { key, value };
    }
  }

  #newestMeta(): Meta {
    const found = [0, ...pageSizes]
      .map((offset) => this.#metaAt(offset))
      .filter((meta) => meta !== undefined)
      .sort((a, b) => b.transaction - a.transaction);
    const [newest] = found;
    if (newest === undefined) {
      throw this.#corruptionError(0, 'the header checksum does not match');
    }
    return newest;
  }

  #metaAt(offset: number): Meta | undefined {
    const meta = this.#file.read(offset + pageHeaderBytes, metaBytes);
    if (meta.length < metaBytes || !hasMagic(meta)) return undefined;
    if (meta.readBigUInt64LE(metaChecksumAt) !== metaChecksum(meta)) return undefined;
    const version = meta.readUInt32LE(4);
    if (version !== metaVersion) {
      throw this.#corruptionError(offset, `the database version (${version}) is not supported`);
    }
    const pageBytes = meta.readUInt32LE(8);
    if (!pageSizes.includes(pageBytes)) {
      throw this.#corruptionError(offset, `the database page size (${pageBytes}) is not supported`);
    }
    return {
      pageBytes,
      root: this.#readUint64(meta, 16),
      pages: this.#readUint64(meta, 40),
      transaction: this.#readUint64(meta, 48),
    };
  }

  #readUint64(bytes: Buffer, at: number): number {
    return Number(bytes.readBigUInt64LE(at));
  }

  #readPage(id: number): Page {
    const { pageBytes, pages } = this.#meta;
    const offset = id * pageBytes;
    if (id < 2 || id >= pages) throw this.#corruptionError(0, `page ${id} does not exist`);
    const first = this.#file.read(offset, pageBytes);
    const overflow = first.readUInt32LE(12);
    if (this.#readUint64(first, 0) !== id || id + overflow >= pages) {
      throw this.#corruptionError(offset, `page ${id} is corrupt`);
    }
    const bytes = overflow === 0 ? first : this.#file.read(offset, (1 + overflow) * pageBytes);
    return this.#parsePage(bytes, offset);
  }

  #parsePage(bytes: Buffer, offset: number): Page {
    if (bytes.length < pageHeaderBytes) throw this.#corruptionError(offset, 'a page is truncated');
    const page = { offset, kind: bytes.readUInt16LE(8), count: bytes.readUInt16LE(10), bytes };
    const isNode = page.kind === pageKinds.leaf || page.kind === pageKinds.branch;
    if (!isNode || pageHeaderBytes + page.count * elementBytes > bytes.length) {
      throw this.#corruptionError(offset, 'a page is corrupt');
    }
    return page;
  }

  /** Returns the elements of all leaf pages below a page. */
  *#elements(root: Page): Generator<Entry & { readonly flags: number }> {
    const open = [{ page: root, next: 0 }];
    let read = 0;
    for (let top = open.at(-1); top !== undefined; top = open.at(-1)) {
      const { page, next } = top;
      if (next === page.count) {
        open.pop();
        continue;
      }
      top.next++;
      const at = pageHeaderBytes + next * elementBytes;
      if (page.kind === pageKinds.branch) {
        if (++read > this.#meta.pages || open.length === depthMax) {
          throw this.#corruptionError(page.offset, 'a page is referenced twice');
        }
        open.push({ page: this.#readPage(this.#readUint64(page.bytes, at + 8)), next: 0 });
        continue;
      }
      const { bytes } = page;
      const keyAt = at + bytes.readUInt32LE(at + 4);
      const valueAt = keyAt + bytes.readUInt32LE(at + 8);
      const end = valueAt + bytes.readUInt32LE(at + 12);
      if (end > bytes.length)
        throw this.#corruptionError(page.offset, 'a key or value extends past the end of its page');
      const flags = bytes.readUInt32LE(at);
      yield { flags, key: bytes.subarray(keyAt, valueAt), value: bytes.subarray(valueAt, end) };
    }
  }

  #corruptionError(offset: number, what: string): BackupError {
    return new BackupError(this.#file.name, offset, what);
  }
}
