import type { FrameSender } from './frame-sender.ts';
import { errorCodes, frameTypes, numbersFrame, windowMax } from './frames.ts';
import type { RequestHeaders } from './header-list.ts';
import { ReceiveWindow } from './receive-window.ts';

export interface StreamReader {
  /**
   * Called with a part of the body, a view of the received chunk. Call {@link Http2Stream.consumed}
   * when it is processed.
   */
  data(bytes: Buffer): void;
  ended(): void;
  /** Called once, when the stream is closed by either side. */
  closed(): void;
}

export interface StreamHost {
  readonly sender: FrameSender;
  consumed(bytes: number): void;
  /** Calls `read` when the client has read all frames sent so far. */
  whenRead(read: () => void): void;
  over(stream: Http2Stream): void;
}

interface QueuedChunk {
  readonly bytes: Buffer;
  readonly taken: () => void;
  /** Whether later chunks wait until this one is written to the socket. */
  readonly blocks: boolean;
}

/** A request and its response (RFC 9113, 5.1). Calls on a closed stream do nothing. */
export class Http2Stream {
  readonly id: number;
  readonly headers: RequestHeaders;
  hasAnswered = false;
  hasEnded: boolean;
  isOver = false;
  readonly #host: StreamHost;
  #reader: StreamReader | undefined;
  /**
   * The send window minus SETTINGS_INITIAL_WINDOW_SIZE, which the client may change (RFC 9113,
   * 6.9.2).
   */
  #sendWindowDelta = 0;
  readonly #receiveWindow = new ReceiveWindow();
  /** Received bytes for which {@link consumed} was not called. */
  #heldBytes = 0;
  #received = 0;
  readonly #contentLength: string | undefined;
  /** Data that waits for the send window. */
  #unsent: QueuedChunk[] = [];
  #isBlocked = false;
  #isEnding = false;
  #trailers: Buffer | undefined;

  /** @param hasEnded whether the request has no body. */
  constructor(id: number, headers: RequestHeaders, hasEnded: boolean, host: StreamHost) {
    this.id = id;
    this.headers = headers;
    this.hasEnded = hasEnded;
    this.#host = host;
    this.#contentLength = headers['content-length'];
  }

  /**
   * Sets the reader for the request body. Must be called synchronously in the request handler,
   * since body data may follow in the same chunk.
   */
  read(reader: StreamReader): void {
    this.#reader = reader;
  }

  /** Enlarges the receive window after `bytes` of the body are processed. */
  consumed(bytes: number): void {
    // Release no more than is held, since closing the stream may already have released everything.
    const held = Math.min(bytes, this.#heldBytes);
    if (held === 0) return;
    this.#heldBytes -= held;
    this.#host.consumed(held);
    const more = this.hasEnded || this.isOver ? 0 : this.#receiveWindow.giveBack(held);
    if (more > 0) this.#host.sender.add(numbersFrame(frameTypes.windowUpdate, this.id, more));
  }

  /**
   * Sends the response headers, or with `isInterim` a 1xx response.
   * @param block encoded headers.
   */
  respond(block: Buffer, { isInterim = false } = {}): void {
    if (this.isOver || this.hasAnswered) return;
    this.hasAnswered = !isInterim;
    this.#host.sender.headers(this.id, block, false);
  }

  /** @param taken called once, when the bytes are written to the socket or the stream is closed. */
  write(bytes: Buffer, taken: () => void): void {
    this.#queue(bytes, taken, false);
  }

  /**
   * Writes one piece at a time, so that the progress of a large response shows that the client
   * reads.
   * @param taken called with the size of each piece, when it is written or the stream is closed.
   */
  writePieces(bytes: Buffer, size: number, taken: (bytes: number) => void): void {
    let rest = bytes;
    for (; rest.length > size; rest = rest.subarray(size))
      this.#queue(rest.subarray(0, size), () => taken(size), true);
    this.#queue(rest, () => taken(rest.length), false);
  }

  #queue(bytes: Buffer, taken: () => void, blocks: boolean): void {
    if (this.isOver) {
      process.nextTick(taken);
      return;
    }
    this.#unsent.push({ bytes, taken, blocks });
    this.push();
  }

