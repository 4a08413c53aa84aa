import type net from 'node:net';
import { TLSSocket } from 'node:tls';
import { Reader } from '../core/base/codec.ts';
import { crc32c } from '../core/base/crc32c.ts';
import type { PeerLink, PeerLinkHandler } from '../io-interfaces.ts';
import { handshakeFailure, looksLikeTls } from './tls/handshake-failure.ts';

export interface TcpPeerLinkOptions {
  readonly address: string;
  readonly side: 'dialed' | 'accepted';
  readonly silenceMsMax: number;
  readonly frameBytesMax: number;
}

/** Header of each frame: u32 length and u32 crc32c of the payload, little endian. */
const prefixBytes = 8;
const keepAliveMs = 5_000;
/**
 * Yield to the event loop after receiving this many bytes. Node would otherwise read up to 2 MiB at
 * a time.
 */
const bytesPerIteration = 512 * 1024;
/** Maximum size of the first frame, which identifies the connecting member. */
const firstFrameBytesMax = 64 * 1024;

const closedByPeer = 'closed by the other member';
const closedUnanswered = `${closedByPeer} without a response: either it is still starting, or only one side has peer TLS enabled`;

/** A TCP connection to another member. Every frame has a checksum. */
export class TcpPeerLink implements PeerLink {
  readonly address: string;
  readonly #socket: net.Socket;
  readonly #options: TcpPeerLinkOptions;
  #handler: PeerLinkHandler | undefined;
  #ended = false;
  #wasAnswered = false;
  #isPaused = false;
  #timeout: NodeJS.Timeout | undefined;
  /**
   * The received bytes of an incomplete frame. `#needed` is the size of the header or payload
   * expected next.
   */
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  #receivedSincePause = 0;
  #needed = prefixBytes;
  #prefix: { length: number; crc: number } | undefined;
  #frameBytesMax: number;

  constructor(socket: net.Socket, options: TcpPeerLinkOptions) {
    this.address = options.address;
    this.#socket = socket;
    this.#options = options;
    const first = options.side === 'accepted' ? firstFrameBytesMax : Number.POSITIVE_INFINITY;
    this.#frameBytesMax = Math.min(options.frameBytesMax, first);
  }

  get remoteIp(): string | undefined {
    // A dual-stack listener reports IPv4 addresses in their IPv6 form.
    return this.#socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '');
  }

