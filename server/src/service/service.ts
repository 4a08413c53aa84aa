import {
  type Epoch,
  type Header,
  type ParamsOf,
  RequestError,
  type RequestSample,
  type ResultOf,
  type UnaryMethodName,
} from '@lockstep/client/internal/protocol';
import type { Place, QueuePosition } from '../core/queue-position.ts';
import type { ServiceReadings, StoreReadings } from '../metrics/metric-types.ts';
import type {
  BackupOptions,
  Handoffs,
  PeerQuestions,
  ReplyOf,
  RequestOf,
  RunOptions,
  SnapshotStream,
  Stamp,
  Stamped,
  Store,
  StoreMethod,
  StoreStatus,
  WatchSink,
} from '../store.ts';
import type { AuditLog } from './audit/audit-log.ts';
import { isAudited } from './audit/audited-requests.ts';
import type { Authenticator, CallerCredentials } from './auth/authenticator.ts';
import { type Caller, callerAt, type Permission } from './caller.ts';
import type { ClientConnection } from './clients/client-connection.ts';
import { ClientRegistry } from './clients/client-registry.ts';
import { ClusterClients } from './clients/cluster-clients.ts';
import { type CountedMethod, RequestCounts } from './request-counts.ts';
import { RequestRates } from './request-rates.ts';
import { defaultLimits, frameBytesFor, type RequestLimits } from './request-validation.ts';
import type { SlowRequests } from './slow-requests.ts';
import type { ShapeReply } from './visible-shapes.ts';
import type { Watches } from './watches.ts';

export interface ServiceOptions {
  /** The version of Lockstep that status and `/version` report. */
  readonly version: string;
  /** Called with each unexpected error; the client only receives the code `internal`. */
  readonly onInternalError?: (thrown: unknown) => void;
  /** Clock for request durations; `performance.now()` by default. */
  readonly monotonicMs?: () => number;
  readonly limits?: RequestLimits;
  readonly audit?: AuditLog | undefined;
  readonly slowRequests?: SlowRequests | undefined;
  /** Clock for status and token expiry, in milliseconds since 1970; `Date.now()` by default. */
  readonly wallMs?: () => number;
}

export interface MemberReadings {
  readonly version: string;
  readonly status: StoreStatus;
  readonly store: StoreReadings;
  readonly service: ServiceReadings;
}

/** The store methods that the service uses without a caller. */
export type StoreReports = Pick<
  Store,
  'stamp' | 'status' | 'epochs' | 'readings' | 'confirmLeadership'
>;

/** One caller's view of the store. Promises reject only with a RequestError. */
export type CallerStore = Pick<Store, 'run' | 'snapshot'>;

export interface CallerHandoffs extends Omit<Handoffs, 'announce'> {
  /** @throws RequestError unless the caller may make this delete. */
  announce(release: RequestOf<'kv.deleteRange'>, revision: number, caller: Caller): void;
}

/** Reserves buffer space for a response to a client. */
export interface ResponseBudget {
  /**
   * Reserves space for a response. Returns a promise if the client must read earlier responses
   * first.
   * @throws RequestError `too_many_requests`, unless `isWrite`, since the write has already been
   * applied.
   */
  reserveAnswer?(bytes: number, isWrite: boolean): Promise<void> | undefined;
}

/**
 * Forwards a JSON protocol call from a gateway to a Lockstep member, which authorizes and runs it.
 * Returns undefined if the gateway must run it itself.
 * @throws RequestError (rejects) the member's error.
 */
export type Forward = <Name extends UnaryMethodName>(
  name: Name,
  params: ParamsOf<Name>,
  caller: Caller,
  budget: ResponseBudget,
) => Promise<ResultOf<Name>> | undefined;

/**
 * Runs and counts the requests of all APIs. The services of a member and of a gateway differ in who
 * checks permissions.
 */
