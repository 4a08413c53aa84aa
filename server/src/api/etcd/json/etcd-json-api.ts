import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { limits, RequestError } from '@lockstep/client/internal/protocol';
import { WebSocketServer } from 'ws';
import { GrpcError, grpcCodes, grpcErrorOf } from '../../../etcd/messages/grpc-status.ts';
import { callerAt } from '../../../service/caller.ts';
import type { Service } from '../../../service/service.ts';
import { closeAfterwards } from '../../http-headers.ts';
import type { LargeResponses } from '../../large-responses.ts';
import type { SendBudget } from '../../send-budget.ts';
import type { StallLimits } from '../../stall-limits.ts';
import {
  type IncompleteMessageLimits,
  limitIncompleteMessages,
} from '../../websocket-message-limits.ts';
import type { CallCounts } from '../grpc/call-counts.ts';
import type { Method } from '../grpc/method-handlers.ts';
import { HttpCall, sendBody, sendFailure } from './http-call.ts';
import { errorBody } from './http-status.ts';
import type { JsonCallSetup } from './json-call.ts';
import type { JsonLimits } from './json-reader.ts';
import { metadataOf, subprotocolToken } from './request-metadata.ts';
import { routePathOf, routes } from './routes.ts';
import { type SocketTimeouts, WebSocketCall } from './websocket-call.ts';

export interface EtcdJsonApiOptions extends IncompleteMessageLimits {
  readonly silenceMs: SocketTimeouts['silenceMs'];
  readonly unsent: SendBudget;
  readonly large: LargeResponses;
  readonly service: Service;
  readonly methods: readonly Method[];
  readonly counts: CallCounts;
}

const closeTimeoutMs = 1_000;

/**
 * Serves etcd's gRPC methods as JSON, over HTTP POST and WebSockets. etcd calls this its gRPC
 * gateway; it is unrelated to a Lockstep gateway.
 */
export class EtcdJsonApi {
  readonly #options: EtcdJsonApiOptions;
  readonly #methods = new Map<string, Method>();
  readonly #webSockets: WebSocketServer;
  readonly #calls = new Set<HttpCall>();
  readonly #sockets = new Set<WebSocketCall>();
  readonly #failure: JsonCallSetup['failure'];
  #isStopping = false;
  #onEmpty: (() => void) | undefined;

  constructor(options: EtcdJsonApiOptions) {
    const { service, methods } = options;
    this.#options = options;
    for (const method of methods) this.#methods.set(`${method.service}/${method.name}`, method);
    this.#failure = (thrown) =>
      thrown instanceof GrpcError ? thrown : grpcErrorOf(service.failure(thrown));
    // Not passed inline, because the `ws` types lack closeTimeout and would fail the excess
    // property check.
    const settings = {
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      maxPayload: limits.frameBytesMax,
      closeTimeout: closeTimeoutMs,
      // Browsers offer the subprotocols `Bearer, TOKEN`. Select `Bearer`, so the token is never
      // echoed.
      handleProtocols: (offered: Set<string>) => (offered.has('Bearer') ? 'Bearer' : false),
    } as const;
    this.#webSockets = new WebSocketServer(settings);
  }

  serves(url: string | undefined): boolean {
    return routePathOf(url) !== undefined;
  }

