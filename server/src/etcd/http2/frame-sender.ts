import type { Duplex } from 'node:stream';
import {
  frameBytesMax,
  frameFlags,
  frameHeadBytes,
  frameOf,
  frameTypes,
  headOf,
  initialWindow,
  windowMax,
} from './frames.ts';

/**
 * Above this many unsent bytes, we stop reading from the client, since each frame it sends may
 * cause a response.
 */
const unsentBytesMax = 1024 * 1024;
/** Size of a write, small enough that its duration shows whether the client reads. */
const writeBytesMax = 256 * 1024;

/** The HPACK instruction that sets the dynamic table size to 0 (RFC 7541, 6.3). */
const emptyTable = Buffer.from([0x20]);

/** A payload up to this size is cheaper to copy behind its head than to queue separately. */
const copiedBytesMax = 1024;

type WriteCallback = () => void;

/** A frame whose payload is copied only once, into the write. */
interface SplitFrame {
  readonly head: Buffer;
  readonly payload: Buffer;
}

export interface WaitingStream {
  push(): void;
}

/** Sends a connection's frames, batching those from one event loop iteration into one write. */
export class FrameSender {
  /**
   * Whether the client changed the table size limit: the next header block must state the size in
   * use (RFC 7541, 4.2).
   */
  isTableChanged = false;
  readonly #socket: Duplex;
  /** The connection's window, and the initial window of its streams. */
  #window = initialWindow;
  #streamWindow = initialWindow;
  /** Streams that wait for the connection's window, and streams that wait for their own. */
  readonly #waiting = new Set<WaitingStream>();
  readonly #streamBlocked = new Set<WaitingStream>();
  /** Frames, and callbacks that run when the frames before them are written. */
  #queue: (Buffer | SplitFrame | WriteCallback)[] = [];
  /** Bytes of the queue and of the write in progress. */
  #unsentBytes = 0;
  #currentWrite:
    | { readonly bytes: number; readonly taken: WriteCallback[]; readonly since: number }
    | undefined;
  #isClosed = false;
  #isFlushScheduled = false;
  #isResumeScheduled = false;
  readonly #flush = (): void => this.#send();
  readonly #onWritten = (): void => this.#written();

  constructor(socket: Duplex) {
    this.#socket = socket;
  }

  get window(): number {
    return this.#window;
  }

  /** The initial send window of a stream, in bytes (RFC 9113, 6.9.2). */
  get streamWindow(): number {
    return this.#streamWindow;
  }

