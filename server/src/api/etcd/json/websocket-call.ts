import type { Duplex } from 'node:stream';
import { limits } from '@lockstep/client/internal/protocol';
import type { WebSocket } from 'ws';
import type { GrpcError } from '../../../etcd/messages/grpc-status.ts';
import { SendBudgetShare } from '../../send-budget.ts';
import { PieceWriter } from '../../write-pieces.ts';
import type { Method } from '../grpc/method-handlers.ts';
import { errorBody, errorLine } from './http-status.ts';
import { type CallSink, JsonCall, type JsonCallSetup } from './json-call.ts';
import { type JsonLimits, JsonReader } from './json-reader.ts';

/** WebSocket close codes (RFC 6455, 7.4.1). */
const closeCodes = { normal: 1000, goingAway: 1001, internal: 1011 } as const;
/** Limit on the close reason; the protocol allows 123 bytes. */
const reasonMax = 100;

export interface SocketTimeouts {
  /**
   * A client that reads none of its pending responses for this long is disconnected; milliseconds.
   */
  readonly stallMs: number;
  /** Milliseconds of silence before a client is pinged. It then has as long again to reply. */
  readonly silenceMs: number;
}

/** One call over a WebSocket. As in etcd's JSON gateway, each frame contains one message. */
export class WebSocketCall implements CallSink {
  readonly #webSocket: WebSocket;
  readonly #socket: Duplex;
  readonly #call: JsonCall;
  readonly #reader: JsonReader;
  readonly #unread: SendBudgetShare;
  readonly #writer = new PieceWriter((piece, taken, fin) =>
    this.#webSocket.send(piece, { binary: false, fin }, taken),
  );
  #frames = Promise.resolve();
  #pending = 0;
  #hasAnswered = false;
  #isInParts = false;
  #isFull = false;
  #readBytes = 0;
  #receivedAt = performance.now();
  #isPinged = false;
  #writtenBytes = 0;
  #progressAt = performance.now();

  constructor(
    { webSocket, socket }: { readonly webSocket: WebSocket; readonly socket: Duplex },
    method: Method,
    setup: JsonCallSetup & JsonLimits,
  ) {
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.#reader = new JsonReader(setup);
    this.#unread = new SendBudgetShare(setup.unread);
    this.#call = new JsonCall(method, setup, this);
    webSocket.on('message', (data) => this.#take(data as Buffer));
    webSocket.on('close', () => {
      this.#reader.close();
      this.#call.closed();
      this.#unread.close();
    });
    // Only end the call: for a malformed or oversized frame, `ws` itself sends the close code
    // (1009, 1002, 1007).
    webSocket.on('error', () => this.#call.closed());
    this.#call.begin();
  }

  get canSend(): boolean {
    return !this.#isFull;
  }

  get blocksReads(): boolean {
    return this.#call.blocksReads;
  }

  answer(json: string): void {
    this.#send(json);
    this.end();
  }

  answerPart(part: Buffer, taken: () => void, isLast: boolean): void {
    this.#isInParts = true;
    this.#writer.write(part, taken, isLast);
    if (isLast) this.end();
  }

  result(json: string): void {
    this.#hasAnswered = true;
    this.#send(`{"result":${json}}`);
  }

  end(): void {
    this.#close(closeCodes.normal);
  }

  fail(error: GrpcError): void {
    this.#send(this.#hasAnswered ? errorLine(error) : errorBody(error));
    this.#webSocket.resume();
    this.#close(closeCodes.internal, error.message.slice(0, reasonMax).replaceAll(/[^ -~]/g, '?'));
  }

  stop(error: GrpcError): void {
    // A response that has begun is completed first.
    if (this.#isInParts) return;
    this.#call.fail(error);
    this.#close(closeCodes.goingAway, 'the member is shutting down');
  }

  #close(code: number, reason?: string): void {
    this.#writer.afterwards(() => this.#webSocket.close(code, reason));
  }

  terminate(): void {
    this.#webSocket.terminate();
  }

  sweep({ stallMs, silenceMs }: SocketTimeouts): void {
    const now = performance.now();
    const { read, written } = byteCountsOf(this.#socket);
    if (this.#webSocket.bufferedAmount === 0 || written !== this.#writtenBytes)
      this.#progressAt = now;
    else if (now - this.#progressAt > stallMs) this.terminate();
    this.#writtenBytes = written;
    // Reset the idle time if data arrived, or if reading is paused, which makes any client look
    // silent.
    if (read !== this.#readBytes || this.#webSocket.isPaused) {
      this.#readBytes = read;
      this.#receivedAt = now;
      this.#isPinged = false;
    } else if (now - this.#receivedAt >= 2 * silenceMs) this.terminate();
    else if (now - this.#receivedAt >= silenceMs && !this.#isPinged) {
      this.#isPinged = true;
      this.#webSocket.ping();
    }
  }

  /** Handles one frame at a time. Reading is paused until all received frames are handled. */
  #take(data: Buffer): void {
    this.#pending++;
    this.#webSocket.pause();
    this.#frames = this.#frames.then(async () => {
      try {
        for (const value of this.#reader.push(data)) {
          if (this.#call.isOver) break;
          await this.#call.take(value);
        }
      } catch (error) {
        this.#call.fail(error);
      }
      this.#pending--;
      if (this.#pending === 0) this.#webSocket.resume();
    });
  }

  #send(text: string): void {
    const webSocket = this.#webSocket;
    if (webSocket.readyState !== webSocket.OPEN) return;
    const taken = this.#unread.add(text.length);
    this.#writer.write(text, () => {
      taken();
      if (!this.#isFull || this.#writer.isBusy) return;
      if (webSocket.bufferedAmount > limits.unsentBytesMax / 2) return;
      this.#isFull = false;
      this.#call.drained();
    });
    if (this.#writer.isBusy || webSocket.bufferedAmount > limits.unsentBytesMax)
      this.#isFull = true;
  }
}

/**
 * Returns the bytes read and written so far. Only a net.Socket, which production uses, counts them.
 */
function byteCountsOf(socket: Duplex): { readonly read: number; readonly written: number } {
  const { bytesRead: read = 0, bytesWritten: written = 0 } = socket as Partial<
    Record<'bytesRead' | 'bytesWritten', number>
  >;
  return { read, written };
}
