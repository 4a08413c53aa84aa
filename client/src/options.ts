import type {
  Alarm,
  AlarmKind,
  DeleteRangeParams,
  DeleteRangeResult,
  Header,
  KeySelector,
  MemberId,
  PutParams,
  PutResult,
  RangeParams,
  RangeResult,
} from '@lockstep/client/protocol';
import type { CallOptions } from './calls/call.ts';
import type { Clock } from './clock.ts';
import type { ConnectionOptions } from './connection/connection.ts';
import type { ClientAuth } from './connection/login.ts';
import type { OptionValue } from './connection/option-value.ts';
import type { ClientTls, Dial } from './connection/transport.ts';
import type { KeyValue } from './key-value.ts';

export interface ClientOptions {
  /**
   * `host:port` or ws, wss, http or https URLs of one or more members. Default 127.0.0.1:2379. On Node also
   * `srv://example.com`, a domain whose SRV records contain the members.
   *
   * For a cluster with the name `blue`, write `srv://example.com/blue`. The client asks the DNS
   * again when no known member answers.
   *
   * The client uses one member at a time. It moves on if the connection is lost, the member is
   * silent for 5 seconds, or the member has no leader. While a call waits, a client in Node leaves
   * a frozen member after 1.25 seconds.
   */
  readonly endpoints?: string | readonly string[] | undefined;
  /**
   * Certificate authority and client certificate, as PEM; enables TLS for all connections. Node only: browsers manage
   * certificates themselves, so use https endpoints there. A function is called for each connection, so that it can return
   * renewed certificates.
   *
   * Without `ca`, the client trusts Node's built-in authorities.
   */
  readonly tls?: OptionValue<ClientTls> | undefined;
  /** Default timeout of a call in milliseconds, including retries and waiting for a connection. Default 5,000. */
  readonly callTimeoutMs?: number | undefined;
  /** Timeout of one connection attempt in milliseconds. Default 2,000. */
  readonly connectTimeoutMs?: number | undefined;
  /** Also connect to members from the cluster's member list. Default true. */
  readonly learnEndpoints?: boolean | undefined;
  /** Maximum number of calls that wait for a connection; further calls are rejected. Default 10,000. */
  readonly waitingCallsMax?: number | undefined;
  /**
   * Number the writes, so that a write can be retried after a lost connection and is still applied at most once.
   * Costs one extra request before the first write. If false, such a write rejects with an AmbiguousError instead.
   * Default true.
   */
  readonly exactlyOnce?: boolean | undefined;
  /**
   * Credentials, sent on each connection and again when the token expires. A function is called each time, so that it can
   * return a new password or token.
   */
  readonly auth?: OptionValue<ClientAuth> | undefined;
  /** On Node, called when a member ignores `auth` because authentication is not enabled: all clients have all permissions. */
  readonly onLoginIgnored?: (() => void) | undefined;
  /** Backoff between connection attempts, and the timeout for silent connections. */
  readonly connection?: ConnectionOptions | undefined;
  /** Opens a WebSocket. Default: `ws` in Node, else the built-in WebSocket. */
  readonly dial?: Dial | undefined;
  /** Source of time and randomness, for tests. */
  readonly clock?: Clock | undefined;
}

export interface CloseOptions {
  /**
   * Time for tasks under locks and for pending calls to finish, in milliseconds. 0 aborts them at once. Default 5,000. If
   * it is given, `close` also waits for the release of locks from `acquire`, `tryAcquire` and `campaign`.
   * Of several calls, and of `closeOnSignals`, the longest time applies.
   *
   * Locks can still be acquired meanwhile, and `close` waits for their tasks too. Their `signal` is
   * aborted from the start. If a task fails for that reason, `run` throws a ClosedError.
   *
   * If a task itself awaits `close`, its lock is freed at once. Runtimes other than Node and Deno
   * cannot detect that, and wait for `drainMs`.
   */
  readonly drainMs?: number | undefined;
}

export interface PutOptions
  extends CallOptions,
    Omit<PutParams, 'key' | 'value' | 'ignoreValue' | 'once'> {
  /** Write only if this is the key's current modRevision; 0 for a key that does not exist. */
  readonly ifRevision?: number | undefined;
}

/** Keeps the key's current value; the key must exist. */
export interface KeepValueOptions extends PutOptions {
  readonly ignoreValue: true;
}

export interface ReadOptions extends CallOptions {
  /** Read the keys as of this revision. Default: the current revision. */
  readonly revision?: number | undefined;
  /**
   * Read the member's local state, without a quorum. The result may be stale, but never older than what this client
   * has already read.
   */
  readonly serializable?: boolean | undefined;
}

export interface RangeOptions
  extends ReadOptions,
    Omit<RangeParams, keyof KeySelector | keyof ReadOptions | 'minRevision'> {}

export interface ScanOptions extends ReadOptions {
  readonly limit?: number | undefined;
  readonly keysOnly?: boolean | undefined;
  /** Read only the entries of the lock or election with this prefix. Members of version 1.0 refuse it. */
  readonly queueOnly?: boolean | undefined;
}

export interface DeleteOptions
  extends CallOptions,
    Omit<DeleteRangeParams, keyof KeySelector | 'once'> {
  /** Delete a single key only if this is its current modRevision. */
  readonly ifRevision?: number | undefined;
}

export interface PutReply extends Omit<PutResult, 'prevKv'> {
  readonly prevKv: KeyValue | undefined;
}

export interface RangeReply extends Omit<RangeResult, 'kvs'> {
  readonly kvs: readonly KeyValue[];
}

export interface DeleteReply extends Omit<DeleteRangeResult, 'prevKvs' | 'prevKvsOmitted'> {
  readonly prevKvs: readonly KeyValue[];
  /** True if `prevKvs` is empty because the deleted pairs exceed the maximum response size. */
  readonly prevKvsOmitted: boolean;
}

export interface CompactOptions extends CallOptions {
  /** Wait until the member has freed the memory of the compacted revisions. */
  readonly physical?: boolean | undefined;
  /**
   * Allow a future revision, at which the store then continues. Used when this cluster replaces a store whose
   * revisions clients have saved.
   */
  readonly advance?: boolean | undefined;
}

/** Selects the alarms to clear; omitted fields match all alarms. */
export interface DisarmOptions extends CallOptions {
  readonly memberId?: MemberId | undefined;
  readonly alarm?: AlarmKind | undefined;
}

export interface HeaderReply {
  readonly header: Header;
}

export interface AlarmsReply {
  readonly header: Header;
  readonly alarms: readonly Alarm[];
}
