import type { IncomingMessage, ServerResponse } from 'node:http';
import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import { closeAfterwards, droppedBytesMax, streamHeaders } from '../../http-headers.ts';
import { SendBudgetShare } from '../../send-budget.ts';
import { endInPieces, PieceWriter, pieceBytes } from '../../write-pieces.ts';
import type { Method } from '../grpc/method-handlers.ts';
import { errorBody, errorLine, httpStatusOf } from './http-status.ts';
import { type CallSink, JsonCall, type JsonCallSetup } from './json-call.ts';
import { type JsonLimits, JsonReader } from './json-reader.ts';

/** Interval of TCP keep-alive probes while a call waits, in milliseconds. */
const keepAliveMs = 20_000;

/** Unary methods that wait for a lock or for leadership. */
const waitingMethods: ReadonlySet<string> = new Set(['Lock', 'Campaign']);

const responseHeaders = {
  'content-type': 'application/json',
  // Responses contain arbitrary stored values, which a browser must not interpret as a page or
  // script.
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
} as const;

export function sendBody(response: ServerResponse, status: number, body: string): void {
  response.writeHead(status, { 'content-length': Buffer.byteLength(body), ...responseHeaders });
  endInPieces(response, body);
}

export function sendFailure(response: ServerResponse, error: GrpcError): void {
  if (error.code === grpcCodes.unavailable) response.setHeader('retry-after', '1');
  const status = httpStatusOf(error);
  if (status === 401) response.setHeader('www-authenticate', 'Bearer realm="lockstep"');
  sendBody(response, status, errorBody(error));
}

