import type { Clock } from '../base/clock.ts';
import type { ConnectionOptions } from '../connection/connection-machine.ts';
import type { ClientAuth } from '../connection/login.ts';
import type { OptionValue } from '../options/callback-options.ts';
import type { ClientTls, Dial } from '../transport/transport.ts';

export interface ClientOptions {
  /**
   * One or more members, as `host:port` or as ws, wss, http or https URLs. Default 127.0.0.1:2379.
   *
   * In Node, you can also use `srv://example.com` to discover members through DNS SRV records, or
   * `srv://example.com/blue` for a cluster named `blue`. The client repeats the lookup whenever
   * none of the known members responds.
   *
   * The client talks to one member at a time. It fails over if the connection is lost, or if the
   * member is silent for 5 seconds, has no leader or is unhealthy. In Node, a client with a pending
   * call fails over from an unresponsive member after 1.25 seconds. This also works with a single
   * endpoint that is a proxy for several members.
   */
  readonly endpoints?: string | readonly string[] | undefined;
  /**
   * The CA certificate and client certificate, in PEM format. Enables TLS for all connections. If
   * you pass a function, it is called for every connection, so it can return renewed certificates.
   * Without `ca`, the client trusts Node's built-in CAs.
   *
   * Node only. Browsers manage certificates themselves, so use https endpoints there.
   */
  readonly tls?: OptionValue<ClientTls> | undefined;
  /**
   * Default call timeout in milliseconds, including retries and time spent waiting for a
   * connection. Default 5,000.
   */
  readonly callTimeoutMs?: number | undefined;
  /**
   * Timeout for each connection attempt in milliseconds. Default 2,000. If an `auth` or `tls`
   * callback takes longer, the next attempt uses its result, and later calls to it get more time.
   * Browsers delay new connections after repeated failures, so they then get 5 seconds more.
   */
  readonly connectTimeoutMs?: number | undefined;
  /** Also connect to members from the cluster's member list. Default true. */
  readonly learnEndpoints?: boolean | undefined;
  /**
   * Maximum number of calls that can be waiting for a connection. Further calls are rejected.
   * Default 10,000.
   */
  readonly waitingCallsMax?: number | undefined;
  /**
   * Gives each write a request number, so that it can be retried after a lost connection and still
   * be applied at most once. This costs one extra request before the first write. If false, an
   * interrupted write rejects with an AmbiguousError instead. Default true.
   */
  readonly exactlyOnce?: boolean | undefined;
  /**
   * Credentials, sent on every connection and again when the auth token expires. If you pass a
   * function, it is called each time, so it can return a new password or token.
   */
  readonly auth?: OptionValue<ClientAuth> | undefined;
  /**
   * Called when a member ignores `auth` because authentication is disabled, which means that every
   * client has full access. Node only.
   */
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
   * How long to wait for tasks that hold locks and for pending calls, in milliseconds. 0 aborts
   * them immediately. Default 5,000. If you set it explicitly, `close` also waits for locks from
   * `acquire`, `tryAcquire` and `campaign` to be released. If `close` is called more than once, or
   * together with `closeOnSignals`, the longest value applies.
   *
   * Locks can still be acquired while the client drains, and `close` waits for those tasks too.
   * Their `signal` is already aborted when they start. If a task fails for that reason, `run`
   * throws a ClosedError.
   *
   * If a task itself awaits `close`, its lock is released immediately. Runtimes other than Node and
   * Deno cannot detect this and wait for the full `drainMs`.
   */
  readonly drainMs?: number | undefined;
}
