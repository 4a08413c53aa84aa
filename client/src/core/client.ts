import {
  checkedClientOptions,
  checkedCloseOptions,
  checkedReadyOptions,
  withEnvOptions,
} from '#platform';
import { type Clock, onAbort } from '../base/clock.ts';
import { isObject } from '../base/is-object.ts';
import { startTimeout } from '../base/timeout.ts';
import type { CallOptions } from '../calls/call.ts';
import type { ConnectionStatus } from '../connection/connection-status.ts';
import { ClosedError, invalid, misuse } from '../errors/errors.ts';
import * as changes from '../kv/conditional-writes.ts';
import { type Bytes, type KeyValue, type Selector, wireSelector } from '../kv/key-value.ts';
import { checkKeyOptions, refuseTwoSelectors } from '../kv/option-names.ts';
import type {
  CompactOptions,
  DeleteOptions,
  DeleteReply,
  HeaderReply,
  KeepValueOptions,
  PutOptions,
  PutReply,
  RangeOptions,
  RangeReply,
  ReadOptions,
  ScanOptions,
} from '../kv/options.ts';
import {
  deleteParams,
  deleteReply,
  pickNonDefault,
  putParams,
  putReply,
  rangeParams,
  rangeReply,
  refuseIfRevision,
} from '../kv/params.ts';
import { Scan } from '../kv/scan.ts';
import {
  type Operations,
  type TxnReply,
  type TxnRequest,
  txnOutcome,
  txnParams,
} from '../kv/txn.ts';
import { type RunTxn, TxnBuilder } from '../kv/txn-builder.ts';
import { unavailable } from '../transport/connection-failures.ts';
import {
  type skipped,
  Watch,
  type WatchEvent,
  type WatchOptions,
  type WatchRequest,
} from '../watch/watch.ts';
import { watchRequest } from '../watch/watch-request.ts';
import { bindWire, Wire } from './client-internals.ts';
import type { ClientOptions, CloseOptions } from './client-options.ts';
import { Leases } from './leases.ts';

/**
 * A client for a Lockstep cluster. It connects on the first call. Whenever the connection is lost,
 * it reconnects to the next endpoint, until you call {@link close}.
 *
 * Every call has a deadline and is retried after a lost connection. Writes carry a request number,
 * so the cluster applies each one at most once. If a retry would be unsafe, the call rejects with
 * an AmbiguousError.
 *
 * {@link Session}, {@link LiveCache}, {@link Space}, {@link Members}, {@link Maintenance} and
 * {@link Auth} are separate classes so that browser bundles include only what they use.
 * @example
 * import { Client } from 'lockstep';
 *
 * const client = Client.fromEnv();
 * await client.put('config/color', 'blue');
 * console.log((await client.get('config/color'))?.value);
 * await client.close();
 */
export class Client implements AsyncDisposable {
  readonly leases: Leases;
  readonly #wire: Wire;
  readonly #runTxn: RunTxn = (request, options) => this.#txn(request, options);

  /**
   * Creates a client from the same environment variables as the `lockstep` CLI:
   * `LOCKSTEP_ENDPOINTS`, `LOCKSTEP_CACERT`, `LOCKSTEP_CERT`, `LOCKSTEP_KEY`, `LOCKSTEP_USER`,
   * `LOCKSTEP_PASSWORD` and the others listed by `lockstep help environment`. If none are set, it
   * connects to 127.0.0.1:2379. TLS files are reread for every connection. Node only.
   * @param options take precedence over the environment variables.
   * @throws InvalidError if the variables are incomplete or refer to a file that cannot be read.
   */
  static fromEnv(options: ClientOptions = {}): Client {
    return new Client(withEnvOptions(options));
  }

