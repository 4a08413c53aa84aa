import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { errorCodes } from '../../../etcd/http2/frames.ts';
import { Http2Connection } from '../../../etcd/http2/http2-connection.ts';
import type { Http2Stream } from '../../../etcd/http2/http2-stream.ts';
import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import type {
  ClientConnection,
  ClientHeaders,
} from '../../../service/clients/client-connection.ts';
import type { ByteBudget } from '../../byte-budget.ts';
import type { SendBudget } from '../../send-budget.ts';
import type { StallLimits } from '../../stall-limits.ts';
import { CallOrder } from './call-order.ts';
import type { CallConnection, GrpcCall, GrpcCallSetup } from './grpc-call.ts';
import type { Method } from './method-handlers.ts';
import { OpenCalls } from './open-calls.ts';
import { ReceiveQuota } from './receive-quota.ts';
import { SendQuota } from './send-quota.ts';
import { StreamedCall } from './streamed-call.ts';
import { UnaryCall } from './unary-call.ts';

export interface GrpcServerOptions {
  readonly methods: readonly Method[];
  /** Concurrent streams per connection; further streams are refused. */
  readonly streamsMax: number;
  /** Milliseconds of silence before a client is pinged. It then has as long again to reply. */
  readonly silenceMs: number;
  /** Milliseconds that a new connection has to send its first request or answer a ping. */
  readonly firstRequestMs: number;
  /** Unread response bytes per connection; above this limit, responses wait. */
  readonly answerBytesMax: number;
  /** The budget for unread response bytes, shared by all connections and APIs. */
  readonly unsent: SendBudget;
  readonly requestMs: number;
  /** Bytes of incomplete requests per connection; above this limit, requests are refused. */
  readonly requestBytesMax: number;
  /**
   * Bytes of incomplete requests of all connections and APIs; above its limit, requests are
   * refused.
   */
  readonly unfinished: ByteBudget;
  readonly setup: GrpcCallSetup;
  /** Returns the common name of the client's verified certificate, if any. */
  readonly commonNameOf?: ((socket: Duplex) => string | undefined) | undefined;
  connectionOf?(socket: Socket, headers: ClientHeaders): ClientConnection;
  /** Handles a stream that is not a gRPC call. */
  other(stream: Http2Stream, socket: Socket): void;
}

interface Connection extends CallConnection {
  readonly socket: Socket;
  readonly http2: Http2Connection;
  readonly first: FirstRequestTimer;
  readonly keepalive: Keepalive;
}

