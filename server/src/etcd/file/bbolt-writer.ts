import { fieldSpareBytes } from '../messages/proto-writer.ts';
import { type NewPage, PageAllocator, pageBytes, type Row, treePages } from './btree-pages.ts';
import { BytesRow } from './bucket-rows.ts';
import {
  bucketHeaderBytes,
  metaBytes,
  metaChecksum,
  metaChecksumAt,
  metaMagic,
  metaVersion,
  pageHeaderBytes,
  pageKinds,
} from './page-format.ts';

/** The page number with which etcd indicates that no freelist is stored. */
const noFreeList = 0xffff_ffff_ffff_ffffn;
const pagesPerStep = 64;
const partBytesMin = pagesPerStep * pageBytes;

/**
 * Maps bucket names, in sorted order, to functions that return their rows sorted by key. Each is
 * called twice.
 */
export type Buckets = ReadonlyMap<string, () => Iterable<Row>>;

/**
 * Writes a bbolt database. The file begins with the number of its pages, so they are counted first.
 */
export class DatabaseWriter {
  readonly #buckets: Buckets;
  #bytes: number | undefined;

  constructor(buckets: Buckets) {
    this.#buckets = buckets;
  }

  /** The size of the file, known when the first part is returned. */
  get bytes(): number | undefined {
    return this.#bytes;
  }

  /** Yields the file in chunks, and undefined wherever the caller may let other work run. */
  *parts(): Generator<Uint8Array | undefined, void, undefined> {
    const count = new PageAllocator();
    let [root, pages] = [0, 0];
    for (const page of databasePages(this.#buckets, count)) {
      root = page.id;
      if (++pages % pagesPerStep === 0) yield;
    }
    this.#bytes = count.total * pageBytes;
    yield Buffer.concat([0, 1].map((id) => metaPage(id, root, count.total)));
    let part: NewPage[] = [];
    let bytes = 0;
    for (const page of databasePages(this.#buckets, new PageAllocator())) {
      part.push(page);
      bytes += page.bytes;
      if (bytes < partBytesMin) continue;
      yield encodePages(part, bytes);
      [part, bytes] = [[], 0];
    }
    if (part.length > 0) yield encodePages(part, bytes);
  }
}

function encodePages(pages: readonly NewPage[], bytes: number): Buffer {
  const part = Buffer.alloc(bytes + fieldSpareBytes);
  let at = 0;
  for (const page of pages) {
    page.writeTo(part.subarray(at));
    at += page.bytes;
  }
  return part.subarray(0, bytes);
}

/** Yields every page except the two meta pages, ending with the root. */
function* databasePages(buckets: Buckets, count: PageAllocator): Generator<NewPage> {
  const rows: Row[] = [];
  for (const [name, rowsOf] of buckets) {
    rows.push(bucketRow(name, yield* treePages(rowsOf(), count)));
  }
  yield* treePages(rows, count);
}

function metaPage(id: number, root: number, pages: number): Buffer {
  const page = Buffer.alloc(pageBytes);
  page.writeBigUInt64LE(BigInt(id), 0);
  page.writeUInt16LE(pageKinds.meta, 8);
  const meta = page.subarray(pageHeaderBytes, pageHeaderBytes + metaBytes);
  meta.writeUInt32LE(metaMagic, 0);
  meta.writeUInt32LE(metaVersion, 4);
  meta.writeUInt32LE(pageBytes, 8);
  meta.writeBigUInt64LE(BigInt(root), 16);
  meta.writeBigUInt64LE(noFreeList, 32);
  meta.writeBigUInt64LE(BigInt(pages), 40);
  // Use the page ID as the transaction ID, since bbolt writes even transactions to page 0 and odd
  // ones to page 1.
  meta.writeBigUInt64LE(BigInt(id), 48);
  meta.writeBigUInt64LE(metaChecksum(meta), metaChecksumAt);
  return page;
}

/** @param root the root page of the bucket, or 0 if it is empty. */
function bucketRow(name: string, root: number): Row {
  // An empty page follows the header of an empty bucket.
  const value = Buffer.alloc(bucketHeaderBytes + (root === 0 ? pageHeaderBytes : 0));
  value.writeBigUInt64LE(BigInt(root), 0);
  if (root === 0) value.writeUInt16LE(pageKinds.leaf, bucketHeaderBytes + 8);
  return new BytesRow(name, value, true);
}