  set streamWindow(bytes: number) {
    const isWider = bytes > this.#streamWindow;
    this.#streamWindow = bytes;
    if (!isWider || this.#isResumeScheduled) return;
    this.#isResumeScheduled = true;
    process.nextTick(() => this.#resumeBlocked());
  }

  /** Whether reading is paused because too many bytes are unsent. */
  get isFull(): boolean {
    return this.#unsentBytes > unsentBytesMax;
  }

  /** Returns how long the write in progress has taken, or 0. @param now by `performance.now()`. */
  stalledMs(now: number): number {
    return this.#currentWrite === undefined ? 0 : now - this.#currentWrite.since;
  }

  /** Enlarges the connection's window. Returns false if the window becomes too large. */
  widen(bytes: number): boolean {
    this.#window += bytes;
    if (this.#window > windowMax) return false;
    // A stream that still has data to send rejoins the back of the queue.
    for (const stream of this.#waiting) {
      if (this.#window <= 0) return true;
      this.#waiting.delete(stream);
      stream.push();
    }
    return true;
  }

  /**
   * Calls {@link WaitingStream.push} when the window grows.
   * @param hasOwn true if the stream's own window is open and only the connection's is exhausted.
   */
  wait(stream: WaitingStream, hasOwn: boolean): void {
    (hasOwn ? this.#waiting : this.#streamBlocked).add(stream);
  }

  forget(stream: WaitingStream): void {
    this.#waiting.delete(stream);
    this.#streamBlocked.delete(stream);
  }

  headers(stream: number, block: Buffer, isLast: boolean): void {
    const whole = this.isTableChanged ? Buffer.concat([emptyTable, block]) : block;
    this.isTableChanged = false;
    let type: number = frameTypes.headers;
    let at = 0;
    do {
      const part = whole.subarray(at, at + frameBytesMax);
      at += part.length;
      const isWhole = at === whole.length;
      const ends = isLast && type === frameTypes.headers ? frameFlags.endStream : 0;
      const flags = (isWhole ? frameFlags.endHeaders : 0) | ends;
      this.#addFrame(type, flags, stream, part);
      type = frameTypes.continuation;
    } while (at < whole.length);
  }

  /** Sends data. The caller checks that the data fits the window, and must not modify it. */
  data(stream: number, bytes: Buffer, isLast: boolean): void {
    this.#window -= bytes.length;
    let at = 0;
    do {
      const part = bytes.subarray(at, at + frameBytesMax);
      at += part.length;
      const ends = isLast && at === bytes.length;
      this.#addFrame(frameTypes.data, ends ? frameFlags.endStream : 0, stream, part);
    } while (at < bytes.length);
  }

  add(frame: Buffer): void {
    this.#enqueue(frame, frame.length);
  }

  #enqueue(frame: Buffer | SplitFrame, bytes: number): void {
    this.#unsentBytes += bytes;
    this.#queue.push(frame);
    if (this.isFull) this.#socket.pause();
    this.#scheduleFlush();
  }

  /**
   * Calls `taken` once, when all frames queued so far are written to the socket or the connection
   * is closed.
   */
  whenTaken(taken: WriteCallback): void {
    this.#queue.push(taken);
    this.#scheduleFlush();
  }

  close(): void {
    this.#isClosed = true;
    const queue = [...(this.#currentWrite?.taken ?? []), ...this.#queue];
    this.#currentWrite = undefined;
    this.#queue = [];
    for (const item of queue) if (typeof item === 'function') item();
  }

  /**
   * Resumes streams that were blocked on their own window. Runs at most once per event loop
   * iteration, or a client that raises the initial window byte by byte would cause a frame per
   * byte.
   */
  #resumeBlocked(): void {
    this.#isResumeScheduled = false;
    const streams = [...this.#streamBlocked];
    this.#streamBlocked.clear();
    for (const stream of streams) stream.push();
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled || this.#currentWrite !== undefined) return;
    this.#isFlushScheduled = true;
    process.nextTick(this.#flush);
  }

  #send(): void {
    this.#isFlushScheduled = false;
    if (this.#isClosed || !this.#socket.writable) return;
    const frames: Buffer[] = [];
    const taken: WriteCallback[] = [];
    let bytes = 0;
    let count = 0;
    for (const item of this.#queue) {
      if (typeof item === 'function') taken.push(item);
      else if (bytes >= writeBytesMax) break;
      else if (item instanceof Uint8Array) {
        frames.push(item);
        bytes += item.length;
      } else {
        frames.push(item.head, item.payload);
        bytes += frameHeadBytes + item.payload.length;
      }
      count++;
    }
    this.#queue = count === this.#queue.length ? [] : this.#queue.slice(count);
    this.#currentWrite = { bytes, taken, since: performance.now() };
    this.#socket.write(Buffer.concat(frames, bytes), this.#onWritten);
  }

  #written(): void {
    // {@link close} has already run the callbacks.
    if (this.#currentWrite === undefined) return;
    const { bytes, taken } = this.#currentWrite;
    this.#currentWrite = undefined;
    this.#unsentBytes -= bytes;
    if (this.#socket.isPaused() && !this.isFull) this.#socket.resume();
    if (this.#queue.length > 0) this.#scheduleFlush();
    for (const one of taken) one();
  }

  #addFrame(type: number, flags: number, stream: number, payload: Buffer): void {
    const { length } = payload;
    if (length > copiedBytesMax) {
      const head = headOf(type, flags, stream, length);
      return this.#enqueue({ head, payload }, frameHeadBytes + length);
    }
    const frame = frameOf(type, flags, stream, length);
    frame.set(payload, frameHeadBytes);
    this.add(frame);
  }
}
