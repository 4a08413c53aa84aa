import {
  checkedClientOptions,
  checkedCloseOptions,
  checkedReadyOptions,
  withVariables,
} from '#platform';
import { isObject } from './base/is-object.ts';
import type { CallOptions } from './calls/call.ts';
import * as changes from './changes.ts';
import { type Clock, onAbort } from './clock.ts';
import type { ConnectionStatus } from './connection/connection-status.ts';
import { unavailable } from './connection/failures.ts';
import { bindWire, Wire } from './connection/wire.ts';
import { ClosedError, invalid } from './errors.ts';
import { checkKeyOptions } from './key-options.ts';
import { type Bytes, type KeyValue, type Selector, wireSelector } from './key-value.ts';
import { Leases } from './leases.ts';
import type {
  ClientOptions,
  CloseOptions,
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
} from './options.ts';
import {
  deleteParams,
  deleteReply,
  given,
  putParams,
  putReply,
  rangeParams,
  rangeReply,
  refuseCondition,
} from './params.ts';
import { Scan } from './scan.ts';
import { type Operations, type TxnReply, type TxnRequest, txnOutcome, txnParams } from './txn.ts';
import { TxnBuilder } from './txn-builder.ts';
import { type skipped, Watch, type WatchEvent, type WatchRequest } from './watch/watch.ts';

/**
 * A client of a cluster. The first call opens a connection. After a lost connection, the client reconnects to the
 * next endpoint until {@link close}.
 *
 * Every call has a deadline. Calls are retried after a lost connection; writes carry a request number, so the cluster
 * applies each write at most once. If a retry is not safe, the call rejects with an AmbiguousError.
 *
 * {@link Session}, {@link LiveCache}, {@link Space}, {@link Members}, {@link Maintenance} and {@link Auth} are
 * separate classes, so that web pages load only what they use.
 */
export class Client implements AsyncDisposable {
  readonly leases: Leases;
  readonly #wire: Wire;

  /**
   * Returns a client of the cluster that the `lockstep` command reaches. It reads the same variables:
   * `LOCKSTEP_ENDPOINTS`, `LOCKSTEP_CACERT`, `LOCKSTEP_CERT`, `LOCKSTEP_KEY`, `LOCKSTEP_USER`,
   * `LOCKSTEP_PASSWORD` and the others of `lockstep help environment`. Without them, it connects to
   * 127.0.0.1:2379. Each connection reads the TLS files again. Node only.
   * @param options take precedence over the variables.
   * @throws InvalidError if a variable is incomplete, or its file cannot be read.
   */
  static fromEnv(options: ClientOptions = {}): Client {
    return new Client(withVariables(options));
  }

