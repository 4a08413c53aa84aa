/**
 * Adds up memory by folder. The keys of a folder are adjacent in key order, so one pass needs only
 * the current folder and the largest ones so far. The pass pins no revision: each key is counted as
 * it is when the pass reaches it.
 */
import type { ByteString } from '@lockstep/client/protocol';
import type { Steps } from '../base/pausable-work.ts';
import { emptyBytes, isTombstone, type KeyRange, type KeyValue } from '../model.ts';
import type { FolderUsage, Usage, UsageReport } from '../usage-model.ts';
import { type Page, pagesBytes } from './archive-page.ts';
import type { HistorySource } from './history-reads.ts';
import { latestOf, type Versions } from './key-history.ts';
import type { Visit } from './key-scan-types.ts';
import { keyBytes, versionBytes } from './key-value.ts';

const foldersMax = 50;
/** The work between two pauses, in short keys or versions. It takes a fraction of a millisecond. */
const workPerStep = 1_000;
const workPerBatch = 100;

/** Long keys count as more work, because they are searched and compared. */
function workOf(key: ByteString): number {
  return 1 + (key.length >> 8);
}

/** @param ranges sorted, without overlaps, and within `prefix`. */
export function* measureUsage(
  { store, archive }: Pick<HistorySource, 'store' | 'archive'>,
  prefix: ByteString,
  ranges: readonly KeyRange[],
): Steps<UsageReport> {
  const folders = new Folders(prefix);
  let work = 0;
  for (const range of ranges) {
    // Revision 0 includes the deleted keys.
    const stored = new Cursor<Versions>((after, visit) => store.walk(range, after, 0, visit));
    const archived = new Cursor<readonly Page[]>((after, visit) =>
      archive.walk(range, after, visit),
    );
    for (work += 10; ;) {
      if (work >= workPerStep) {
        work = 0;
        yield;
      }
      const key = lowerOf(stored.key, archived.key);
      if (key === undefined) break;
      work += workOf(key);
      const tally = folders.tallyOf(key);
      if (key === archived.key) {
        const pages = archived.take();
        tally.historyBytes += pagesBytes(pages);
        work += pages.length;
        continue;
      }
      const versions = stored.take();
      tally.addLatest(latestOf(versions));
      if (!Array.isArray(versions)) continue;
      // A busy counter can have millions of versions.
      for (let at = versions.length - 2; at >= 0; at--) {
        tally.historyBytes += versionBytes(versions[at] as KeyValue);
        if (++work % workPerStep === 0) yield;
      }
    }
  }
  return folders.report();
}

function lowerOf(
  left: ByteString | undefined,
  right: ByteString | undefined,
): ByteString | undefined {
  return left === undefined || (right !== undefined && right < left) ? right : left;
}

type Walk<Value> = (after: ByteString, visit: Visit<Value>) => ByteString | undefined;

/** Reads a tree in small batches, so that the tree may change between them. */
class Cursor<Value> {
  readonly #walk: Walk<Value>;
  #keys: ByteString[] = [];
  #values: Value[] = [];
  #at = 0;
  /** Undefined after the last batch. */
  #after: ByteString | undefined = emptyBytes;

  constructor(walk: Walk<Value>) {
    this.#walk = walk;
    this.#fill();
  }

  /** The next key; undefined at the end. */
  get key(): ByteString | undefined {
    return this.#at < this.#keys.length ? this.#keys[this.#at] : undefined;
  }

  /** Returns the value of {@link key}, and advances. */
  take(): Value {
    const value = this.#values[this.#at++] as Value;
    if (this.#at === this.#keys.length) this.#fill();
    return value;
  }

  #fill(): void {
    if (this.#after === undefined) return;
    this.#keys = [];
    this.#values = [];
    this.#at = 0;
    let work = 0;
    this.#after = this.#walk(this.#after, (value, key) => {
      this.#keys.push(key);
      this.#values.push(value);
      work += workOf(key);
      return work >= workPerBatch;
    });
  }
}

class Tally implements Usage {
  keys = 0;
  bytes = 0;
  historyBytes = 0;
  newestKey = emptyBytes;
  #newestRevision = 0;

  get size(): number {
    return this.bytes + this.historyBytes;
  }

  addLatest(kv: KeyValue): void {
    const bytes = keyBytes(kv.key) + versionBytes(kv);
    if (isTombstone(kv)) {
      this.historyBytes += bytes;
      return;
    }
    this.keys++;
    this.bytes += bytes;
    this.#noteCreation(kv.key, kv.createRevision);
  }

  add(other: Tally): void {
    this.keys += other.keys;
    this.bytes += other.bytes;
    this.historyBytes += other.historyBytes;
    this.#noteCreation(other.newestKey, other.#newestRevision);
  }

  #noteCreation(key: ByteString, revision: number): void {
    if (revision <= this.#newestRevision) return;
    this.newestKey = key;
    this.#newestRevision = revision;
  }
}

interface Folder extends FolderUsage {
  readonly usage: Tally;
}

/** Groups keys, which must arrive in order, by their first folder after the prefix. */
class Folders {
  readonly #prefixLength: number;
  /** Largest first, and in key order among equals. */
  readonly #largest: Folder[] = [];
  readonly #others = new Tally();
  readonly #direct = new Tally();
  #otherCount = 0;
  #current: Folder | undefined;

  constructor(prefix: ByteString) {
    this.#prefixLength = prefix.length;
  }

  tallyOf(key: ByteString): Tally {
    const slash = key.indexOf('/', this.#prefixLength);
    if (slash < 0) return this.#direct;
    const folder = key.slice(0, slash + 1) as ByteString;
    if (this.#current?.folder !== folder) {
      this.#rankCurrent();
      this.#current = { folder, usage: new Tally() };
    }
    return this.#current.usage;
  }

  report(): UsageReport {
    this.#rankCurrent();
    const total = new Tally();
    for (const { usage } of this.#largest) total.add(usage);
    total.add(this.#others);
    total.add(this.#direct);
    return {
      folders: this.#largest,
      otherFolders: this.#others,
      otherFolderCount: this.#otherCount,
      directKeys: this.#direct,
      total,
    };
  }

  #rankCurrent(): void {
    const current = this.#current;
    if (current === undefined) return;
    const largest = this.#largest;
    const place = largest.findLastIndex(({ usage }) => usage.size >= current.usage.size) + 1;
    if (place < foldersMax) largest.splice(place, 0, current);
    else largest.push(current);
    if (largest.length <= foldersMax) return;
    this.#others.add((largest.pop() as Folder).usage);
    this.#otherCount++;
  }
}