export abstract class Service {
  readonly version: string;
  abstract readonly authentication: Authenticator;
  readonly wallMs: () => number;
  readonly requests: RequestCounts;
  readonly clients: ClientRegistry;
  readonly clusterClients: ClusterClients;
  readonly audit: AuditLog | undefined;
  readonly limits: RequestLimits;
  readonly frameBytesMax: number;
  /**
   * Whether unsent replies take extra memory. True for a gateway; a member's replies only reference
   * its store's data.
   */
  readonly ownsReplies: boolean = false;
  /** Lets a gateway forward JSON calls to an upstream Lockstep member. Undefined on a member. */
  readonly forward: Forward | undefined;
  /** Undefined on a gateway, whose locks change hands when their release commits. */
  readonly handoffs: CallerHandoffs | undefined;
  protected readonly watchEnds = new Map<string, number>();
  readonly #store: StoreReports;
  readonly #onInternalError: ((thrown: unknown) => void) | undefined;
  readonly #history = new RequestRates();
  readonly #errorAnswers = new Map<string, number>();
  #backupSentAtMs: number | undefined;
  /** The cluster and member IDs, cached because they never change. */
  #ids: Pick<Header, 'clusterId' | 'memberId'> | undefined;

  constructor(store: StoreReports, options: ServiceOptions, peers?: PeerQuestions) {
    this.version = options.version;
    this.wallMs = options.wallMs ?? Date.now;
    this.limits = options.limits ?? defaultLimits;
    this.frameBytesMax = frameBytesFor(this.limits);
    this.#store = store;
    this.audit = options.audit;
    this.requests = new RequestCounts(
      options.monotonicMs ?? (() => performance.now()),
      options.slowRequests,
    );
    this.#onInternalError = options.onInternalError;
    this.clients = new ClientRegistry(() => this.requests.now());
    this.clusterClients = new ClusterClients({
      registry: this.clients,
      peers,
      status: () => store.status(),
      permits: (caller, permission) => this.permits(caller, permission),
    });
  }

  /**
   * Runs a request of a caller, and counts its outcome and duration.
   * @throws RequestError (rejects) if the request is refused.
   */
  async run<Name extends StoreMethod>(
    name: Name,
    caller: Caller,
    request: RequestOf<Name>,
    options?: RunOptions,
  ): Promise<Stamped<ReplyOf<Name>>> {
    const sinceMs = this.requests.now();
    caller.connection?.requested(name, request, false);
    try {
      const running = this.storeFor(name, caller).run(name, request, options);
      const reply = await this.audited(name, caller, request, running);
      this.requests.succeeded(name, sinceMs, { caller, request });
      return reply;
    } catch (error) {
      this.requests.failed(name, sinceMs, error, { caller, request });
      throw error;
    }
  }

  /** Passes a request to the audit log, if that records its method. */
  protected audited<Reply extends object>(
    name: StoreMethod,
    caller: Caller,
    request: object,
    running: Promise<Reply>,
  ): Promise<Reply> {
    if (this.audit === undefined || !isAudited(name)) return running;
    return this.audit.request(name, caller, request, running);
  }

  /** See {@link Authenticator.identify}. Also logs a wrong password. */
  identify(
    presented: CallerCredentials,
    address: string | undefined,
    connection?: ClientConnection,
  ): Caller | Promise<Caller> {
    const caller = this.authentication.identify(presented);
    if (!(caller instanceof Promise)) return callerAt(address, caller, connection);
    const checked = this.auditLogin(presented.basic?.name, address, caller);
    return checked.then((known) => callerAt(address, known, connection));
  }

  /** Logs a login if its password turns out to be wrong. An expired token is routine. */
  async auditLogin<Outcome>(
    name: string | undefined,
    address: string | undefined,
    running: Outcome | Promise<Outcome>,
  ): Promise<Outcome> {
    try {
      return await running;
    } catch (error) {
      if (error instanceof RequestError && error.code === 'auth_failed')
        this.audit?.loginFailed(
          name !== undefined && this.knowsUser(name) ? name : undefined,
          address,
        );
      throw error;
    }
  }

  /** A gateway doesn't know its cluster's users. */
  protected knowsUser(_name: string): boolean {
    return false;
  }

  /**
   * Returns the store as the caller may use it for a method.
   * @throws RequestError if the caller is not authenticated.
   */
  abstract storeFor(method: CountedMethod, caller: Caller): CallerStore;

  /** @throws RequestError (rejects) if the caller is not authenticated. */
  protected abstract permits(caller: Caller, permission: Permission): Promise<boolean>;

  /** Returns the store's limits for a put or a transaction. */
  async storeLimits(_caller: Caller): Promise<RequestLimits> {
    return this.limits;
  }

