import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { GrowableBuffer } from '../../io/growable-buffer.ts';
import { errorCodes } from './frames.ts';
import type { RequestHeaders } from './header-list.ts';
import type { Http2Stream } from './http2-stream.ts';
import type { StallTimer } from './stall-timer.ts';

/** An HTTP/2 request with those fields of node:http's `IncomingMessage` that the APIs read. */
export class Http2Request extends Readable {
  readonly httpVersionMajor = 2;
  readonly method: string;
  readonly url: string;
  readonly headers: RequestHeaders;
  readonly socket: Socket;
  readonly #stream: Http2Stream;
  readonly #stall: StallTimer;
  readonly #unread = new GrowableBuffer();
  /** Whether the last {@link _read} found no data. */
  #isWanted = false;
  #hasEnded = false;

  constructor(stream: Http2Stream, socket: Socket, stall: StallTimer) {
    super();
    const { ':method': method = '', ':path': path = '', ':authority': authority } = stream.headers;
    this.method = method;
    this.url = path;
    // `:authority` overrides a Host header (RFC 9113, 8.3.1).
    this.headers =
      authority === undefined ? stream.headers : { ...stream.headers, host: authority };
    this.socket = socket;
    this.#stream = stream;
    this.#stall = stall;
  }

  receive(bytes: Buffer): void {
    this.#stall.restart();
    this.#unread.add(bytes);
    if (this.#isWanted) this._read();
  }

  finish(): void {
    this.#hasEnded = true;
    if (this.#isWanted) this._read();
  }

  /** @param ms time without progress after which the stream is reset; 0 disables the timeout. */
  setTimeout(ms: number): this {
    this.#stall.set(ms);
    return this;
  }

  override _read(): void {
    const bytes = this.#unread.take();
    this.#isWanted = bytes.length === 0;
    if (bytes.length > 0) {
      this.#stream.consumed(bytes.length);
      this.push(bytes);
    } else if (this.#hasEnded) this.push(null);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.#stream.hasEnded) this.#stream.reset(errorCodes.cancel);
    done(error);
  }
}
