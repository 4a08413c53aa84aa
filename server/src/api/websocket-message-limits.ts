import type { Duplex } from 'node:stream';
import { applyMask } from '@lockstep/client/internal/protocol';
import type { WebSocket } from 'ws';
import type { ReceiveBudget } from './receive-budget.ts';

/** The FIN bit of a WebSocket frame header (RFC 6455, 5.2). */
const finalBit = 0x80;
const firstControlOpcode = 0x8;
const maskBytes = 4;
/**
 * We unmask payloads of at least this size ourselves. For smaller ones, the byte-by-byte loop in
 * `ws` is fast enough.
 */
const unmaskedBytesMin = 128;
/** The registered close code "Try Again Later". */
const tryAgainLater = 1013;

export interface IncompleteMessageLimits {
  /** The budget for partially received requests, shared by all connections. */
  readonly unfinished: ReceiveBudget;
  /** Time limit for receiving a message, in milliseconds. */
  readonly requestMs: number;
}

/**
 * Disconnects a client whose incomplete message exceeds the budget or takes too long: `ws` keeps
 * all fragments until the last one arrives.
 */
export function limitIncompleteMessages(
  webSocket: WebSocket,
  socket: Duplex,
  { unfinished, requestMs }: IncompleteMessageLimits,
): void {
  const scanner = new FrameScanner();
  let held = 0;
  let timer: NodeJS.Timeout | undefined;
  const refuse = (reason: string): void => {
    webSocket.close(tryAgainLater, reason);
    // Don't wait for the closing handshake, during which the client could keep sending.
    webSocket.terminate();
  };
  const reading = {
    pause: () => socket.pause(),
    resume: () => {
      if (!webSocket.isPaused) socket.resume();
    },
  };
  // Runs before the `ws` listener, which must see the chunk already unmasked.
  socket.prependListener('data', (chunk: Buffer) => {
    const bytes = scanner.receive(chunk);
    if (bytes === 0 && held === 0) return;
    unfinished.release(held);
    held = unfinished.hold(bytes) ? bytes : 0;
    if (held < bytes)
      return refuse('too many partially received messages are being buffered; try again');
    unfinished.pace(reading, chunk.length);
    const isContinued = bytes > chunk.length;
    if (isContinued) return;
    clearTimeout(timer);
    if (bytes === 0) return;
    timer = setTimeout(refuse, requestMs, 'timed out waiting for the rest of the message');
  });
  // Discard a closed socket's buffered bytes. `ws` would read them without a `data` event,
  // bypassing the scanner, and they may continue a frame whose mask we have already zeroed.
  socket.prependListener('close', () => socket.read(socket.readableLength));
  webSocket.on('close', () => {
    clearTimeout(timer);
    unfinished.release(held);
    held = 0;
  });
}

const emptyBuffer = Buffer.alloc(0);

/**
 * Follows the frames of a WebSocket before `ws` reads them. Counts the received bytes of an
 * incomplete message, and unmasks large frames in place: their mask becomes 0, which `ws` skips.
 */
export class FrameScanner {
  #bytes = 0;
  /** The start of a frame header that continues in the next chunk. */
  #header = emptyBuffer;
  /** Payload bytes of the current frame that are still to come. */
  #remaining = 0;
  /** Whether the message has further frames after the current one. */
  #continues = false;
  /** The mask for the next payload bytes; 0 if the frame is left as it is. */
  #mask = 0;

  /**
   * Scans a chunk. Returns the bytes received so far for the incomplete message, including headers
   * and control frames; 0 between messages.
   */
  receive(chunk: Buffer): number {
    const all = this.#header.length === 0 ? chunk : Buffer.concat([this.#header, chunk]);
    this.#bytes += chunk.length;
    this.#header = emptyBuffer;
    let view: DataView | undefined;
    let at = 0;
    while (at < all.length) {
      if (this.#remaining === 0) {
        const size = headerBytes(all, at);
        if (at + size > all.length) {
          this.#header = Buffer.from(all.subarray(at));
          break;
        }
        this.#startFrame(all, at);
        at += size;
        // Unmask large frames in place, unless a header spanned two chunks: `all` is then a copy
        // that `ws` never sees.
        const unmasks = this.#remaining >= unmaskedBytesMin && all === chunk;
        this.#mask = unmasks ? takeMask(all, at - maskBytes) : 0;
      }
      const taken = Math.min(this.#remaining, all.length - at);
      if (this.#mask !== 0) {
        view ??= new DataView(all.buffer, all.byteOffset, all.length);
        this.#mask = applyMask(view, at, at + taken, this.#mask);
      }
      this.#remaining -= taken;
      at += taken;
      if (this.#remaining === 0 && !this.#continues) this.#bytes = all.length - at;
    }
    return this.#bytes;
  }

  #startFrame(bytes: Buffer, at: number): void {
    const first = bytes.readUInt8(at);
    const isControl = (first & 0xf) >= firstControlOpcode;
    if (!isControl) this.#continues = first < finalBit;
    this.#remaining = payloadBytes(bytes, at);
  }
}

/**
 * Returns the size of a client's frame header, or the maximum (14) if its length byte hasn't
 * arrived.
 */
function headerBytes(bytes: Buffer, at: number): number {
  const length = (bytes[at + 1] ?? 127) & 0x7f;
  if (length < 126) return 2 + maskBytes;
  return (length === 126 ? 4 : 10) + maskBytes;
}

/** Returns the mask at `at`, and replaces it with 0. */
function takeMask(bytes: Buffer, at: number): number {
  const mask = bytes.readInt32BE(at);
  bytes.writeInt32BE(0, at);
  return mask;
}

function payloadBytes(bytes: Buffer, at: number): number {
  const length = bytes.readUInt8(at + 1) & 0x7f;
  if (length < 126) return length;
  return length === 126 ? bytes.readUInt16BE(at + 2) : Number(bytes.readBigUInt64BE(at + 2));
}
