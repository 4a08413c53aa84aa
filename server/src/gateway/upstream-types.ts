import type { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { ClusterId } from '@lockstep/client/protocol';
import type { EtcdStream } from '../etcd/client/etcd-stream.ts';
import type { StatusResponse, Watch } from '../etcd/gen/rpc_pb.ts';
import type { UpstreamUser } from '../service/caller.ts';
import type {
  ReplyOf,
  RequestOf,
  RunOptions,
  SnapshotStream,
  Stamp,
  Stamped,
  StoreMethod,
} from '../store.ts';

/** Sends requests to the upstream cluster, for a user or without one. */
export interface UpstreamCalls {
  /**
   * True if the member of the latest {@link openWatch} answers progress requests after all earlier
   * events. Before versions 3.4.25 and 3.5.8, etcd may answer too early.
   */
  readonly isProgressExact?: boolean;
  /**
   * Runs a unary call.
   * @throws RequestError (rejects) for an error response or a lost connection.
   */
  call<Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
    user: UpstreamUser | undefined,
  ): Promise<MessageShape<Method['output']>>;
  /**
   * Opens a watch call at one member, which ends when the member has no leader.
   * @throws RequestError (rejects) if no member can be reached.
   */
  openWatch(user: UpstreamUser | undefined): Promise<EtcdStream<typeof Watch.method.watch>>;
  /** @throws RequestError `too_many_requests` if the member allows no further watch call. */
  checkCapacity?(): void;
}

/** The upstream cluster, and what is known about it. */
export interface Upstream extends UpstreamCalls {
  /** The cluster ID reported by the first member that responded. */
  readonly clusterId: ClusterId | undefined;
  /** The latest revision and term in any response. */
  readonly stamp: Stamp;
  /** The status of the connected member; undefined if none answers. */
  readonly status: StatusResponse | undefined;
  readonly isAuthEnabled: boolean;
  /** The user of the latest successful request, for requests that any user may make. */
  readonly latestUser?: UpstreamUser | undefined;
  /** Like {@link UpstreamCalls.call}, with an encoded request and response. */
  callEncoded(
    method: DescMethod,
    message: Uint8Array,
    user: UpstreamUser | undefined,
  ): Promise<Buffer>;
  /**
   * Records a response's revision and term. Must be called for each response to
   * {@link callEncoded}.
   */
  note(stamp: Stamp): void;
  /** Returns the current revision of the connected member. Concurrent callers share a request. */
  currentRevision(): Promise<number>;
  /** Finds out whether the cluster has authentication enabled, which etcd 3.4 does not report. */
  refreshAuth(): Promise<unknown>;
  /**
   * Resolves with the result of a linearizable read.
   * @throws RequestError (rejects) without a quorum.
   */
  confirmLeader(user: UpstreamUser | undefined): Promise<Stamp>;
  /** Begins a snapshot of the connected member. @throws RequestError (rejects) */
  openSnapshot(user: UpstreamUser | undefined): Promise<SnapshotStream>;
}

/** Sends calls for one user. */
export interface EtcdUser {
  call<Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
  ): Promise<MessageShape<Method['output']>>;
}

/** Functions that implement store methods as etcd calls, sent through `etcd`. */
export type EtcdHandlers<Etcd, Names extends StoreMethod> = {
  readonly [Name in Names]: (
    etcd: Etcd,
    request: RequestOf<Name>,
    options: RunOptions,
  ) => Promise<Stamped<ReplyOf<Name>>>;
};
