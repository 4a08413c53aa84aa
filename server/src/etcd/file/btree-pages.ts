import { assert } from '../../core/base/assert.ts';
import { ProtoWriter } from '../messages/proto-writer.ts';
import { bucketFlag, elementBytes, pageHeaderBytes, pageKinds } from './page-format.ts';

export const pageBytes = 4_096;
/** Maximum children per branch page. This many keys from etcd's largest bucket fill one. */
const childrenMax = 120;

/** A key and value to write to a bucket. Their sizes are known without encoding them. */
export interface Row {
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** The value is a bucket. */
  readonly isBucket?: boolean;
  /** Writes exactly `keyBytes`. */
  writeKey(target: Buffer, at: number): void;
  /** Writes exactly `valueBytes`. */
  writeValue(writer: ProtoWriter): void;
}

interface Child {
  readonly id: number;
  readonly firstRow: Row;
}

/** A page that is not written yet, with its overflow pages. */
export interface NewPage extends Child {
  readonly bytes: number;
  /** @param target zeros, with `fieldSpareBytes` more than the page needs. */
  writeTo(target: Buffer): void;
}

/** Allocates page IDs in file order. */
export class PageAllocator {
  /** The number of all pages so far. The first two are meta pages. */
  total = 2;

  add(bytes: number): { readonly id: number; readonly bytes: number } {
    const pages = Math.ceil(bytes / pageBytes);
    const id = this.total;
    this.total += pages;
    return { id, bytes: pages * pageBytes };
  }
}

/**
 * Returns the pages of a bucket in the order of the file: leaves from the first key to the last,
 * and each branch page after its children. So few pages are in memory at a time.
 * @param rows sorted by key.
 * @returns the id of the root page, or 0 if there are no rows.
 */
export function* treePages(rows: Iterable<Row>, count: PageAllocator): Generator<NewPage, number> {
  const tree = new TreeBuilder(count);
  let leaf: Row[] = [];
  let bytes = pageHeaderBytes;
  for (const row of rows) {
    const size = elementBytes + row.keyBytes + row.valueBytes;
    if (leaf.length > 0 && bytes + size > pageBytes) {
      yield* tree.add(new LeafPage(leaf, bytes, count));
      leaf = [];
      bytes = pageHeaderBytes;
    }
    leaf.push(row);
    bytes += size;
  }
  if (leaf.length === 0) return 0;
  yield* tree.add(new LeafPage(leaf, bytes, count));
  return yield* tree.finish();
}

class TreeBuilder {
  readonly #count: PageAllocator;
  /** For each tree level, from the leaves up, the pages that have no parent yet. */
  readonly #levels: Child[][] = [];

  constructor(count: PageAllocator) {
    this.#count = count;
  }

  *add(page: NewPage, level = 0): Generator<NewPage> {
    yield page;
    this.#levels[level] ??= [];
    const siblings = this.#levels[level];
    // Keep only the page's ID and first row, so that its other rows can be freed.
    siblings.push({ id: page.id, firstRow: page.firstRow });
    // Always leave two pages for the next parent, because bbolt needs at least two children per
    // branch when it deletes keys.
    if (siblings.length < childrenMax + 2) return;
    yield* this.#addParent(siblings.splice(0, childrenMax), level);
  }

  *finish(): Generator<NewPage, number> {
    for (let level = 0; ; level++) {
      const siblings = this.#levels[level] ?? [];
      const [first] = siblings;
      if (first !== undefined && siblings.length === 1) return first.id;
      const half = siblings.length > childrenMax ? Math.ceil(siblings.length / 2) : childrenMax;
      for (let at = 0; at < siblings.length; at += half) {
        yield* this.#addParent(siblings.slice(at, at + half), level);
      }
    }
  }

  #addParent(children: readonly Child[], level: number): Generator<NewPage> {
    return this.add(new BranchPage(children, this.#count), level + 1);
  }
}

class LeafPage implements NewPage {
  readonly id: number;
  readonly firstRow: Row;
  readonly bytes: number;
  readonly #rows: readonly Row[];

  constructor(rows: readonly Row[], bytes: number, count: PageAllocator) {
    ({ id: this.id, bytes: this.bytes } = count.add(bytes));
    this.firstRow = rows[0] as Row;
    this.#rows = rows;
  }

  writeTo(page: Buffer): void {
    const rows = this.#rows;
    writeHeader(page, this, pageKinds.leaf, rows.length);
    const writer = new ProtoWriter(page);
    writer.skip(pageHeaderBytes + rows.length * elementBytes);
    let at = pageHeaderBytes;
    for (const row of rows) {
      const keyAt = writer.length;
      page.writeUInt32LE(row.isBucket ? bucketFlag : 0, at);
      page.writeUInt32LE(keyAt - at, at + 4);
      page.writeUInt32LE(row.keyBytes, at + 8);
      page.writeUInt32LE(row.valueBytes, at + 12);
      at += elementBytes;
      row.writeKey(page, keyAt);
      writer.skip(row.keyBytes);
      row.writeValue(writer);
      const size = row.keyBytes + row.valueBytes;
      assert(writer.length === keyAt + size, 'a row does not have its declared size');
    }
    assert(writer.finish().buffer === page.buffer, 'a page was not written in place');
  }
}

class BranchPage implements NewPage {
  readonly id: number;
  readonly firstRow: Row;
  readonly bytes: number;
  readonly #children: readonly Child[];

  constructor(children: readonly Child[], count: PageAllocator) {
    let bytes = pageHeaderBytes;
    for (const { firstRow } of children) bytes += elementBytes + firstRow.keyBytes;
    ({ id: this.id, bytes: this.bytes } = count.add(bytes));
    this.firstRow = (children[0] as Child).firstRow;
    this.#children = children;
  }

  writeTo(page: Buffer): void {
    const children = this.#children;
    writeHeader(page, this, pageKinds.branch, children.length);
    let at = pageHeaderBytes;
    let keyAt = at + children.length * elementBytes;
    for (const { id, firstRow } of children) {
      page.writeUInt32LE(keyAt - at, at);
      page.writeUInt32LE(firstRow.keyBytes, at + 4);
      page.writeBigUInt64LE(BigInt(id), at + 8);
      at += elementBytes;
      firstRow.writeKey(page, keyAt);
      keyAt += firstRow.keyBytes;
    }
  }
}

function writeHeader(page: Buffer, { id, bytes }: NewPage, kind: number, elements: number): void {
  page.writeBigUInt64LE(BigInt(id), 0);
  page.writeUInt16LE(kind, 8);
  page.writeUInt16LE(elements, 10);
  page.writeUInt32LE(bytes / pageBytes - 1, 12);
}