  /** @throws InvalidError if an option or an endpoint is invalid. */
  constructor(options: ClientOptions = {}) {
    if (!isObject(options))
      throw invalid('expected an options object, as in new Client({ endpoints: "host:port" })');
    this.#wire = new Wire(checkedClientOptions(options));
    bindWire(this, this.#wire);
    this.leases = new Leases(this.#wire.requests);
  }

  get clock(): Clock {
    return this.#wire.clock;
  }

  /** The endpoint of the current connection or connection attempt. */
  get endpoint(): string | undefined {
    return this.#wire.endpoint;
  }

  /**
   * Aborts when {@link close} is called. Tasks that hold a lock or leadership then have up to
   * `drainMs` to finish. During that time the client still accepts calls, including lock requests,
   * and keeps renewing its sessions.
   */
  get closing(): AbortSignal {
    return this.#wire.life.closing.signal;
  }

  get isConnected(): boolean {
    return this.#wire.isUp;
  }

  get connection(): ConnectionStatus {
    return this.#wire.statuses.now;
  }

  /**
   * The highest revision this client has seen in any response or event, or 0 if it has seen none.
   */
  get seenRevision(): number {
    return this.#wire.store.seenRevision;
  }

  /** Yields the current connection status, then each change until the client is closed. */
  connections(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<ConnectionStatus, void, undefined> {
    return this.#wire.statuses.read(options?.signal);
  }

  /**
   * Resolves once the client is connected.
   * @throws UnavailableError on timeout, listing the error for each endpoint.
   */
  ready(options: CallOptions = {}): Promise<void> {
    return new Promise((resolve, reject) => {
      const { signal, timeoutMs = this.#wire.callTimeoutMs } = checkedReadyOptions(options);
      if (signal?.aborted) return reject(signal.reason);
      if (this.#wire.life.state.phase === 'closed') return reject(new ClosedError());
      const settle = (): void => {
        cancel();
        forget();
        stay();
      };
      const stay = onAbort(signal, () => {
        settle();
        reject(signal?.reason);
      });
      const { cancel } = startTimeout(this.#wire.clock, timeoutMs, () => {
        settle();
        reject(unavailable(`no member responded within ${timeoutMs} ms`, this.#wire.failures()));
      });
      let forget = (): void => {};
      forget = this.#wire.whenUp((closed) => {
        settle();
        if (closed === undefined) resolve();
        else reject(closed);
      });
    });
  }

  /**
   * Writes a key. With `ignoreValue` and no value, the key keeps its current value.
   * @throws ConflictError if `ifRevision` is set and does not match the key's modRevision.
   * @throws LeaseNotFoundError, KeyNotFoundError, NoSpaceError.
   * @throws AmbiguousError if the request was sent but its outcome is unknown.
   */
  put(key: Bytes, value: Bytes, options?: PutOptions): Promise<PutReply>;
  put(key: Bytes, value: undefined, options: KeepValueOptions): Promise<PutReply>;
  async put(key: Bytes, value: Bytes | undefined, options: PutOptions = {}): Promise<PutReply> {
    checkKeyOptions('put()', options);
    // The overloads ensure that only `ignoreValue` comes without a value.
    if (options.ifRevision !== undefined) return changes.putIf(this, key, value as Bytes, options);
    const params = putParams(key, value, options);
    const result = await this.#wire.requests.call('kv.put', params, options);
    return putReply(result);
  }

  /**
   * Creates a key.
   * @throws KeyExistsError if the key already exists; otherwise the same errors as {@link put}.
   */
  async create(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<changes.WrittenReply> {
    checkKeyOptions('create()', options);
    return changes.create(this, key, value, options);
  }

  /**
   * Writes a key only if its modRevision still equals `ifRevision` (compare-and-swap).
   * @throws ConflictError, with the current modRevision, if the key was modified; otherwise the
   * same errors as {@link put}.
   */
  async update(
    key: Bytes,
    value: Bytes,
    options: changes.UpdateOptions,
  ): Promise<changes.WrittenReply> {
    if (!isObject(options)) throw misuse('update(key, value, { ifRevision: kv.modRevision })');
    checkKeyOptions('update()', options);
    return changes.update(this, key, value, options);
  }

  /**
   * Performs an atomic read-modify-write. Reads the key, calls `change`, and writes the result
   * unless the key was modified in the meantime, in which case `change` is called again with the
   * new key-value pair.
   *
   * `change` returns the new value, `deleteKey`, or undefined to leave the key unchanged. If it
   * throws, the call rejects with that error. The key keeps its lease unless `lease` is set. The
   * timeout applies to each request.
   */
  modify(
    key: Bytes,
    change: (current: KeyValue | undefined) => Promise<changes.NextValue> | changes.NextValue,
    options: CallOptions & { readonly lease?: string | undefined } = {},
  ): Promise<{ readonly kv: KeyValue | undefined; readonly revision: number }> {
    return changes.modify(this, key, change, options);
  }

  /**
   * Returns a key-value pair, or undefined if the key does not exist. The read is linearizable
   * unless `serializable` is set.
   */
  async get(key: Bytes, options: ReadOptions = {}): Promise<KeyValue | undefined> {
    checkKeyOptions('get()', options);
    return (await this.#range(key, options)).kvs[0];
  }

  /**
   * Returns the key-value pairs in a range, sorted by key by default. The read is linearizable
   * unless `serializable` is set.
   * @throws TooLargeError if the response exceeds 4 MiB. Select fewer keys, or use {@link scan}.
   * @throws CompactedError if `revision` has been compacted.
   */
  async range(selector: Selector, options: RangeOptions = {}): Promise<RangeReply> {
    checkKeyOptions('range()', options, selector);
    return this.#range(selector, options);
  }

  async #range(selector: Selector, options: RangeOptions): Promise<RangeReply> {
    const { revision = 0, serializable = false } = options;
    // Only serializable reads can return older revisions than this client has already seen.
    const minRevision = serializable && revision === 0 ? this.seenRevision : 0;
    const range = rangeParams(selector, options);
    const params = minRevision === 0 ? range : { minRevision, ...range };
    const result = await this.#wire.requests.call('kv.range', params, options);
    return rangeReply(result);
  }

  /** Reads a range of any size in chunks; see {@link Scan}. `timeoutMs` applies to each chunk. */
  scan(selector: Selector, options: ScanOptions = {}): Scan {
    checkKeyOptions('scan()', options, selector);
    const { timeoutMs } = options;
    return new Scan(
      wireSelector(selector),
      options,
      () => this.seenRevision,
      (params, signal) => this.#wire.requests.call('kv.scan', params, { timeoutMs, signal }),
    );
  }

  /**
   * Deletes keys and reports how many were deleted. A range skips the queue entries of locks,
   * elections and jobs.
   * @throws ConflictError and AmbiguousError, like {@link put}.
   */
  async delete(selector: Selector, options: DeleteOptions = {}): Promise<DeleteReply> {
    checkKeyOptions('delete()', options, selector);
    if (options.ifRevision !== undefined) return changes.deleteIf(this, selector, options);
    const params = deleteParams(selector, options);
    const result = await this.#wire.requests.call('kv.deleteRange', params, options);
    return deleteReply(result);
  }

  /**
   * Runs the `success` operations if all conditions hold, and the `failure` operations otherwise,
   * atomically and at a single revision. When called without arguments, returns a builder:
   * `client.txn().if(...).do(...).else(...).commit()`.
   * @throws AmbiguousError, like {@link put}, unless the transaction is read-only.
   */
  txn(): TxnBuilder<readonly [], readonly []>;
  txn<
    const Success extends Operations = readonly [],
    const Failure extends Operations = readonly [],
  >(
    request: TxnRequest<Success, Failure>,
    options?: CallOptions,
  ): Promise<TxnReply<Success, Failure>>;
  txn(
    request?: TxnRequest<Operations, Operations>,
    options: CallOptions = {},
  ): Promise<TxnReply<Operations, Operations>> | TxnBuilder<readonly [], readonly []> {
    if (request !== undefined) return this.#txn(request, options);
    return new TxnBuilder(this.#runTxn, [], [], []);
  }

  async #txn<const Success extends Operations, const Failure extends Operations>(
    request: TxnRequest<Success, Failure>,
    options: CallOptions,
  ): Promise<TxnReply<Success, Failure>> {
    refuseIfRevision(options);
    checkKeyOptions('txn()', options);
    const { params, changes: writes } = txnParams(request);
    const result = await this.#wire.requests.call('kv.txn', params, options, writes);
    return { header: result.header, ...txnOutcome(request, result) };
  }

  /**
   * Watches a key or a range; see {@link Watch}. To watch several ranges, pass `{ ranges }`.
   * @throws InvalidError.
   */
  watch(keys: Selector, options?: WatchOptions): Watch;
  watch(request: WatchRequest, options?: WatchOptions): Watch;
  watch(keys: Selector | WatchRequest, options?: WatchOptions): Watch {
    return this.watchAs(watchRequest(keys, options) as WatchRequest, (event) => event);
  }

  /** @internal Like {@link watch}, but converts each event with `shape`. */
  watchAs<Event>(
    request: WatchRequest,
    shape: (event: WatchEvent) => Event | typeof skipped,
  ): Watch<Event> {
    if (!isObject(request) || typeof shape !== 'function')
      throw misuse("watchAs({ prefix: 'a/' }, (event) => event.key)");
    checkKeyOptions('watch()', request);
    return new Watch(this.#wire.watch(rangesOf(request), request), shape);
  }

  /** Discards key history older than a revision. @throws CompactedError, InvalidError. */
  async compact(revision: number, options: CompactOptions = {}): Promise<HeaderReply> {
    checkKeyOptions('compact()', options);
    const params = { revision, ...pickNonDefault(options, ['physical', 'advance']) };
    const { header } = await this.#wire.requests.call('kv.compact', params, options);
    return { header };
  }

  /**
   * Shuts the client down gracefully. It first waits for tasks that hold locks, and keeps accepting
   * calls while they run. It then revokes its sessions' leases, closes watches and caches, and
   * waits for pending calls. Calls still pending after `drainMs` reject with a ClosedError, or with
   * an AmbiguousError if they may have taken effect. `close` itself rejects only if an option is
   * invalid.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    await this.#wire.life.close(this.#wire, checkedCloseOptions(options).drainMs);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function rangesOf(request: WatchRequest): ReturnType<typeof wireSelector>[] {
  const selectors = 'ranges' in request ? request.ranges : [request];
  if (!Array.isArray(selectors)) throw misuse("watch({ ranges: ['a', { prefix: 'b/' }] })");
  for (const one of selectors) if (one?.constructor === Object) refuseTwoSelectors('watch()', one);
  return selectors.map(wireSelector);
}
