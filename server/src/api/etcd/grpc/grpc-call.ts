import { encodeHeaders } from '../../../etcd/http2/header-encoder.ts';
import type { Http2Stream, StreamReader } from '../../../etcd/http2/http2-stream.ts';
import { MessageReader } from '../../../etcd/messages/grpc-framing.ts';
import { encodeMessage, GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import type { Verification } from '../../../io-interfaces.ts';
import type { Caller } from '../../../service/caller.ts';
import type { ClientConnection } from '../../../service/clients/client-connection.ts';
import type { RequestLimits } from '../../../service/request-validation.ts';
import { headerValue } from '../../http-headers.ts';
import type { LargeResponses } from '../../large-responses.ts';
import type { SendBudget } from '../../send-budget.ts';
import type { CallCounts, CallRecorder } from './call-counts.ts';
import type { CallOrder } from './call-order.ts';
import { decodeRequest } from './codec.ts';
import { timeoutMsOf } from './deadline.ts';
import type { Call, Method } from './method-handlers.ts';
import type { Indexed, OpenCalls } from './open-calls.ts';
import type { ReceiveQuota } from './receive-quota.ts';
import type { SendQuota } from './send-quota.ts';

export interface GrpcCallSetup {
  /** Checks the signature of the call's token, if `callerOf` needs that. Never rejects. */
  verify?(call: Call): Verification | Promise<Verification> | undefined;
  /**
   * Identifies the caller.
   * @param commonName of a verified certificate.
   * @throws RequestError for an invalid token.
   */
  callerOf(
    call: GrpcCall,
    commonName: string | undefined,
    verification: Verification | undefined,
  ): Caller;
  readonly requestBytesMax: number;
  readonly limits: RequestLimits;
  /** @throws if the member cannot run the call now. */
  admit(call: Call): void;
  failure(thrown: unknown, call: GrpcCall): GrpcError;
  readonly counts: CallCounts;
  readonly large: LargeResponses;
}

export interface CallConnection {
  readonly setup: GrpcCallSetup;
  readonly unsent: SendBudget;
  readonly sendQuota: SendQuota;
  /** A separate quota for small responses, so that they can overtake large ones. */
  readonly smallQuota: SendQuota;
  readonly receiveQuota: ReceiveQuota;
  readonly commonName: string | undefined;
  readonly address: string | undefined;
  /** Set by the first call, whose headers name the program. */
  client: ClientConnection | undefined;
  readonly calls: OpenCalls<GrpcCall>;
  readonly order: CallOrder;
}

const responseHeaders = { ':status': 200, 'content-type': 'application/grpc' } as const;
/** The pre-encoded HTTP/2 headers that precede a call's response messages. */
export const responseHead = encodeHeaders(responseHeaders);
export const okTrailers = encodeHeaders({ 'grpc-status': grpcCodes.ok });

/** The single request of a unary or server-streaming call, while it is received. */
interface SingleRequest {
  readonly method: Method;
  readonly reader: MessageReader;
  request: Buffer | undefined;
  readonly run: (request: never) => void;
}

/** One call over an HTTP/2 stream: its caller, deadline and status. */
export abstract class GrpcCall implements Call, Indexed, StreamReader {
  index = 0;
  /** Undefined for an unknown method. */
  method: Method | undefined;
  protected readonly stream: Http2Stream;
  protected readonly host: CallConnection;
  protected isOver = false;
  #abort: AbortController | undefined;
  #deadline: NodeJS.Timeout | undefined;
  #recorder: CallRecorder | undefined;
  #caller: Caller | undefined;
  #verification: Verification | undefined;
  /** Received bytes of an incomplete request. */
  #incompleteBytes = 0;
  /** Whether the call's single request is incomplete. */
  #isAwaitingRequest = false;
  #singleRequest: SingleRequest | undefined;
  /** When {@link sweep} first found the request incomplete. */
  #awaitedSince: number | undefined;

  constructor(stream: Http2Stream, host: CallConnection) {
    this.stream = stream;
    this.host = host;
    host.calls.add(this);
    stream.read(this);
  }

  get caller(): Caller {
    this.#caller ??= this.host.setup.callerOf(this, this.host.commonName, this.#verification);
    return this.#caller;
  }

  get address(): string | undefined {
    return this.host.address;
  }

  get connection(): ClientConnection | undefined {
    return this.host.client;
  }

  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    if (this.isOver) this.#abort.abort();
    return this.#abort.signal;
  }

  /** The call's connection, if its response keeps other clients' reads waiting. */
  get blockingConnection(): CallConnection | undefined {
    return undefined;
  }

  metadata(name: string): string | undefined {
    return headerValue(this.stream.headers[name]);
  }

  /** Runs the method. Never throws: errors become the call's status. */
  run(method: Method): void {
    this.method = method;
    this.#recorder = this.host.setup.counts.start(method);
    try {
      const ms = timeoutMsOf(this.metadata('grpc-timeout'));
      if (ms !== undefined) this.#deadline = setTimeout(() => this.#onDeadline(), ms);
      this.host.setup.admit(this);
      this.begin(method);
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Fails the call if its request is still incomplete after `requestMs`.
   * @param now the current `performance.now()`.
   */
  sweep(now: number, requestMs: number): void {
    if (!this.#isAwaitingRequest) return;
    this.#awaitedSince ??= now;
    if (now - this.#awaitedSince < requestMs) return;
    this.fail(
      new GrpcError(grpcCodes.deadlineExceeded, 'timed out waiting for the rest of the request'),
    );
  }

  fail(thrown: unknown): void {
    if (this.isOver) return;
    const { code, message } =
      thrown instanceof GrpcError ? thrown : this.host.setup.failure(thrown, this);
    const status = { 'grpc-status': code, 'grpc-message': encodeMessage(message) };
    this.flush();
    this.over(code);
    const { hasAnswered } = this.stream;
    this.stream.end(encodeHeaders(hasAnswered ? status : { ...responseHeaders, ...status }));
  }

  data(bytes: Buffer): void {
    if (!this.isOver) this.#receiveChunk(bytes);
    this.stream.consumed(bytes.length);
  }

  ended(): void {
    this.#isAwaitingRequest = false;
    if (this.isOver || this.#singleRequest === undefined) return;
    const { method, reader, request, run } = this.#singleRequest;
    this.#singleRequest = undefined;
    if (request === undefined || reader.held > 0) return this.fail(missingRequestError(method));
    this.whenVerified(() => {
      this.hold(0);
      run(decodeRequest(method.input, request, this.host.setup.limits));
    });
  }

  closed(): void {
    this.host.calls.remove(this);
    this.over(grpcCodes.canceled);
    this.hold(0);
    this.release();
  }

  /** Runs the method. Thrown errors become the call's status. */
  protected abstract begin(method: Method): void;

  /** Sends any buffered responses, which must precede the call's final status. */
  protected abstract flush(): void;

  protected abstract release(): void;

  /**
   * Calls `start` once the token is verified and the connection's earlier calls have started, which
   * is usually immediately. Thrown errors become the call's status.
   */
  protected whenVerified(start: () => void): void {
    const proceed = (verification: Verification | undefined): undefined => {
      this.#verification = verification;
      try {
        if (!this.isOver) start();
      } catch (error) {
        this.fail(error);
      }
    };
    this.host.order.add(() => {
      const verification = this.isOver ? undefined : this.host.setup.verify?.(this);
      return verification instanceof Promise ? verification.then(proceed) : proceed(verification);
    });
  }

  protected over(code: number): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#recorder?.ended(code);
    clearTimeout(this.#deadline);
    this.#abort?.abort();
  }

  /**
   * Counts the bytes of an incomplete request against the quota.
   * @throws RequestError `too_many_requests`
   */
  protected hold(unfinished: number): void {
    const more = unfinished - this.#incompleteBytes;
    if (more > 0) this.host.receiveQuota.hold(more);
    else if (more < 0) this.host.receiveQuota.release(-more);
    this.#incompleteBytes = unfinished;
  }

  /** Receives the call's single request. Calls `run` when the client has half-closed the stream. */
  protected takeOne(method: Method, run: (request: never) => void): void {
    const reader = new MessageReader(this.host.setup.requestBytesMax);
    this.#singleRequest = { method, reader, request: undefined, run };
    this.#isAwaitingRequest = true;
  }

  #receiveChunk(bytes: Buffer): void {
    const only = this.#singleRequest;
    if (only === undefined) return;
    try {
      for (const message of only.reader.push(bytes)) {
        if (only.request !== undefined) throw extraRequestError(only.method);
        this.host.setup.counts.receivedBytes += message.length;
        // Copy the message if the stream is still open. It is a view that would keep the whole
        // chunk in memory until the stream ends.
        only.request = this.stream.hasEnded ? message : Buffer.from(message);
      }
      this.hold(only.reader.held + (only.request?.length ?? 0));
    } catch (error) {
      this.fail(error);
    }
  }

  #onDeadline(): void {
    this.fail(new GrpcError(grpcCodes.deadlineExceeded, 'context deadline exceeded'));
  }
}

function extraRequestError({ name }: Method): GrpcError {
  return new GrpcError(
    grpcCodes.internal,
    `grpc: ${name} expects one request message, but received several`,
  );
}

function missingRequestError({ name }: Method): GrpcError {
  return new GrpcError(
    grpcCodes.internal,
    `grpc: ${name} expects one request message, but received none`,
  );
}
