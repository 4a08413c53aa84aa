import type { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { type ClusterId, emptyBytes, RequestError } from '@lockstep/client/internal/protocol';
import type { ClientPorts, EtcdTls } from '../etcd/client/dialing.ts';
import { EtcdClient } from '../etcd/client/etcd-client.ts';
import type { EtcdStream } from '../etcd/client/etcd-stream.ts';
import { decodeAnswer, encodeRequest } from '../etcd/client/message-codec.ts';
import { KV, Maintenance, type StatusResponse, Watch } from '../etcd/gen/rpc_pb.ts';
import { GrpcError, grpcCodes } from '../etcd/messages/grpc-status.ts';
import type { UpstreamUser } from '../service/caller.ts';
import { keysDenied } from '../service/permission-errors.ts';
import type { KeyRange, SnapshotStream, Stamp } from '../store.ts';
import { tokenOf } from './auth-tokens.ts';
import { isDenied, tableErrorOf } from './errors.ts';
import { rangeMessage, stampOf } from './kv-codec.ts';
import { withReauth } from './reauthenticate.ts';
import { UpstreamSnapshot } from './snapshot.ts';
import { StalledTokenGuard } from './stalled-token-guard.ts';
import type { Upstream } from './upstream-types.ts';

export interface UpstreamClusterOptions extends ClientPorts {
  readonly endpoints: readonly string[];
  readonly tls?: EtcdTls | undefined;
  /** Called when a member of the cluster was connected. */
  readonly connected?: (() => void) | undefined;
  /** Called if an endpoint belongs to another cluster. It is not used. */
  readonly foreign: (endpoint: string, clusterId: ClusterId) => void;
  /**
   * Called if another cluster has taken the place of the first one.
   * @param clusterId of the first cluster.
   */
  readonly replaced?: (clusterId: ClusterId) => void;
  /** Called if the cluster refuses the token of a user. */
  readonly refused?: (user: UpstreamUser) => void;
}

/** Longer than etcd's own limit for a request, which is 7 s with the default election timeout. */
const callTimeoutMs = 10_000;
const statusTimeoutMs = 2_000;
/**
 * If an otherwise responsive member takes this long, we assume that it is stalling on a token it
 * doesn't know yet.
 */
const stalledMs = 500;
/**
 * The key and revision for permission probes. etcd checks permissions before it rejects a future
 * revision, so such a read costs nothing.
 */
const probeKey: KeyRange = { key: '\0' as KeyRange['key'], rangeEnd: emptyBytes };
const futureRevision = BigInt(Number.MAX_SAFE_INTEGER);

/** The gateway's gRPC connections to the upstream cluster, and its last known status. */
export class UpstreamCluster implements Upstream {
  readonly endpoints: readonly string[];
  readonly #onConnected: UpstreamClusterOptions['connected'];
  readonly #onForeign: UpstreamClusterOptions['foreign'];
  readonly #onReplaced: UpstreamClusterOptions['replaced'];
  readonly #onRefused: UpstreamClusterOptions['refused'];
  readonly #callClient: EtcdClient;
  /** Watches use a separate connection, because unread events would delay responses. */
  readonly #watchClient: EtcdClient;
  /** Token probes use a separate connection, because stalled requests make the member look dead. */
  readonly #tokenClient: EtcdClient;
  readonly #tokenGuard = new StalledTokenGuard((token) => this.#isStalled(token));
  readonly #tls: EtcdTls | undefined;
  #clusterId: ClusterId | undefined;
  /** Maps each endpoint that belongs to a different cluster to that cluster's ID. */
  readonly #foreignIds = new Map<string, ClusterId>();
  /** The endpoints that have ever answered for the first cluster. */
  readonly #ownEndpoints = new Set<string>();
  #stamp: Stamp = { revision: 0, term: 0 };
  #status: StatusResponse | undefined;
  #isAuthEnabled = false;
  /** The etcd version in the latest status response. */
  #version = '';
  #isProgressExact = false;
  #latestUser: UpstreamUser | undefined;
  #refreshing: Promise<number> | undefined;

  /** @throws Error if an endpoint is invalid. */
  constructor(options: UpstreamClusterOptions) {
    const { endpoints, tls, clock, dial, connected, foreign, replaced, refused } = options;
    this.#onConnected = connected;
    this.#onForeign = foreign;
    this.#onReplaced = replaced;
    this.#onRefused = refused;
    const plain = { endpoints, tls, clock, dial, callTimeoutMs };
    const checkToken = (token: string | undefined) => this.#tokenGuard.check(token);
    const shared = { ...plain, checkToken };
    this.#callClient = new EtcdClient({
      ...shared,
      checkMember: (status, endpoint) => this.#checkMember(status, endpoint),
    });
    this.#watchClient = new EtcdClient({
      ...shared,
      checkMember: (status, endpoint) => {
        this.#checkMember(status, endpoint);
        this.#isProgressExact = hasExactProgress(status.version);
      },
    });
    this.#tokenClient = new EtcdClient({ ...plain, callTimeoutMs: stalledMs });
    this.endpoints = this.#callClient.endpoints;
    this.#tls = tls;
  }

  get clusterId(): ClusterId | undefined {
    return this.#clusterId;
  }

  get stamp(): Stamp {
    return this.#stamp;
  }

  get status(): StatusResponse | undefined {
    return this.#status;
  }

  /** The connected endpoint. */
  get endpoint(): string {
    return this.#callClient.endpoint;
  }

  /** Why endpoints did not serve the latest requests. */
  get reasons(): ReadonlyMap<string, string> {
    return this.#callClient.reasons;
  }

  get isProgressExact(): boolean {
    return this.#isProgressExact;
  }

  /** The user of the latest successful request, for requests that any user may make. */
  get latestUser(): UpstreamUser | undefined {
    return this.#latestUser;
  }

  get isAuthEnabled(): boolean {
    return this.#isAuthEnabled;
  }

  async call<Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
    user: UpstreamUser | undefined,
  ): Promise<MessageShape<Method['output']>> {
    const message = encodeRequest(method, request);
    const answer = decodeAnswer(method, await this.callEncoded(method, message, user));
    this.#noteHeader(answer);
    return answer;
  }

  callEncoded(
    method: DescMethod,
    message: Uint8Array,
    user: UpstreamUser | undefined,
  ): Promise<Buffer> {
    return this.#callOver(this.#callClient, method, message, user);
  }

  #callOver(
    client: EtcdClient,
    method: DescMethod,
    message: Uint8Array,
    user: UpstreamUser | undefined,
  ): Promise<Buffer> {
    return withReauth(user, (current) => this.#callOnce(client, method, message, current));
  }

  async #callOnce(
    client: EtcdClient,
    method: DescMethod,
    message: Uint8Array,
    user: UpstreamUser | undefined,
  ): Promise<Buffer> {
    // Send no token with a login. It needs none, and etcd 3.4 would reject an invalid one.
    const token =
      method.name === 'Authenticate' ? undefined : tokenOf(user, this.#tls, this.#version);
    try {
      const answer = await client.callEncoded(method, message, { token });
      if (user !== undefined) this.#latestUser = user;
      return answer;
    } catch (error) {
      throw this.#handleError(error, user);
    }
  }

  async openWatch(user: UpstreamUser | undefined): Promise<EtcdStream<typeof Watch.method.watch>> {
    const token = tokenOf(user, this.#tls, this.#version);
    const metadata = { hasleader: 'true', ...(token === undefined ? {} : { token }) };
    try {
      return await this.#watchClient.open(Watch.method.watch, metadata);
    } catch (error) {
      throw this.#handleError(error, user);
    }
  }

  checkCapacity(): void {
    try {
      this.#watchClient.checkCapacity();
    } catch (error) {
      throw tableErrorOf(error);
    }
  }

  async openSnapshot(user: UpstreamUser | undefined): Promise<SnapshotStream> {
    const token = tokenOf(user, this.#tls, this.#version);
    try {
      const call = await this.#watchClient.open(
        Maintenance.method.snapshot,
        token === undefined ? {} : { token },
      );
      return await UpstreamSnapshot.begin(call, this.stamp);
    } catch (error) {
      throw this.#handleError(error, user);
    }
  }

  /**
   * Whether the cluster stalls requests that carry this token. Tries two endpoints, since one may
   * be dead, and returns false if a status request without the token fails too.
   */
  async #isStalled(token: string): Promise<boolean> {
    const request = { ...rangeMessage(probeKey), revision: futureRevision, serializable: true };
    const message = encodeRequest(KV.method.range, request);
    for (const _ of ['one', 'other']) {
      try {
        await this.#tokenClient.callEncoded(KV.method.range, message, { token });
        return false;
      } catch (error) {
        const isTimeout = error instanceof GrpcError && error.code === grpcCodes.deadlineExceeded;
        if (!isTimeout) return false;
      }
    }
    return this.#tokenClient.status().then(
      () => true,
      () => false,
    );
  }

  #handleError(error: unknown, user: UpstreamUser | undefined): RequestError {
    const refusal = this.#tableErrorOf(error, user);
    const needsLogin = refusal.code === 'invalid_auth_token' || refusal.code === 'user_name_empty';
    if (needsLogin) this.#isAuthEnabled = true;
    if (refusal.code === 'invalid_auth_token' && user !== undefined) this.#onRefused?.(user);
    if (refusal.code === 'auth_not_enabled') this.#isAuthEnabled = false;
    return needsLogin && user === undefined ? new RequestError('user_name_empty') : refusal;
  }

  /**
   * Converts an error. An etcd JWT becomes outdated when any user or role changes, which is
   * reported as `invalid_auth_token` so that the client logs in again.
   */
  #tableErrorOf(error: unknown, user: UpstreamUser | undefined): RequestError {
    const found = tableErrorOf(error);
    const isOutdated = found.code === 'auth_revision_old' && user !== undefined;
    return isOutdated ? new RequestError('invalid_auth_token') : found;
  }

  /**
   * Resolves if the user may watch the ranges. Asks the member that serves the watches, because
   * simple tokens of etcd expire at each member on its own.
   * @throws RequestError (rejects) `permission_denied`, `invalid_auth_token`, `user_name_empty`.
   */
  async authorize(user: UpstreamUser | undefined, ranges: readonly KeyRange[]): Promise<void> {
    await Promise.all(
      ranges.map(async (range) => {
        const request = { ...rangeMessage(range), revision: futureRevision, serializable: true };
        try {
          const message = encodeRequest(KV.method.range, request);
          await this.#callOver(this.#watchClient, KV.method.range, message, user);
        } catch (error) {
          if (isDenied(error)) throw keysDenied('read', range);
          if (!(error instanceof RequestError && error.code === 'future_revision')) throw error;
          this.#latestUser = user ?? this.#latestUser;
        }
      }),
    );
  }

  currentRevision(): Promise<number> {
    this.#refreshing ??= this.refresh()
      .then(({ header }) => Number(header?.revision ?? 0n))
      .finally(() => {
        this.#refreshing = undefined;
      });
    return this.#refreshing;
  }

  /** Reads the status of a member. @throws RequestError (rejects) if no endpoint answers. */
  async refresh(): Promise<StatusResponse> {
    for (let triesLeft = this.endpoints.length; ; triesLeft--) {
      try {
        const status = await this.#callClient.status(statusTimeoutMs);
        this.#noteHeader(status);
        this.#status = status;
        this.#version = status.version;
        return status;
      } catch (error) {
        if (triesLeft > 1) continue;
        this.#status = undefined;
        this.#detectReplacement();
        throw tableErrorOf(error);
      }
    }
  }

  async refreshAuth(): Promise<boolean> {
    try {
      await this.authorize(undefined, [probeKey]);
      this.#isAuthEnabled = false;
      return false;
    } catch (error) {
      if (!(error instanceof RequestError && error.code === 'user_name_empty')) throw error;
      return true;
    }
  }

  async confirmLeader(user: UpstreamUser | undefined): Promise<Stamp> {
    try {
      return stampOf((await this.call(KV.method.range, rangeMessage(probeKey), user)).header);
    } catch (error) {
      // A permission error still confirms the leader, since the cluster checks permissions
      // afterward.
      const isAnswer = error instanceof RequestError && !error.kind.retryable;
      if (!isAnswer) throw error;
      return stampOf((await this.refresh()).header);
    }
  }

  #checkMember({ header, raftAppliedIndex }: StatusResponse, endpoint: string): void {
    const clusterId = String(header?.clusterId ?? '0');
    this.#clusterId ??= clusterId;
    if (clusterId === this.#clusterId) {
      this.#foreignIds.delete(endpoint);
      this.#ownEndpoints.add(endpoint);
      this.#tokenGuard.connected(Number(raftAppliedIndex));
      this.#onConnected?.();
      return;
    }
    if (this.#foreignIds.get(endpoint) !== clusterId) this.#onForeign(endpoint, clusterId);
    this.#foreignIds.set(endpoint, clusterId);
    if (this.#foreignIds.size === this.endpoints.length) this.#detectReplacement();
    throw new GrpcError(grpcCodes.unavailable, `belongs to a different cluster (${clusterId})`);
  }

  /**
   * Called when no endpoint answers for the original cluster. One wrong address must not hijack the
   * clients during an outage, so a replacement must own a majority of the endpoints, or all that
   * served the original.
   */
  #detectReplacement(): void {
    const others = this.#foreignIds;
    if (this.#clusterId === undefined || new Set(others.values()).size !== 1) return;
    const hasAllOwn = [...this.#ownEndpoints].every((endpoint) => others.has(endpoint));
    if (hasAllOwn || 2 * others.size > this.endpoints.length) this.#onReplaced?.(this.#clusterId);
  }

  #noteHeader(answer: object): void {
    const { header } = answer as Pick<StatusResponse, 'header'>;
    if (header !== undefined) this.note(stampOf(header));
  }

  note({ revision, term }: Stamp): void {
    const known = this.#stamp;
    if (revision <= known.revision && term <= known.term) return;
    this.#stamp = {
      revision: Math.max(revision, known.revision),
      term: Math.max(term, known.term),
    };
  }

  close(): void {
    this.#callClient.close();
    this.#watchClient.close();
    this.#tokenClient.close();
  }
}

/**
 * Whether this etcd version sends a progress response only after all earlier events.
 * @param version such as `3.4.23` or `3.6.0-rc.1`; empty for newer ones that report it only to
 * root.
 */
export function hasExactProgress(version: string): boolean {
  if (version === '') return true;
  const [major = 0, minor = 0, patch = 0] = version.split(/[.-]/).map(Number);
  if (major !== 3 || minor > 5) return major > 3 || minor > 5;
  return (minor === 5 && patch >= 8) || (minor === 4 && patch >= 25);
}
