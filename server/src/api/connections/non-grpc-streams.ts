import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { errorCodes } from '../../etcd/http2/frames.ts';
import type { Http2Stream } from '../../etcd/http2/http2-stream.ts';
import { Http2Request } from '../../etcd/http2/request.ts';
import { Http2Response } from '../../etcd/http2/response.ts';
import { StallTimer } from '../../etcd/http2/stall-timer.ts';

/** Concurrent streams per connection; each may buffer a whole response. */
const streamsMax = 100;

export interface HttpHandlers {
  readonly request: RequestListener;
  readonly continueRequest: RequestListener;
}

/** Passes the HTTP/2 requests that are not gRPC calls to the handlers for HTTP/1.1. */
export class NonGrpcStreams {
  readonly #handlers: HttpHandlers;
  readonly #stallMs: number;
  readonly #open = new WeakMap<Socket, number>();

  /** @param stallMs time without progress after which a stream is reset. */
  constructor(handlers: HttpHandlers, stallMs: number) {
    this.#handlers = handlers;
    this.#stallMs = stallMs;
  }

  take(stream: Http2Stream, socket: Socket): void {
    const open = this.#open.get(socket) ?? 0;
    if (open >= streamsMax) {
      // REFUSED_STREAM tells the client that the request is safe to retry (RFC 9113, 8.7).
      stream.reset(errorCodes.refusedStream);
      return;
    }
    this.#open.set(socket, open + 1);
    const stall = new StallTimer(this.#stallMs, () => stream.reset(errorCodes.cancel));
    const request = new Http2Request(stream, socket, stall);
    const response = new Http2Response(stream, request, stall);
    // Ignore 'error' events, which would crash the process if unhandled. The APIs react to 'close'.
    request.on('error', () => {});
    response.on('error', () => {});
    stream.read({
      data: (bytes) => request.receive(bytes),
      ended: () => request.finish(),
      closed: () => {
        stall.stop();
        this.#open.set(socket, (this.#open.get(socket) ?? 1) - 1);
        // Abort a request whose body was cut off, so that it isn't mistaken for a complete one.
        if (!stream.hasEnded) request.destroy();
        response.destroy();
      },
    });
    const expectsContinue = stream.headers.expect === '100-continue';
    // The casts are needed because our request and response implement only the parts of Node's
    // types that the APIs use.
    this.#handlers[expectsContinue ? 'continueRequest' : 'request'](
      request as unknown as IncomingMessage,
      response as unknown as ServerResponse & { req: IncomingMessage },
    );
  }
}