  /** @throws InvalidError if an option or an endpoint is invalid. */
  constructor(options: ClientOptions = {}) {
    if (!isObject(options)) throw invalid('write new Client({ endpoints: "host:port" })');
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
   * Aborts when {@link close} is called. A task under a lock or a term of office then has up to `drainMs` to finish; until
   * then, the client accepts calls, also for locks, and renews its sessions.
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

  /** The highest revision in any response or event that this client has received; 0 before the first. */
  get seenRevision(): number {
    return this.#wire.store.seenRevision;
  }

  /** Yields the current connection status, then each change until the client is closed. */
  connections(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<ConnectionStatus, void, undefined> {
    return this.#wire.statuses.read(options.signal);
  }

  /**
   * Resolves when the client is connected. @throws UnavailableError at the deadline, with the error of each endpoint.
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
      const cancel = this.#wire.clock.after(timeoutMs, () => {
        settle();
        reject(unavailable(`no member answers within ${timeoutMs} ms`, this.#wire.failures()));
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
   * @throws ConflictError if `ifRevision` is given and is not the key's modRevision.
   * @throws LeaseNotFoundError, KeyNotFoundError, NoSpaceError.
   * @throws AmbiguousError if the request was sent and its outcome is unknown.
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

  /** Creates a key. @throws KeyExistsError if the key exists; otherwise as {@link put}. */
  async create(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<changes.WrittenReply> {
    checkKeyOptions('create()', options);
    return changes.create(this, key, value, options);
  }

  /**
   * Writes a key if its modRevision still is `ifRevision`.
   * @throws ConflictError, with the current modRevision, if the key was modified; otherwise as {@link put}.
   */
  async update(
    key: Bytes,
    value: Bytes,
    options: changes.UpdateOptions,
  ): Promise<changes.WrittenReply> {
    checkKeyOptions('update()', options);
    return changes.update(this, key, value, options);
  }

  /**
   * Reads a key, calls `change`, and writes the result if the key has not been modified in the meantime; otherwise
   * calls `change` again with the new key-value pair. `change` returns the new value, `deleteKey`, or undefined to
   * leave the key unchanged. The key keeps its lease unless `lease` is set. The timeout applies to each request. An
   * error thrown by `change` rejects the call.
   */
  modify(
    key: Bytes,
    change: Parameters<typeof changes.modify>[2],
    options: CallOptions & { readonly lease?: string | undefined } = {},
  ): ReturnType<typeof changes.modify> {
    return changes.modify(this, key, change, options);
  }

  /** Returns a key-value pair, or undefined if the key does not exist. Linearizable unless `serializable`. */
  async get(key: Bytes, options: ReadOptions = {}): Promise<KeyValue | undefined> {
    checkKeyOptions('get()', options);
    return (await this.#range(key, options)).kvs[0];
  }

  /**
   * Returns the key-value pairs of a range, sorted by key by default. Linearizable unless `serializable`.
   * @throws TooLargeError if the response exceeds 4 MiB: select fewer keys, or use {@link scan}.
   * @throws CompactedError if `revision` is compacted.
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

  /** Deletes keys and returns their number. @throws ConflictError and AmbiguousError as {@link put}. */
  async delete(selector: Selector, options: DeleteOptions = {}): Promise<DeleteReply> {
    checkKeyOptions('delete()', options, selector);
    if (options.ifRevision !== undefined) return changes.deleteIf(this, selector, options);
    const params = deleteParams(selector, options);
    const result = await this.#wire.requests.call('kv.deleteRange', params, options);
    return deleteReply(result);
  }

  /**
   * Runs the operations of `success` if all conditions are true, else those of `failure`, atomically and at one
   * revision. Without a request, returns a builder: `client.txn().if(...).do(...).else(...).commit()`.
   * @throws AmbiguousError as {@link put}, unless the transaction is read-only.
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
    return new TxnBuilder((built, how) => this.#txn(built, how), [], [], []);
  }

  async #txn<const Success extends Operations, const Failure extends Operations>(
    request: TxnRequest<Success, Failure>,
    options: CallOptions,
  ): Promise<TxnReply<Success, Failure>> {
    refuseCondition(options);
    checkKeyOptions('txn()', options);
    const { params, changes: writes } = txnParams(request);
    const result = await this.#wire.requests.call('kv.txn', params, options, writes);
    return { header: result.header, ...txnOutcome(request, result) };
  }

  /** Watches keys; see {@link Watch}. @throws InvalidError. */
  watch(request: WatchRequest): Watch {
    return this.watchAs(request, (event) => event);
  }

  /** Like {@link watch}, but converts each event with `shape`. */
  watchAs<Event>(
    request: WatchRequest,
    shape: (event: WatchEvent) => Event | typeof skipped,
  ): Watch<Event> {
    checkKeyOptions('watch()', request);
    return new Watch(this.#wire.watch(rangesOf(request), request), shape);
  }

  /** Discards the key versions before a revision. @throws CompactedError, InvalidError. */
  async compact(revision: number, options: CompactOptions = {}): Promise<HeaderReply> {
    checkKeyOptions('compact()', options);
    const params = { revision, ...given(options, ['physical', 'advance']) };
    const { header } = await this.#wire.requests.call('kv.compact', params, options);
    return { header };
  }

  /**
   * Closes the client. First waits for tasks under locks, and accepts calls meanwhile. Then revokes
   * the leases of its sessions, ends watches and caches, and waits for pending calls. After
   * `drainMs`, these reject with a ClosedError, or an AmbiguousError if they may have taken effect.
   * Rejects only for an invalid option.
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
  return selectors.map(wireSelector);
}