  /**
   * Ends the response after the queued data.
   * @param trailers encoded headers; the whole response if {@link respond} was not called.
   */
  end(trailers?: Buffer): void {
    if (this.isOver || this.#isEnding) return;
    this.hasAnswered = true;
    this.#isEnding = true;
    this.#trailers = trailers;
    this.push();
  }

  reset(code: number): void {
    if (this.isOver) return;
    this.#host.sender.add(numbersFrame(frameTypes.reset, this.id, code));
    this.close();
  }

  /** Sends as much queued data as the window allows. */
  push(): void {
    const { sender } = this.#host;
    while (this.#unsent.length > 0) {
      if (this.#isBlocked) return;
      const [{ bytes, taken, blocks }] = this.#unsent as [QueuedChunk];
      const ownWindow = sender.streamWindow + this.#sendWindowDelta;
      const available = Math.min(ownWindow, sender.window);
      if (available <= 0 && bytes.length > 0) {
        sender.wait(this, ownWindow > 0);
        return;
      }
      const part = bytes.subarray(0, available);
      this.#sendWindowDelta -= part.length;
      sender.data(this.id, part, false);
      if (part.length < bytes.length) {
        this.#unsent[0] = { bytes: bytes.subarray(available), taken, blocks };
      } else {
        this.#unsent.shift();
        this.#isBlocked = blocks;
        sender.whenTaken(blocks ? () => this.#unblock(taken) : taken);
      }
    }
    if (this.#isEnding) this.#finish();
  }

  #unblock(taken: () => void): void {
    this.#isBlocked = false;
    taken();
    if (!this.isOver) this.push();
  }

  /**
   * Called by the connection for a WINDOW_UPDATE. Returns false if the window becomes too large.
   */
  widen(bytes: number): boolean {
    this.#sendWindowDelta += bytes;
    if (this.#host.sender.streamWindow + this.#sendWindowDelta > windowMax) return false;
    this.push();
    return true;
  }

  /**
   * Called by the connection for each DATA frame.
   * @param size in bytes, padding included.
   * @returns an HTTP/2 error code; `noError` if the frame is valid.
   */
  receive(bytes: Buffer, size: number, isLast: boolean): number {
    this.#heldBytes += size;
    if (this.hasEnded) return errorCodes.streamClosed;
    if (!this.#receiveWindow.take(size)) return errorCodes.flowControl;
    this.#received += bytes.length;
    const expected =
      this.#contentLength === undefined ? this.#received : Number(this.#contentLength);
    const isLengthValid = isLast ? this.#received === expected : this.#received <= expected;
    if (!isLengthValid) return errorCodes.protocol;
    this.hasEnded = isLast;
    if (size > bytes.length) this.consumed(size - bytes.length);
    if (bytes.length > 0) this.#reader?.data(bytes);
    if (isLast) this.ended();
    return errorCodes.noError;
  }

  /** Called by the connection after the request handler if the request has no body. */
  ended(): void {
    if (!this.isOver) this.#reader?.ended();
  }

  /** Closes the stream without sending a frame. */
  close(): void {
    if (this.isOver) return;
    this.#markClosed();
    const unsent = this.#unsent;
    this.#unsent = [];
    for (const { taken } of unsent) taken();
    this.#reader?.closed();
  }

  #finish(): void {
    const { sender } = this.#host;
    if (this.#trailers === undefined) sender.data(this.id, Buffer.alloc(0), true);
    else sender.headers(this.id, this.#trailers, true);
    // Reset the stream if the client is still sending the body (RFC 9113, 8.1), but only once it
    // has read the response. Some clients ignore a response that is followed immediately by a
    // reset.
    if (!this.hasEnded) {
      const stop = numbersFrame(frameTypes.reset, this.id, errorCodes.noError);
      this.#host.whenRead(() => sender.add(stop));
    }
    this.#markClosed();
    sender.whenTaken(() => this.#reader?.closed());
  }

  #markClosed(): void {
    this.isOver = true;
    this.#host.sender.forget(this);
    if (this.#heldBytes > 0) this.consumed(this.#heldBytes);
    this.#host.over(this);
  }
}