  start(handler: PeerLinkHandler): void {
    this.#handler = handler;
    const socket = this.#socket;
    // Set this here, because the option of connect() has no effect on an existing socket. Nagle's
    // algorithm could delay a small message by 40 ms.
    socket.setNoDelay(true);
    socket.setKeepAlive(true, keepAliveMs);
    socket.on(socket instanceof TLSSocket ? 'secureConnect' : 'connect', () => {
      // The socket was destroyed if the name in the certificate is not allowed.
      if (socket.destroyed) return;
      clearTimeout(this.#timeout);
      handler.opened();
    });
    socket.on('data', (chunk: Uint8Array) => this.#receive(chunk));
    socket.on('drain', () => handler.drained());
    socket.on('error', (error) => this.fail(connectionFailure(error)));
    socket.on('end', () => this.fail(this.#wasAnswered ? closedByPeer : closedUnanswered));
    socket.on('close', () => this.fail('closed'));
    const waitsFor = this.#options.side === 'dialed' ? 'could not connect' : 'no data received';
    this.#timeout = setTimeout(
      () => this.fail(`${waitsFor} within ${this.#options.silenceMsMax} ms`),
      this.#options.silenceMsMax,
    );
  }

  send(frame: Uint8Array): void {
    if (this.#ended) return;
    if (frame.length > this.#options.frameBytesMax) {
      throw new RangeError(
        `a frame of ${frame.length} bytes exceeds the limit of ${this.#options.frameBytesMax}`,
      );
    }
    const bytes = Buffer.allocUnsafe(prefixBytes + frame.length);
    bytes.writeUInt32LE(frame.length, 0);
    bytes.writeUInt32LE(crc32c(frame), 4);
    bytes.set(frame, prefixBytes);
    this.#socket.write(bytes);
  }

  queuedBytes(): number {
    return this.#ended ? 0 : this.#socket.writableLength;
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (isPaused) this.#socket.pause();
    else this.#socket.resume();
  }

  close(): void {
    if (this.#ended) return;
    this.#end();
  }

  /** Closes the link and notifies the handler. */
  fail(reason: string): void {
    if (this.#ended) return;
    this.#end();
    // Defer the call, so that the handler is never called before dial() returns.
    process.nextTick(() => this.#handler?.closed(reason));
  }

  #end(): void {
    this.#ended = true;
    clearTimeout(this.#timeout);
    this.#chunks = [];
    this.#socket.destroy();
  }

  #receive(chunk: Uint8Array): void {
    this.#receivedSincePause += chunk.length;
    if (this.#receivedSincePause >= bytesPerIteration) this.#yieldToEventLoop();
    this.#chunks.push(chunk);
    this.#chunkBytes += chunk.length;
    while (!this.#ended && this.#chunkBytes >= this.#needed) {
      const prefix = this.#prefix;
      if (prefix === undefined) this.#readPrefix(this.#take(prefixBytes));
      else {
        this.#prefix = undefined;
        this.#needed = prefixBytes;
        this.#readFrame(this.#take(prefix.length), prefix.crc);
      }
    }
    if (!this.#ended && this.#prefix !== undefined) this.#handler?.partialFrame?.();
  }

  #yieldToEventLoop(): void {
    this.#receivedSincePause = 0;
    this.#socket.pause();
    setImmediate(() => this.setPaused(this.#isPaused));
  }

  #readPrefix(bytes: Uint8Array): void {
    const reader = new Reader(bytes);
    const length = reader.u32();
    const max = this.#frameBytesMax;
    if (length > max && looksLikeTls(bytes)) {
      this.fail(
        'the other member has peer TLS enabled but this member does not; to move a running cluster to it, use --peer-allow-plaintext',
      );
      return;
    }
    if (length > max) {
      this.fail(`a frame of ${length} bytes exceeds the limit of ${max}`);
      return;
    }
    this.#prefix = { length, crc: reader.u32() };
    this.#needed = length;
  }

  #readFrame(frame: Uint8Array, crc: number): void {
    if (crc32c(frame) !== crc) {
      this.fail('received a frame with an invalid checksum');
      return;
    }
    if (this.#options.side === 'accepted') clearTimeout(this.#timeout);
    this.#frameBytesMax = this.#options.frameBytesMax;
    this.#wasAnswered = true;
    this.#handler?.frame(frame);
  }

  /**
   * Consumes `length` received bytes. Returns a copy, so that a long-lived frame doesn't keep the
   * receive buffers in memory.
   */
  #take(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    let filled = 0;
    let used = 0;
    while (filled < length) {
      const chunk = this.#chunks[used];
      if (chunk === undefined) break;
      const part = chunk.subarray(0, length - filled);
      bytes.set(part, filled);
      filled += part.length;
      if (part.length === chunk.length) used++;
      else this.#chunks[used] = chunk.subarray(part.length);
    }
    this.#chunks.splice(0, used);
    this.#chunkBytes -= length;
    return bytes;
  }
}

/**
 * Describes the frequent errors of `connect`. Node's message is empty if a name has several
 * addresses.
 */
function connectionFailure(error: NodeJS.ErrnoException): string {
  switch (error.code) {
    case 'ECONNREFUSED':
      return 'connection refused (ECONNREFUSED)';
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return `cannot resolve the host name (${error.code})`;
    default:
      return handshakeFailure(error) || `${error.code}`;
  }
}