  /** Returns the part of a folder's shape that describes keys the caller may read. */
  async visibleShape(_params: ParamsOf<'kv.shape'>, _caller: Caller): Promise<ShapeReply> {
    throw new RequestError('unsupported', 'a gateway cannot read more of etcd than its caller can');
  }

  /** Returns a backup of the whole state, which is created while the stream is read. */
  snapshot(
    caller: Caller,
    options: Omit<BackupOptions, 'minRevision'>,
    format?: 'etcd',
  ): Promise<SnapshotStream> {
    const name = 'maintenance.snapshot';
    return this.requests.run(name, () => {
      const opening = this.storeFor(name, caller).snapshot({ ...options, minRevision: 0 }, format);
      return this.audit?.request(name, caller, {}, opening) ?? opening;
    });
  }

  /**
   * Runs a request that isn't a store method, such as a watch or login, and records its outcome and
   * duration.
   */
  count<Outcome>(method: CountedMethod, work: () => Outcome): Outcome {
    return this.requests.run(method, work);
  }

  abstract openWatches(sink: WatchSink): Watches;

  /**
   * Finds an entry's queue position, at a revision at least as new as any that this service has
   * reported.
   * @param linearizable true if the entry may have been created at another member.
   * @throws RequestError if the caller may not read the entry and its queues.
   */
  abstract queuePosition(
    place: Place,
    caller: Caller,
    linearizable: boolean,
  ): Promise<Stamped<QueuePosition>>;

  /**
   * Returns the caller for a long call that consists of several requests: its token does not expire
   * in the meantime.
   * @throws RequestError `user_name_empty`, `invalid_auth_token`.
   */
  abstract longLivedCaller(caller: Caller): Caller;

  /**
   * Returns the header of a response.
   * @param stamp revision and term of the data in the response; by default those of the applied
   * state.
   */
  header({ revision, term }: Stamp = this.#store.stamp()): Header {
    if (this.#ids === undefined) {
      const { clusterId, memberId } = this.#store.status();
      this.#ids = { clusterId, memberId };
    }
    const { clusterId, memberId } = this.#ids;
    return { clusterId, memberId, revision, term };
  }

  status(): StoreStatus {
    return this.#store.status();
  }

  /** See {@link Store.replacedBytes}. A gateway has no data of its own. */
  replacedBytes(): number {
    return 0;
  }

  epochs(): readonly Epoch[] | undefined {
    return this.#store.epochs();
  }

  /**
   * Resolves when a quorum has confirmed the leader.
   * @throws RequestError (rejects) without a quorum.
   */
  async confirmLeadership(): Promise<void> {
    await this.#store.confirmLeadership();
  }

  /** Must be called when a client has received a whole backup, or has confirmed one. */
  backupSent(): void {
    this.#backupSentAtMs = this.wallMs();
  }

  readings(): MemberReadings {
    return {
      version: this.version,
      status: this.#store.status(),
      store: this.#store.readings(),
      service: {
        requests: this.requests.readings(),
        errorAnswers: this.#errorAnswers,
        watchEnds: this.watchEnds,
        backupSentAtMs: this.#backupSentAtMs,
      },
    };
  }

  /**
   * Starts the history of request rates. Returns the function that adds a sample, to be called at
   * regular intervals.
   */
  startRequestHistory(): () => void {
    const sample = () => {
      const { memberId } = this.#store.status();
      const peers = this.#store
        .readings()
        .peers.flatMap(({ memberId: id, requests }) =>
          requests === undefined ? [] : [[id, requests] as const],
        );
      this.#history.add(this.wallMs(), new Map([[memberId, this.requests.totals()], ...peers]));
    };
    sample();
    return sample;
  }

  /** Returns the request rates of the last ten minutes, oldest first. */
  requestRates(): readonly RequestSample[] {
    return this.#history.samples;
  }

  /** Returns the error for the response and counts it. An unexpected error becomes `internal`. */
  failure(thrown: unknown): RequestError {
    const failure = thrown instanceof RequestError ? thrown : new RequestError('internal');
    const { code } = failure;
    this.#errorAnswers.set(code, (this.#errorAnswers.get(code) ?? 0) + 1);
    if (failure !== thrown) this.#onInternalError?.(thrown);
    return failure;
  }
}