export class HttpCall implements CallSink {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #call: JsonCall;
  readonly #reader: JsonReader;
  readonly #isLongRunning: boolean;
  readonly #unread: SendBudgetShare;
  readonly #writer = new PieceWriter((piece, taken) => {
    this.#isFull = !this.#response.write(piece, taken);
  });
  #isFull = false;
  #closesConnection = false;
  #progressAt = performance.now();
  #writtenBytes = 0;

  constructor(
    { request, response }: { readonly request: IncomingMessage; readonly response: ServerResponse },
    method: Method,
    setup: JsonCallSetup & JsonLimits,
  ) {
    this.#request = request;
    this.#response = response;
    this.#isLongRunning = method.kind !== 'unary' || waitingMethods.has(method.name);
    if (this.#isLongRunning) {
      // Disable the idle timeout, since the call may wait for hours. Node restores it for the next
      // request.
      request.setTimeout(0);
      // Detect dead HTTP/1.1 clients with TCP keep-alive. HTTP/2 uses pings instead.
      if (request.httpVersionMajor === 1) request.socket.setKeepAlive(true, keepAliveMs);
    }
    this.#reader = new JsonReader(setup);
    this.#unread = new SendBudgetShare(setup.unread);
    this.#call = new JsonCall(method, setup, this);
    response.on('drain', () => {
      this.#isFull = false;
      this.#resume();
    });
    response.on('close', () => {
      this.#reader.close();
      this.#call.closed();
      this.#unread.close();
    });
    this.#call.begin();
    const reading = method.kind === 'duplex' ? this.#pump() : this.#readSingleRequest();
    reading.catch((error: unknown) => {
      if (error instanceof GrpcError) this.#call.fail(error);
      // Any other error means that the client aborted the request.
      else this.#call.closed();
    });
  }

  get canSend(): boolean {
    return !this.#isFull && !this.#writer.isBusy;
  }

  #resume(): void {
    if (this.canSend) this.#call.drained();
  }

  answer(json: string): void {
    this.#unread.add(json.length);
    this.#sendBody(200, json);
  }

  answerPart(part: Buffer, taken: () => void, isLast: boolean): void {
    if (!this.#response.headersSent) {
      const length = isLast ? { 'content-length': part.length } : {};
      this.#response.writeHead(200, { ...length, ...responseHeaders });
    }
    this.#writer.write(part, taken);
    if (isLast) this.#end('');
  }

  terminate(): void {
    this.#response.destroy();
  }

  result(json: string): void {
    this.#sendHeaders();
    const line = `{"result":${json}}\n`;
    // The callback must not refer to the line, or a long one would stay on the heap.
    const { length } = line;
    const release = this.#unread.add(length);
    this.#writer.write(line, () => {
      release();
      // The last piece of a long line may be too short to cause a 'drain' event.
      if (length > pieceBytes) this.#resume();
    });
  }

  end(): void {
    this.#sendHeaders();
    this.#end('');
  }

  fail(error: GrpcError): void {
    if (this.#response.destroyed) return;
    if (this.#response.headersSent) this.#end(`${errorLine(error)}\n`);
    else {
      sendFailure(this.#response, error);
      this.#discardBody();
    }
  }

  /** Ends the call with an error status, then closes the connection. */
  stop(error: GrpcError): void {
    this.#closesConnection = true;
    this.#response.shouldKeepAlive = false;
    this.#call.fail(error);
  }

  closeAfterwards(): void {
    this.#closesConnection = true;
    closeAfterwards(this.#response);
  }

  /**
   * Whether the call may run indefinitely: it waits for a lock or leadership, or streams responses.
   */
  get waits(): boolean {
    return this.#isLongRunning || this.#response.headersSent;
  }

  /** The response, if it keeps other clients' reads waiting. */
  get blockingResponse(): ServerResponse | undefined {
    return this.#call.blocksReads ? this.#response : undefined;
  }

  /** Disconnects a client that has read none of its pending responses for `stallMs`. */
  sweep(stallMs: number): void {
    // Other calls have the socket's idle timeout, which also sees progress within a write.
    if (!this.#isLongRunning) return;
    const { socket } = this.#response;
    const now = performance.now();
    const written = socket?.bytesWritten ?? 0;
    if (!this.#isFull || written !== this.#writtenBytes) {
      this.#writtenBytes = written;
      this.#progressAt = now;
    } else if (now - this.#progressAt > stallMs) this.#response.destroy();
  }

  #sendBody(status: number, body: string): void {
    if (this.#response.destroyed) return;
    sendBody(this.#response, status, body);
    this.#discardBody();
  }

  #sendHeaders(): void {
    if (this.#response.headersSent) return;
    this.#response.writeHead(200, { ...responseHeaders, ...streamHeaders });
  }

  #end(last: string): void {
    this.#writer.afterwards(() => this.#response.end(last));
    this.#discardBody();
  }

  /**
   * Discards the rest of the request body, so that the connection can be used for the next request.
   */
  #discardBody(): void {
    const request = this.#request;
    if (this.#closesConnection && request.httpVersionMajor === 1) {
      this.#response.once('finish', () => request.socket.end());
    }
    if (request.readableEnded) return;
    let dropped = 0;
    request.on('data', (chunk: Buffer) => {
      dropped += chunk.length;
      if (dropped > droppedBytesMax) request.destroy();
    });
  }

  /**
   * Runs a single-request call with the first JSON value in the body. The rest is ignored, as in
   * etcd.
   */
  async #readSingleRequest(): Promise<void> {
    let value: string | undefined;
    let parseError: unknown;
    let dropped = 0;
    for await (const chunk of this.#chunks()) {
      if (value === undefined && parseError === undefined) {
        try {
          [value] = this.#reader.push(chunk);
        } catch (error) {
          parseError = error;
        }
      } else dropped += chunk.length;
      if (dropped > droppedBytesMax) break;
    }
    if (parseError !== undefined) throw parseError;
    if (value !== undefined) return this.#call.take(value);
    if (this.#reader.isInside) throw truncatedBodyError();
    return this.#call.ended();
  }

  async #pump(): Promise<void> {
    for await (const chunk of this.#chunks()) {
      for (const value of this.#reader.push(chunk)) {
        await this.#call.take(value);
        if (this.#call.isOver) return;
      }
    }
    if (this.#reader.isInside) throw truncatedBodyError();
    await this.#call.ended();
  }

  /**
   * Iterates over the request body, leaving it open so that {@link #discardBody} can read the rest.
   */
  #chunks(): AsyncIterable<Buffer> {
    return this.#request.iterator({ destroyOnReturn: false });
  }
}

function truncatedBodyError(): GrpcError {
  return new GrpcError(
    grpcCodes.invalidArgument,
    'the request body is not valid JSON: unexpected EOF',
  );
}
