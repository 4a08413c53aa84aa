import { getHeapStatistics } from 'node:v8';
import {
  create,
  type DescMethod,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import { SystemClock } from '../../io/system-clock.ts';
import type { Clock } from '../../io-interfaces.ts';
import { Health } from '../gen/health_pb.ts';
import {
  Auth,
  Maintenance,
  type StatusResponse,
  StatusResponseSchema,
  Watch,
} from '../gen/rpc_pb.ts';
import { encodeHeaders } from '../http2/header-encoder.ts';
import { GrpcError, grpcCodes } from '../messages/grpc-status.ts';
import { unhealthyReasonIn } from '../messages/member-health.ts';
import { NotSentError } from './call-status.ts';
import { ClientConnection } from './client-connection.ts';
import { type ClientPorts, dial, type EtcdTls, urlOf } from './dialing.ts';
import { endpointFaultOf, isRejectedByLearner } from './endpoint-faults.ts';
import { EtcdStream } from './etcd-stream.ts';
import { TimeoutBackoff } from './liveness-check.ts';
import { decodeAnswer, encodeRequest } from './message-codec.ts';
import { callUnary } from './unary-call.ts';

export type EtcdUser =
  { readonly name: string; readonly password: string } | { readonly token: string };

export interface EtcdClientOptions extends ClientPorts {
  /** At least one. If an endpoint fails, the client connects to the next endpoint. */
  readonly endpoints: readonly string[];
  readonly tls?: EtcdTls | undefined;
  readonly user?: EtcdUser | undefined;
  readonly callTimeoutMs: number;
  /**
   * Checks a member after connecting, before any other request. If it throws, or the member is a
   * learner, the client uses the next endpoint, and the requests that waited for the connection
   * fail with that error. Such a client also moves from an unhealthy member to a healthy one.
   */
  readonly checkMember?: ((status: StatusResponse, endpoint: string) => void) | undefined;
  /**
   * Checks a call's token after `checkMember`, just before the call is sent. If it returns a
   * promise, the call waits for it, and fails if it rejects.
   */
  readonly checkToken?: ((token: string | undefined) => Promise<void> | undefined) | undefined;
}

export interface CallOptions {
  /** A token for this call, instead of that of the client's user. */
  readonly token?: string | undefined;
  readonly timeoutMs?: number | undefined;
}

/** Limits responses to half the heap, so that they still fit once decoded. */
const answerBytesMax = Math.floor(getHeapStatistics().heap_size_limit / 2);
/**
 * Maximum connections to an endpoint: enough for thousands of watches at a typical proxy's limit of
 * 100 streams per connection.
 */
const connectionsMax = 32;
const searchTimeoutMs = 1_000;
/**
 * Minimum time between searches for a healthy member. Shorter than a gateway's status polling
 * interval.
 */
const searchPauseMs = 500;

interface EndpointConnection {
  readonly endpoint: string;
  readonly connection: ClientConnection;
  readonly headers: CallHeaders;
  /** The pending `checkMember` check, which calls must wait for. */
  checking?: Promise<void> | undefined;
  /** The latest search for a healthier member. */
  search?: { readonly atMs: number; readonly hasLeft: Promise<boolean> } | undefined;
}

/**
 * A client for etcd's v3 API, which Lockstep also implements. Uses one endpoint at a time. Retries
 * a call only if no member has run it, trying each endpoint once.
 */
export class EtcdClient {
  readonly endpoints: readonly string[];
  /** Why each endpoint was abandoned since the last response to {@link status}. */
  readonly reasons = new Map<string, string>();
  readonly #urls: readonly string[];
  readonly #options: EtcdClientOptions;
  readonly #clock: Clock;
  readonly #backoff: TimeoutBackoff;
  /**
   * The connections to the current endpoint. Unary calls use the first. There are others only if
   * the server limits the concurrent streams of a connection.
   */
  #connections: EndpointConnection[] = [];
  readonly #reads = { bytes: 0 };
  #endpointIndex = 0;
  #isClosed = false;
  #token: string | undefined;

  /** @throws Error if an endpoint is invalid. */
  constructor(options: EtcdClientOptions) {
    this.#options = options;
    this.#clock = options.clock ?? new SystemClock();
    this.#urls = options.endpoints.map((one) => urlOf(one, options.tls !== undefined));
    this.#backoff = new TimeoutBackoff(this.#urls.length);
    this.endpoints = this.#urls.map((url) => url.replace(/^http:\/\//, ''));
    if (options.user !== undefined && 'token' in options.user) this.#token = options.user.token;
  }

  get callTimeoutMs(): number {
    return this.#options.callTimeoutMs;
  }

  get endpoint(): string {
    return this.endpoints[this.#endpointIndex % this.#urls.length] ?? '';
  }

  /**
   * Runs a unary call.
   * @throws GrpcError with the server's status; `unavailable` if the server cannot be reached,
   * `deadlineExceeded` after a timeout, when the request may have run.
   */
  async call<Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
    options: CallOptions = {},
  ): Promise<MessageShape<Method['output']>> {
    return decodeAnswer(
      method,
      await this.callEncoded(method, encodeRequest(method, request), options),
    );
  }

  /**
   * Runs a unary call with an encoded request, and resolves with the encoded response.
   * @param message must not change during the call.
   * @throws GrpcError, see {@link call}.
   */
  callEncoded(method: DescMethod, message: Uint8Array, options: CallOptions = {}): Promise<Buffer> {
    const answer = this.#send(method, message, options);
    if (options.token !== undefined || this.#options.user === undefined) return answer;
    return answer.catch((error: unknown) => {
      if (!this.dropInvalidToken(error)) throw error;
      return this.#send(method, message, options);
    });
  }

  async #send(
    method: DescMethod,
    message: Uint8Array,
    { token = this.#token, timeoutMs = this.#options.callTimeoutMs }: CallOptions,
  ): Promise<Buffer> {
    const used = token ?? (this.#options.user && (await this.#login()));
    const begunAt = this.#clock.monotonicMs();
    for (let endpointsLeft = this.#urls.length; ;) {
      const connected = this.#getConnection();
      try {
        if (connected.checking !== undefined) await connected.checking;
        const tokenCheck = this.#options.checkToken?.(used);
        if (tokenCheck !== undefined) await tokenCheck;
        return await this.#run(connected, method, message, { token: used, timeoutMs });
      } catch (error) {
        const isIgnored = error instanceof NotSentError && connected.connection.isUsedUp;
        if (isIgnored && this.#clock.monotonicMs() - begunAt < timeoutMs) continue;
        // A corrupt member rejects calls without running them.
        const isCorrupt = error instanceof GrpcError && error.code === grpcCodes.dataLoss;
        const mayResend = isCorrupt
          ? await this.#failOverIfUnhealthy(connected)
          : this.#failOverOnError(connected, error);
        if (!mayResend || --endpointsLeft === 0) throw error;
      }
    }
  }

  #run(
    { connection, headers }: EndpointConnection,
    method: DescMethod,
    message: Uint8Array,
    { token, timeoutMs = this.#options.callTimeoutMs }: CallOptions,
  ): Promise<Buffer> {
    const block = headers.blockOf(method, token);
    return callUnary(connection, block, message, {
      timeoutMs,
      answerBytesMax,
      reads: method.name === 'Range' ? this.#reads : undefined,
    });
  }

  /**
   * Returns the status of the connected member. The version is empty if the member reports its
   * status only to root.
   * @throws GrpcError, see {@link call}.
   */
  async status(timeoutMs = this.callTimeoutMs): Promise<StatusResponse> {
    const connected = this.#getConnection();
    const status = await this.#checkedStatus(connected, timeoutMs);
    const reason = unhealthyReasonIn(status);
    if (reason === undefined) return status;
    const leaving = this.#failOverIfUnhealthy(connected);
    // If we can fail over, return the new member's status instead. Don't wait for that during an
    // election.
    if (reason === 'no_leader' || !(await leaving)) return status;
    return this.#checkedStatus(this.#getConnection(), timeoutMs);
  }

  async #checkedStatus(connected: EndpointConnection, timeoutMs: number): Promise<StatusResponse> {
    try {
      if (connected.checking !== undefined) await connected.checking;
      const status = await this.#statusOf(connected, timeoutMs);
      this.reasons.clear();
      return status;
    } catch (error) {
      this.#failOverOnError(connected, error);
      throw error;
    }
  }

  async #statusOf(connected: EndpointConnection, timeoutMs: number): Promise<StatusResponse> {
    const { status } = Maintenance.method;
    const { connection, headers } = connected;
    try {
      const answer = await this.#run(connected, status, encodeRequest(status, {}), { timeoutMs });
      return decodeAnswer(status, answer);
    } catch (error) {
      if (!needsUser(error)) throw error;
      const block = headers.encode(Watch.method.watch, { hasleader: 'true' });
      const options = { block, answerBytesMax, failed: () => {} };
      const watch = new EtcdStream(Watch.method.watch, connection, options);
      return statusFromWatch(watch, this.#clock, timeoutMs);
    }
  }

  /** Opens a streaming call. @throws GrpcError, see {@link call}. */
  async open<Method extends DescMethod>(
    method: Method,
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<EtcdStream<Method>> {
    const token = metadata.token ?? this.#token ?? (await this.#login());
    const all = token === undefined ? metadata : { ...metadata, token };
    for (let endpointsLeft = this.#urls.length; ;) {
      const connected = this.#getStreamConnection();
      const { connection, headers } = connected;
      try {
        if (connected.checking !== undefined) await connected.checking;
        await this.#options.checkToken?.(token);
        await connection.established;
        // Other calls may have taken the free streams in the meantime.
        if (connection.isOpen && !connection.hasCapacity) continue;
        const block = headers.encode(method, all);
        const failed = (error: GrpcError): void => void this.#failOverOnError(connected, error);
        return new EtcdStream(method, connection, { block, answerBytesMax, failed });
      } catch (error) {
        if (!this.#failOverOnError(connected, error) || --endpointsLeft === 0) throw error;
      }
    }
  }

  /**
   * Returns true if the error means that the token is invalid, because it expired or permissions
   * changed. The token is then dropped, and the next call logs in again.
   */
  dropInvalidToken(error: unknown): boolean {
    const { user } = this.#options;
    if (user === undefined || 'token' in user || !(error instanceof GrpcError)) return false;
    const isInvalid = /invalid auth token|revision of auth store is old/.test(error.message);
    if (isInvalid) this.#token = undefined;
    return isInvalid;
  }

  /** Returns a new token; undefined if the client has no name and password. */
  async #login(): Promise<string | undefined> {
    const { user } = this.#options;
    if (user === undefined || 'token' in user) return undefined;
    const { authenticate } = Auth.method;
    const answer = await this.#send(authenticate, encodeRequest(authenticate, user), { token: '' });
    this.#token = decodeAnswer(authenticate, answer).token;
    return this.#token;
  }

  /**
   * Fails over to the next endpoint if this one caused the error. Returns whether the call is known
   * not to have run, and can be resent.
   */
  #failOverOnError(connected: EndpointConnection, error: unknown): boolean {
    const fault = endpointFaultOf(error);
    if (fault === undefined) return false;
    this.reasons.set(connected.endpoint, (error as GrpcError).message);
    // After a timeout, keep the connection if there is only one endpoint. Reconnecting wouldn't
    // help, and the liveness check detects dead connections.
    if (fault === 'silent' && this.#urls.length === 1) return false;
    this.#disconnect(connected, fault !== 'silent');
    return fault === 'refused';
  }

  /**
   * Fails over to a healthy member, and resolves with whether it did. If there is none, the client
   * stays, which keeps serializable reads working.
   */
  async #failOverIfUnhealthy(connected: EndpointConnection): Promise<boolean> {
    if (this.#options.checkMember === undefined) return false;
    if (!this.#connections.includes(connected)) return true;
    const atMs = this.#clock.monotonicMs();
    if (connected.search === undefined || atMs - connected.search.atMs >= searchPauseMs)
      connected.search = { atMs, hasLeft: this.#moveToHealthy(connected).catch(() => false) };
    return connected.search.hasLeft;
  }

  /**
   * Probes all endpoints and switches to the first healthy one. That includes the current endpoint,
   * which may be a proxy for several members.
   */
  async #moveToHealthy(connected: EndpointConnection): Promise<boolean> {
    const { header } = await this.#statusOf(connected, searchTimeoutMs);
    const at = await Promise.any(
      this.#urls.map((url, at) => this.#requireHealthy(url, header?.clusterId).then(() => at)),
    );
    // Recheck the current member, since an election may have ended during the search.
    const reason = unhealthyReasonIn(await this.#statusOf(connected, searchTimeoutMs));
    if (!this.#connections.includes(connected)) return true;
    if (reason === undefined) return false;
    // Let in-flight calls finish only if the member still responds to them. Otherwise they would
    // hang until it times out.
    const answersCalls =
      reason === 'corrupt' || reason === 'disk_full' || reason === 'files_missing';
    this.#disconnect(connected, answersCalls);
    this.#endpointIndex = at;
    return true;
  }

  async #requireHealthy(url: string, clusterId: string | undefined): Promise<void> {
    const probe = new EtcdClient({ ...this.#options, endpoints: [url], checkMember: undefined });
    try {
      const status = await probe.status(searchTimeoutMs);
      const isUsable = status.header?.clusterId === clusterId && !status.isLearner;
      if (!isUsable || unhealthyReasonIn(status) !== undefined)
        throw new Error(`${url} cannot serve`);
    } finally {
      probe.close();
    }
  }

  #getConnection(): EndpointConnection {
    const [first] = this.#connections;
    if (first?.connection.isOpen) return first;
    for (const { connection } of this.#connections) if (!connection.isOpen) connection.end();
    this.#connections = this.#connections.filter(({ connection }) => connection.isOpen);
    return this.#connections[0] ?? this.#connect();
  }

  /**
   * Returns a connection with capacity for another streaming call. If the server limits the streams
   * per connection, a client may open another connection (RFC 9113, 5.1.2).
   * @throws GrpcError, see {@link checkCapacity}.
   */
  #getStreamConnection(): EndpointConnection {
    this.#getConnection();
    this.checkCapacity();
    return this.#connections.find(({ connection }) => connection.hasCapacity) ?? this.#connect();
  }

  /** @throws GrpcError `resourceExhausted` if the server allows no further streaming call. */
  checkCapacity(): void {
    const open = this.#connections.map(({ connection }) => connection);
    if (open.length < connectionsMax && open[0]?.streamingMax !== 0) return;
    if (open.some(({ hasCapacity }) => hasCapacity)) return;
    const streams = open.reduce((sum, { streamingMax }) => sum + streamingMax, 0);
    const sentence = `cannot open another watch: ${this.endpoint} has reached its concurrent stream limit (connections: ${open.length}, watches: ${streams}); raise the limit (--max-concurrent-streams in etcd)`;
    throw new GrpcError(grpcCodes.resourceExhausted, sentence);
  }

  #connect(): EndpointConnection {
    if (this.#isClosed) throw new NotSentError(grpcCodes.unavailable, 'the client is closed');
    const url = this.#urls[this.#endpointIndex % this.#urls.length] ?? '';
    const { tls = {}, dial: open = dial } = this.#options;
    const headers = new CallHeaders(url);
    const connection = new ClientConnection(open(url, tls), {
      clock: this.#clock,
      livenessProbe: headers.encode(Health.method.check, {}),
      backoff: this.#backoff,
    });
    const connected: EndpointConnection = { endpoint: this.endpoint, connection, headers };
    this.#connections.push(connected);
    const { checkMember } = this.#options;
    if (checkMember !== undefined) this.#check(connected, checkMember);
    return connected;
  }

  #check(
    connected: EndpointConnection,
    checkMember: NonNullable<EtcdClientOptions['checkMember']>,
  ): void {
    const checked = this.#statusOf(connected, this.callTimeoutMs)
      .then((status) => {
        if (status.isLearner) {
          throw new GrpcError(grpcCodes.unavailable, 'is a learner and does not serve requests');
        }
        checkMember(status, connected.endpoint);
      })
      .catch((error: unknown) => {
        this.#disconnect(connected);
        // Only the status request was sent, so the waiting calls are safe to retry.
        if (!(error instanceof GrpcError)) throw error;
        throw new NotSentError(error.code, error.message);
      })
      .finally(() => {
        connected.checking = undefined;
      });
    // Avoid an unhandled rejection. The calls that await the check handle its error.
    checked.catch(() => {});
    connected.checking = checked;
  }

  /**
   * Closes the connection and switches to the next endpoint, unless another call has already done
   * so.
   */
  #disconnect(connected: EndpointConnection, isGraceful = false): void {
    if (isGraceful) connected.connection.end();
    else connected.connection.close();
    if (!this.#connections.includes(connected)) return;
    for (const other of this.#connections) other.connection.end();
    this.#connections = [];
    this.#endpointIndex++;
  }

  close(): void {
    this.#isClosed = true;
    for (const { connection } of this.#connections) connection.close();
    this.#connections = [];
  }
}

/**
 * A special token value for anonymous calls. It sends no token and makes etcd ignore the name in
 * our client certificate, as etcd does for its own HTTP gateway. etcd logs a warning for each such
 * request.
 */
export const ignoreCertificateToken = 'without certificate';

/** How many tokens have their header blocks cached. */
const cachedTokensMax = 1_000;

/** Encodes the headers of calls to one endpoint, once for each token and method. */
class CallHeaders {
  readonly #target: Readonly<Record<string, string>>;
  readonly #blocks = new Map<string, Map<DescMethod, Buffer>>();

  /** @param url scheme, host and port. */
  constructor(url: string) {
    const [scheme = '', authority = ''] = url.split('://');
    this.#target = { ':method': 'POST', ':scheme': scheme, ':authority': authority };
  }

  /** @throws GrpcError `unauthenticated` if the token has invalid characters. */
  blockOf(method: DescMethod, token = ''): Buffer {
    let blocks = this.#blocks.get(token);
    if (blocks === undefined) {
      if (this.#blocks.size >= cachedTokensMax) this.#blocks.clear();
      blocks = new Map();
      this.#blocks.set(token, blocks);
    }
    return blocks.getOrInsertComputed(method, () =>
      this.encode(method, token === '' ? {} : { token }),
    );
  }

  /** Returns the header block of one call. @throws GrpcError, see {@link blockOf}. */
  encode(method: DescMethod, metadata: Readonly<Record<string, string>>): Buffer {
    if (!/^[\x20-\x7e]*$/.test(metadata.token ?? '')) {
      throw new GrpcError(grpcCodes.unauthenticated, 'etcdserver: invalid auth token');
    }
    const { token, ...others } = metadata;
    return encodeHeaders({
      ...this.#target,
      ':path': `/${method.parent.typeName}/${method.name}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...(token === ignoreCertificateToken ? { ...others, 'grpcgateway-accept': '*/*' } : metadata),
    });
  }
}

/** A placeholder for a leader whose id is unknown. */
const unknownLeaderId = '1';

/**
 * Returns true if the server answered but requires a user. The name in a client certificate may not
 * be a user.
 */
function needsUser(error: unknown): boolean {
  return (
    error instanceof GrpcError &&
    /user name (?:is empty|not found)|permission denied/.test(error.message)
  );
}

/**
 * Derives a member's status from a watch response, for members that report it only to root (etcd
 * 3.5.30 with authentication). Even a rejected watch has a header with the member's IDs and
 * revision.
 * @param stream a watch call with the `hasleader` metadata, which only a member with a leader
 * answers.
 */
async function statusFromWatch(
  stream: EtcdStream<typeof Watch.method.watch>,
  clock: Clock,
  timeoutMs: number,
): Promise<StatusResponse> {
  const stopTimer = clock.every(timeoutMs, () => stream.cancel());
  try {
    const value = { key: new Uint8Array(1) };
    stream.send({ requestUnion: { case: 'createRequest', value } });
    for await (const { header } of stream.answers()) {
      if (header === undefined) break;
      return create(StatusResponseSchema, { header, leader: unknownLeaderId });
    }
    throw new GrpcError(grpcCodes.unavailable, 'the member did not report its status');
  } catch (error) {
    if (!isRejectedByLearner(error)) throw error;
    return create(StatusResponseSchema, { leader: unknownLeaderId, isLearner: true });
  } finally {
    stopTimer();
    stream.cancel();
  }
}