export class GrpcServer {
  readonly #methods = new Map<string, Method>();
  readonly #options: GrpcServerOptions;
  readonly #connections = new Set<Connection>();
  readonly #calls = new OpenCalls<GrpcCall>();
  #whenEmpty: (() => void) | undefined;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    for (const method of options.methods) {
      this.#methods.set(`/${method.service}/${method.name}`, method);
    }
  }

  /**
   * Takes over a new HTTP/2 connection.
   * @param begunAt `performance.now()` when the connection was accepted.
   */
  accept(socket: Socket, begunAt: number): void {
    const { streamsMax, silenceMs, firstRequestMs } = this.#options;
    const { answerBytesMax, unsent } = this.#options;
    const { requestBytesMax, unfinished } = this.#options;
    const http2 = new Http2Connection(socket, {
      streamsMax,
      request: (stream) => this.#handleStream(stream, connection),
      pinged: () => connection.keepalive.pinged(),
      closed: () => {
        this.#connections.delete(connection);
        this.#resolveIfEmpty();
      },
    });
    const connection: Connection = {
      setup: this.#options.setup,
      calls: this.#calls,
      order: new CallOrder(),
      commonName: this.#options.commonNameOf?.(socket),
      address: socket.remoteAddress,
      client: undefined,
      socket,
      http2,
      first: new FirstRequestTimer(http2, socket, begunAt, firstRequestMs),
      keepalive: new Keepalive(http2, socket, silenceMs),
      unsent,
      sendQuota: new SendQuota(answerBytesMax),
      smallQuota: new SendQuota(answerBytesMax),
      receiveQuota: new ReceiveQuota({ bytesMax: requestBytesMax, all: unfinished }),
    };
    this.#connections.add(connection);
    if (this.#whenEmpty !== undefined) http2.close();
  }

  /** Disconnects clients that read nothing or send nothing for too long. */
  sweep(allowed: StallLimits): void {
    const now = performance.now();
    const { requestMs } = this.#options;
    const blocking = new Set(this.#calls.list().map((call) => call.blockingConnection));
    for (const connection of this.#connections) {
      const { http2, first, keepalive, sendQuota, smallQuota } = connection;
      const stallMs = blocking.has(connection) ? allowed.blockingMs : allowed.stallMs;
      http2.sweep(now, stallMs);
      first.sweep();
      if (Math.max(sendQuota.stalledMs(now), smallQuota.stalledMs(now)) >= stallMs) http2.cut();
      else keepalive.sweep();
    }
    for (const call of this.#calls.list()) call.sweep(now, requestMs);
  }

  /** Sends GOAWAY on all connections. Resolves when all are closed. */
  stop(): Promise<void> {
    const empty = new Promise<void>((resolve) => {
      this.#whenEmpty = resolve;
    });
    for (const { http2 } of this.#connections) http2.close();
    this.#resolveIfEmpty();
    return empty;
  }

  /**
   * Sends GOAWAY on the open connections, so that their clients reconnect. Open calls continue,
   * unless `shouldEnd` selects them.
   */
  drain(error: GrpcError, shouldEnd: (method: Method) => boolean): void {
    for (const { http2 } of this.#connections) http2.close();
    for (const call of this.#calls.list()) {
      if (call.method !== undefined && shouldEnd(call.method)) call.fail(error);
    }
  }

  endCalls(error: Error): void {
    for (const call of this.#calls.list()) call.fail(error);
  }

  terminate(): void {
    for (const { http2 } of this.#connections) http2.cut();
  }

  #resolveIfEmpty(): void {
    if (this.#connections.size === 0) this.#whenEmpty?.();
  }

  #handleStream(stream: Http2Stream, connection: Connection): void {
    connection.first.received();
    const type = stream.headers['content-type'];
    if (type === undefined || !/^application\/grpc(?:$|[+;])/.test(type)) {
      this.#options.other(stream, connection.socket);
      return;
    }
    connection.client ??= this.#options.connectionOf?.(connection.socket, stream.headers);
    const path = stream.headers[':path'] ?? '';
    const method = this.#methods.get(path);
    const Call = method === undefined || method.kind === 'unary' ? UnaryCall : StreamedCall;
    const call = new Call(stream, connection);
    if (method !== undefined) call.run(method);
    else call.fail(unknownMethod(path, this.#methods));
  }
}

/** Returns the error for an unknown method or service, worded as in grpc-go. */
function unknownMethod(path: string, methods: ReadonlyMap<string, Method>): GrpcError {
  const [, service = '', method = ''] = path.split('/');
  const isKnown = [...methods.values()].some((one) => one.service === service);
  return new GrpcError(
    grpcCodes.unimplemented,
    isKnown ? `unknown method ${method} for service ${service}` : `unknown service ${service}`,
  );
}

/** Minimum interval between pings of a client (etcd, --grpc-keepalive-min-time). */
const pingGapMs = 5_000;
/** How many too-frequent pings are tolerated, as in grpc-go. One more closes the connection. */
const strikesMax = 2;
/**
 * Size of a PING acknowledgment. If more was written between two pings, the client has received
 * other data.
 */
const pingAnswerBytes = 17;

/**
 * Keepalive of one connection (gRPC A8, A9). Pings a silent client, and disconnects the client if
 * there is no reply. Closes the connection if the client sends too many pings.
 */
class Keepalive {
  readonly #connection: Http2Connection;
  readonly #socket: Socket;
  readonly #silenceMs: number;
  #readBytes = -1;
  #receivedAt = performance.now();
  #isPinged = false;
  #pingedAt = Number.NEGATIVE_INFINITY;
  #strikes = 0;
  #written = 0;

  constructor(connection: Http2Connection, socket: Socket, silenceMs: number) {
    this.#connection = connection;
    this.#socket = socket;
    this.#silenceMs = silenceMs;
  }

  sweep(): void {
    const bytes = this.#socket.bytesRead;
    const now = performance.now();
    // Reset the idle time if data arrived or we have paused reading. While paused,
    // {@link Http2Connection.sweep} detects a stalled client.
    if (bytes !== this.#readBytes || this.#connection.isFull) {
      this.#readBytes = bytes;
      this.#receivedAt = now;
      this.#isPinged = false;
      return;
    }
    if (now - this.#receivedAt < this.#silenceMs) return;
    if (now - this.#receivedAt >= 2 * this.#silenceMs) {
      this.#connection.cut();
    } else if (!this.#isPinged) {
      this.#isPinged = true;
      // No callback is needed: the next sweep sees the reply in `bytesRead`.
      this.#connection.ping(() => {});
    }
  }

  pinged(): void {
    const now = performance.now();
    const isEarly = now - this.#pingedAt < pingGapMs;
    this.#pingedAt = now;
    // Forgive frequent pings while we are sending data, since clients use them to measure
    // bandwidth.
    const written = this.#socket.bytesWritten;
    const hasSentData = written - this.#written > pingAnswerBytes;
    this.#written = written;
    if (hasSentData) this.#strikes = 0;
    if (!isEarly || hasSentData) return;
    this.#strikes++;
    if (this.#strikes > strikesMax) {
      this.#connection.endWithError(errorCodes.enhanceYourCalm, 'too_many_pings');
    }
  }
}

/**
 * Enforces the time limit for the first request of a connection. Clients may connect before their
 * first call, so the reply to a ping also suffices. A client that is still sending its first
 * request cannot reply, since frames are sequential.
 */
class FirstRequestTimer {
  readonly #connection: Http2Connection;
  readonly #socket: Socket;
  readonly #limitMs: number;
  /**
   * Start of the wait for a request or a ping reply; undefined while the connection is idle after a
   * reply.
   */
  #waitingSince: number | undefined;
  #isPinged = false;
  #readBytes = 0;
  #hasRequest = false;

  /** @param begunAt `performance.now()` when the connection was accepted. */
  constructor(connection: Http2Connection, socket: Socket, begunAt: number, limitMs: number) {
    this.#connection = connection;
    this.#socket = socket;
    this.#waitingSince = begunAt;
    this.#limitMs = limitMs;
  }

  received(): void {
    this.#hasRequest = true;
  }

  sweep(): void {
    if (this.#hasRequest) return;
    const now = performance.now();
    if (this.#waitingSince === undefined) {
      if (this.#socket.bytesRead === this.#readBytes) return;
      this.#waitingSince = now;
      this.#isPinged = false;
    }
    const waitedMs = now - this.#waitingSince;
    if (waitedMs >= this.#limitMs) this.#connection.cut();
    else if (!this.#isPinged && waitedMs >= this.#limitMs / 2) {
      this.#isPinged = true;
      this.#connection.ping(() => {
        this.#waitingSince = undefined;
        this.#readBytes = this.#socket.bytesRead;
      });
    }
  }
}
