import { assert } from '../../core/base/assert.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import type { Disk, DiskFile, Done } from '../../io-interfaces.ts';
import type { StorageIdentity } from '../directory-identity.ts';
import { SnapshotEncoder } from './snapshot-encoder.ts';
import { snapshotName } from './snapshot-format.ts';

/**
 * Size of each write. Every write is synced, because one large sync at the end would delay the
 * WAL's syncs.
 */
const writeBytes = 4 * 1024 * 1024;
const firstCapacity = 4096;

/**
 * Writes a snapshot to a temporary file, and renames the file when it is durable.
 *
 *   SnapshotFiles.create ─▶ write(chunk, done) ... one at a time ... ─▶ finish(done) or abort()
 */
export class SnapshotWriter {
  readonly #disk: Disk;
  /** Undefined until the first write. */
  #file: DiskFile | undefined;
  readonly #temporary: string;
  readonly #name: string;
  readonly #published: (name: string, done: Done) => void;
  readonly #frames: SnapshotEncoder;
  #state: 'open' | 'busy' | 'aborting' | 'publishing' | 'closed' = 'open';
  #aborted: () => void = () => {};
  /** Frames that are not written yet. The buffer is reused. */
  #buffer = new Uint8Array(firstCapacity);
  #buffered = 0;
  #offset = 0;

  constructor(
    disk: Disk,
    identity: StorageIdentity,
    snapshot: {
      readonly meta: SnapshotMeta;
      readonly tag: string;
      /** Called when the snapshot is durable. */
      readonly published: (name: string, done: Done) => void;
    },
  ) {
    const { meta } = snapshot;
    this.#disk = disk;
    this.#published = snapshot.published;
    this.#name = snapshotName(meta);
    this.#temporary = `${this.#name}${snapshot.tag}.tmp`;
    this.#frames = new SnapshotEncoder(identity, meta, (length) => this.#reserve(length));
    this.#frames.header();
  }

  /**
   * Appends a copy of the chunk to the snapshot.
   * @param chunk 1 to `chunkBytesMax` bytes. Wait for `done` before the next call.
   */
  write(chunk: Uint8Array, done: Done): void {
    assert(
      this.#state === 'open',
      `a snapshot chunk was written while the writer is ${this.#state}`,
    );
    this.#frames.chunk(chunk);
    if (this.#buffered < writeBytes) done();
    else this.#flush(done);
  }

  finish(done: Done): void {
    assert(this.#state === 'open', `a snapshot was finished while the writer is ${this.#state}`);
    this.#frames.trailer();
    this.#flush((error) => (error === undefined ? this.#publish(done) : done(error)));
  }

  /**
   * Deletes the temporary file. A write in progress fails. Calls `done` when no operation is in
   * progress.
   */
  abort(done: () => void = () => {}): void {
    if (this.#state === 'closed') return done();
    if (this.#state === 'open') return this.#discard(done);
    this.#aborted = done;
    if (this.#state === 'busy') this.#state = 'aborting';
  }

  #reserve(length: number): Uint8Array {
    const start = this.#buffered;
    this.#buffered += length;
    if (this.#buffered > this.#buffer.length) {
      const grown = new Uint8Array(Math.max(this.#buffer.length * 2, this.#buffered));
      grown.set(this.#buffer.subarray(0, start));
      this.#buffer = grown;
    }
    return this.#buffer.subarray(start, this.#buffered);
  }

  /** Writes the buffered frames. Creates the file if this is the first write. */
  #flush(done: Done): void {
    this.#state = 'busy';
    const write = (file: DiskFile): void => {
      const bytes = this.#buffer.subarray(0, this.#buffered);
      file.writeDurable(this.#offset, bytes, (error) => this.#settle(error, done));
      this.#offset += bytes.length;
    };
    if (this.#file !== undefined) return write(this.#file);
    this.#disk.create(this.#temporary, (error, file) => {
      this.#file = file;
      if (file === undefined) this.#settle(error, done);
      else write(file);
    });
  }

  #settle(error: Error | undefined, done: Done): void {
    const failure = this.#state === 'aborting' ? new Error('the snapshot was canceled') : error;
    this.#state = 'open';
    this.#buffered = 0;
    if (failure === undefined) return done();
    this.#discard(() => {
      this.#aborted();
      done(failure);
    });
  }

  #publish(done: Done): void {
    this.#state = 'publishing';
    this.#file?.close();
    const finish = (error?: Error): void => {
      this.#state = 'closed';
      this.#aborted();
      done(error);
    };
    this.#disk.publish(this.#temporary, this.#name, (error) => {
      if (error === undefined) this.#published(this.#name, finish);
      else finish(error);
    });
  }

  /** Deletes the temporary file. Errors are ignored, because the next start removes it anyway. */
  #discard(done: () => void): void {
    this.#state = 'closed';
    if (this.#file === undefined) return done();
    this.#file.close();
    this.#disk.removeAll([this.#temporary], done);
  }
}