  handle(request: IncomingMessage, response: ServerResponse): void {
    try {
      if (this.#isStopping) throw new RequestError('server_stopped');
      const method = this.#methodAt(request.url);
      if (request.method !== 'POST') {
        response.setHeader('allow', 'POST');
        sendBody(response, 405, errorBody(methodNotAllowed(request)));
        return;
      }
      const call = new HttpCall({ request, response }, method, this.#callSetupFor(request));
      this.#calls.add(call);
      response.on('close', () => this.#calls.delete(call));
    } catch (error) {
      this.refuse(response, error);
    }
  }

  refuse(response: ServerResponse, error: unknown): void {
    if (this.#isStopping) closeAfterwards(response);
    sendFailure(response, this.#failure(error));
  }

  /**
   * Takes over the socket of an upgrade request.
   * @throws RequestError for an unknown path; the caller must then close the socket.
   */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    if (this.#isStopping) throw new RequestError('server_stopped');
    let method: Method;
    try {
      method = this.#methodAt(request.url);
    } catch (error) {
      throw new RequestError('not_found', error instanceof Error ? error.message : undefined);
    }
    this.#webSockets.handleUpgrade(request, socket, head, (webSocket) => {
      limitIncompleteMessages(webSocket, socket, this.#options);
      const setup = this.#callSetupFor(request, subprotocolToken(request.headers));
      const call = new WebSocketCall({ webSocket, socket }, method, setup);
      this.#sockets.add(call);
      webSocket.on('close', () => {
        this.#sockets.delete(call);
        if (this.#sockets.size === 0) this.#onEmpty?.();
      });
    });
  }

  sweep({ stallMs, blockingMs }: StallLimits): void {
    const { silenceMs } = this.#options;
    for (const call of this.#calls) call.sweep(stallMs);
    for (const call of this.#sockets)
      call.sweep({ stallMs: call.blocksReads ? blockingMs : stallMs, silenceMs });
  }

  /** Returns the HTTP responses that keep other clients' reads waiting. */
  blockingResponses(): ServerResponse[] {
    return [...this.#calls].flatMap((call) => call.blockingResponse ?? []);
  }

  /**
   * Ends streams with `server stopped`; other calls complete before their connections are closed.
   * Resolves when the WebSockets are closed.
   */
  stop(): Promise<void> {
    this.#isStopping = true;
    const stopped = grpcErrorOf(new RequestError('server_stopped'));
    for (const call of this.#calls) {
      if (call.waits) call.stop(stopped);
      else call.closeAfterwards();
    }
    for (const call of this.#sockets) call.stop(stopped);
    if (this.#sockets.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onEmpty = resolve;
    });
  }

  terminate(): void {
    for (const call of this.#sockets) call.terminate();
  }

  #callSetupFor(request: IncomingMessage, token?: string): JsonCallSetup & JsonLimits {
    const { service } = this.#options;
    return {
      verify: (call) => service.authentication.verifyToken?.(call.metadata('token')),
      callerOf: (call, verification) =>
        callerAt(
          call.address,
          service.authentication.identifyByToken({ token: call.metadata('token') }, verification),
          service.clients.of(request.socket, 'http', request.headers),
        ),
      address: request.socket.remoteAddress,
      metadata: metadataOf(request.headers, token ?? request.headers.authorization),
      failure: this.#failure,
      counts: this.#options.counts,
      unread: this.#options.unsent,
      large: this.#options.large,
      limits: service.limits,
      // Allow twice the request size limit, since base64 makes values larger.
      jsonBytesMax: Math.max(limits.frameBytesMax, 2 * this.#options.service.limits.bytesMax),
      unfinished: this.#options.unfinished,
    };
  }

  /**
   * @throws GrpcError `notFound` for an unknown path, `unimplemented` for a method without a
   * handler.
   */
  #methodAt(url: string | undefined): Method {
    const path = routePathOf(url) ?? '';
    const found = routes.get(path);
    if (found === undefined) {
      throw new GrpcError(
        grpcCodes.notFound,
        `Not Found: valid paths under /v3/ are ${[...routes.keys()].join(', ')}`,
      );
    }
    const method = this.#methods.get(`${found.service}/${found.name}`);
    if (method === undefined) {
      throw new GrpcError(grpcCodes.unimplemented, `unknown service ${found.service}`);
    }
    return method;
  }
}

function methodNotAllowed({ method, url }: IncomingMessage): GrpcError {
  return new GrpcError(
    grpcCodes.unimplemented,
    `Method Not Allowed: use POST instead of ${method} for ${url?.split('?', 1)[0]}`,
  );
}
