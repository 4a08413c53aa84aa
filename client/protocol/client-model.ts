import type { WireBytes } from './bytes.ts';
import type { Header, MemberId } from './model.ts';

/** Who is at the other end of a connection. Only `user` and `address` are verified. */
export interface ClientIdentity {
  /** The name of the member or gateway that has the connection. */
  readonly member: string;
  /** Unique on that member until it restarts. */
  readonly connectionId: number;
  /** The client's IP address and port. */
  readonly address: string;
  readonly user?: string | undefined;
  /** The name that Lockstep's library sends, or else the start of the `User-Agent` header. */
  readonly program?: string | undefined;
  readonly host?: string | undefined;
  readonly pid?: number | undefined;
  readonly isBrowser?: boolean | undefined;
}

export interface ClientWatch {
  /** The first range of the watch. Long keys are cut short. */
  readonly key: WireBytes;
  readonly rangeEnd?: WireBytes | undefined;
  /** How many revisions the member has yet to search for this watch; 0 if it is up to date. */
  readonly behind: number;
}

export interface ClientInfo extends ClientIdentity {
  readonly api: 'websocket' | 'http' | 'grpc';
  readonly ageMs: number;
  /** Averages over the last 30 to 60 seconds. */
  readonly requestsPerSecond: number;
  readonly receivedBytesPerSecond: number;
  readonly sentBytesPerSecond: number;
  /** The latest request for keys, or else the latest request. */
  readonly lastRequest?:
    | { readonly method: string; readonly key?: WireBytes | undefined }
    | undefined;
  readonly watchCount: number;
  /** Some of the watches, starting with those that are furthest behind. */
  readonly watches: readonly ClientWatch[];
}

/** A member whose connections are missing from a result, entirely or in part. */
export interface MissingMember {
  readonly memberId: MemberId;
  readonly name: string;
  readonly reason: 'no_response' | 'too_old' | 'too_many';
}

export interface ClusterWideResult {
  readonly header: Header;
  readonly missing: readonly MissingMember[];
  /** True if a gateway answered, which knows only its own connections. */
  readonly isGateway?: boolean | undefined;
}

export interface ClientsParams {
  readonly limit?: number | undefined;
}

export interface ClientsResult extends ClusterWideResult {
  /** The busiest connections first. */
  readonly clients: readonly ClientInfo[];
  /** The number of connections, including those beyond the limit. */
  readonly count: number;
}

export interface ReaderState {
  /** The revision whose settings the reader uses; 0 if they come from a cache file or fallback. */
  readonly revision: number;
  /** The latest revision that the reader has received, even if it rejected that. */
  readonly seenRevision: number;
  readonly staleReason?: string | undefined;
  /** Present while the reader's schema rejects the folder. */
  readonly rejectedKeys?: readonly string[] | undefined;
}

export interface WatchReportParams extends ReaderState {
  /** Chosen by the client, unique on the connection. */
  readonly readerId: number;
  /** The folder, followed by its defaults folder if it has one. */
  readonly folders: readonly string[];
}

export interface ReaderInfo extends ClientIdentity, WatchReportParams {}

export interface ReadersParams {
  readonly folder: string;
}

export interface ReadersResult extends ClusterWideResult {
  readonly readers: readonly ReaderInfo[];
  /** The number of gateways that watch the folder. Members can't see the readers behind them. */
  readonly gateways: number;
}
