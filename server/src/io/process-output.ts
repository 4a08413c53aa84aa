import { constants, fstatSync, openSync, write, writeSync } from 'node:fs';
import { isatty } from 'node:tty';

/** The most output that is buffered for a slow reader. Anything beyond it is dropped. */
const waitingBytesMax = 1024 * 1024;
const retryMs = 100;
/** How long the process waits for the reader when it exits. */
const exitMsMax = 1_000;
const newline = 10;

export interface LostLines {
  /** The number of lines dropped since the process started. */
  readonly count: number;
  /** Why the last one was lost. */
  readonly reason: string;
}

/**
 * Standard output or standard error of a long-running process. Writing never blocks and never
 * fails: if the disk is full, the pipe or terminal is closed, or nothing reads from it, lines are
 * dropped and counted.
 */
export class ProcessOutput {
  readonly #standardFd: 1 | 2;
  #openedFd: number | undefined;
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #isWriting = false;
  #lastByte: number | undefined = newline;
  /** True if the rest of the last line was dropped. */
  #isTruncated = false;
  #lost: LostLines = { count: 0, reason: '' };
  #isReported = true;
  #reportLost: (lost: LostLines) => void = () => {};

  constructor(standardFd: 1 | 2) {
    this.#standardFd = standardFd;
  }

  /** Number of lines that were dropped since the start of the process. */
  get lostLines(): number {
    return this.#lost.count;
  }

  /**
   * Queues `text` for writing.
   * @param reportLost called after lines were dropped, once writing succeeds again.
   */
  write(text: string | Uint8Array, reportLost: (lost: LostLines) => void): void {
    this.#reportLost = reportLost;
    const bytes = Buffer.from(text);
    if (this.#waitingBytes + bytes.length > waitingBytesMax) {
      return this.#drop(bytes, 'the output is not being read');
    }
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    if (!this.#isWriting) this.#writeWaiting();
  }

  #writeWaiting(): void {
    this.#isWriting = this.#waiting.length > 0;
    if (this.#isWriting) this.#writeBytes(this.#takeWaiting());
  }

  #takeWaiting(): Buffer {
    if (this.#isTruncated) this.#waiting.unshift(Buffer.of(newline));
    this.#isTruncated = false;
    const bytes = Buffer.concat(this.#waiting);
    this.#waiting = [];
    this.#waitingBytes = 0;
    return bytes;
  }

  /** Uses the thread pool, because writing to a file on a slow disk can take a long time. */
  #writeBytes(bytes: Buffer): void {
    write(this.#fd(), bytes, (error, written) => {
      if (error?.code === 'EAGAIN') {
        this.#waiting.unshift(bytes);
        this.#waitingBytes += bytes.length;
        // Retry later, without keeping the process alive.
        setTimeout(() => this.#writeWaiting(), retryMs).unref();
        return;
      }
      if (error) {
        this.#isTruncated = this.#lastByte !== newline;
        this.#drop(bytes, error.message);
      } else {
        this.#lastByte = bytes[written - 1];
        if (written < bytes.length) return this.#writeBytes(bytes.subarray(written));
        if (!this.#isReported) {
          this.#isReported = true;
          this.#reportLost(this.#lost);
        }
      }
      this.#writeWaiting();
    });
  }

  #drop(bytes: Buffer, reason: string): void {
    const isFirst = this.#lost.count === 0;
    const lines = bytes.toString('latin1').split('\n').filter(Boolean);
    this.#lost = { count: this.#lost.count + lines.length, reason };
    this.#isReported = false;
    if (!isFirst || this.#standardFd === 2) return;
    standardError.write(
      `lockstep: dropping lines written to standard output: ${reason}\n`,
      () => {},
    );
  }

  #fd(): number {
    if (this.#openedFd === undefined) {
      this.#openedFd = openWithoutBlocking(this.#standardFd);
      process.once('exit', () => this.#flushOnExit(this.#fd()));
    }
    return this.#openedFd;
  }

  #flushOnExit(fd: number): void {
    const untilMs = performance.now() + exitMsMax;
    for (let bytes = this.#takeWaiting(); bytes.length > 0;) {
      try {
        bytes = bytes.subarray(writeSync(fd, bytes));
      } catch (error) {
        const isFull = error instanceof Error && 'code' in error && error.code === 'EAGAIN';
        if (!isFull || performance.now() > untilMs) return;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs / 10);
      }
    }
  }
}

export const standardOutput = new ProcessOutput(1);
export const standardError = new ProcessOutput(2);

/**
 * Returns a non-blocking descriptor for stdout or stderr, because a blocked write would keep the
 * process from exiting.
 */
function openWithoutBlocking(fd: 1 | 2): number {
  // Only Linux reopens the file. macOS duplicates the descriptor, and Windows has no such path.
  if (process.platform === 'linux' && (isatty(fd) || fstatSync(fd).isFIFO())) {
    try {
      // Open a separate descriptor, because Node switches `fd` back to blocking mode when it spawns
      // a child process that shares it.
      return openSync(`/dev/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK);
    } catch {
      // Fall back to `fd`. The terminal or pipe belongs to another user, or has no reader left.
    }
  }
  // Creating the stream of a pipe or a socket sets O_NONBLOCK.
  const stream = fd === 1 ? process.stdout : process.stderr;
  return stream.fd;
}
