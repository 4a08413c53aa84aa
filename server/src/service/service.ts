import { type Epoch, type Header, type RequestSample, TableError } from '@lockstep/client/protocol';
import type { ServiceReadings, StoreReadings } from '../metrics/readings.ts';
import type { Credentials } from '../ports.ts';
import type {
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
import { Access } from './access.ts';
import { Authentication } from './auth/authentication.ts';
import type { Authenticator } from './auth/authenticator.ts';
import { AuthorisedStore, type AuthorisedStoreSetup } from './authorised-store.ts';
import { anyone, type Caller, withoutExpiry } from './caller.ts';
import { type RequestLimits, usualLimits } from './checks.ts';
import { type Counted, RequestCounts } from './request-counts.ts';
import { RequestHistory } from './request-history.ts';
import { CheckedWrites } from './schemas/checked-writes.ts';
import type { SchemaJudge } from './schemas/schema-job.ts';
import { Watches } from './watches.ts';

export interface ServiceOptions {
  readonly store: Store;
  /** The version of Lockstep that status and `/version` report. */
  readonly version: string;
  /** Called with each unexpected error; the client only receives the code `internal`. */
  readonly onInternalError?: (thrown: unknown) => void;
  /** Clock for request durations; `performance.now()` by default. */
  readonly monotonicMs?: () => number;
  /** Checks passwords and signs tokens. Without credentials, logins are refused. */
  readonly credentials?: Credentials;
  /** By default, callers are identified by the users in the store and `credentials`. */
  readonly authentication?: Authenticator;
  readonly schemaJudge?: SchemaJudge;
  readonly limits?: RequestLimits;
  /** True for a gateway, whose replies take memory of their own until they are sent. */
  readonly ownsReplies?: boolean;
  /** Refuses all requests until {@link Service.enableAuthIfNew} has succeeded. */
  readonly needsAuth?: boolean;
  /** Clock for status and token expiry, in milliseconds since 1970; `Date.now()` by default. */
  readonly wallMs?: () => number;
}

export interface MemberReadings {
  readonly version: string;
  readonly status: StoreStatus;
  readonly store: StoreReadings;
  readonly service: ServiceReadings;
}

/** Requests that anonymous callers may make, as in etcd: login and monitoring. */
const openMethods: ReadonlySet<Counted> = new Set<Counted>([
  'auth.status',
  'auth.login',
  'maintenance.status',
]);

/** Runs the requests of all APIs. No other class calls {@link Store}. */
export class Service {
  readonly version: string;
  readonly authentication: Authenticator;
  readonly wallMs: () => number;
  readonly requests: RequestCounts;
  readonly limits: RequestLimits;
  readonly ownsReplies: boolean;
  readonly #store: Store;
  readonly #access: Access;
  readonly #setup: AuthorisedStoreSetup;
  readonly #onInternalError: ((thrown: unknown) => void) | undefined;
  readonly #history = new RequestHistory();
  readonly #errorAnswers = new Map<string, number>();
  readonly #watchEnds = new Map<string, number>();
  #backupSentAtMs: number | undefined;
  /** Cached: the ids never change. */
  #ids: Pick<Header, 'clusterId' | 'memberId'> | undefined;

  constructor(options: ServiceOptions) {
    const { store, credentials, wallMs = Date.now } = options;
    this.version = options.version;
    this.wallMs = wallMs;
    this.limits = options.limits ?? usualLimits;
    this.ownsReplies = options.ownsReplies ?? false;
    this.authentication =
      options.authentication ?? new Authentication({ store, credentials, wallMs });
    this.#store = store;
    this.#access = new Access(store, wallMs, options.needsAuth);
    this.#setup = {
      store,
      limits: this.limits,
      access: this.#access,
      authentication: this.authentication,
      checkedWrites: new CheckedWrites(store, () => this.requests.now(), options.schemaJudge),
    };
    this.requests = new RequestCounts(options.monotonicMs ?? (() => performance.now()));
    this.#onInternalError = options.onInternalError;
  }

  /**
   * Runs a request of a caller, and counts its outcome and duration.
   * @throws TableError (rejects) if the request is refused.
   */
  async run<Name extends StoreMethod>(
    name: Name,
    caller: Caller,
    request: RequestOf<Name>,
    options?: RunOptions,
  ): Promise<Stamped<ReplyOf<Name>>> {
    const sinceMs = this.requests.now();
    try {
      const reply = await this.storeFor(name, caller).run(name, request, options);
      this.requests.succeeded(name, sinceMs);
      return reply;
    } catch (error) {
      this.requests.failed(name, sinceMs, error);
      throw error;
    }
  }

  /**
   * Returns the store as the caller may use it for a method.
   * @throws TableError if the caller is not authenticated.
   */
  storeFor(method: Counted, caller: Caller): AuthorisedStore {
    const authenticated = openMethods.has(method) ? caller : this.#access.withCurrentRights(caller);
    return new AuthorisedStore(this.#setup, authenticated);
  }

  /** Returns a backup of the whole state, which is created while the stream is read. */
  snapshot(caller: Caller, serializable: boolean, format?: 'etcd'): Promise<SnapshotStream> {
    const name = 'maintenance.snapshot';
    return this.requests.run(name, () =>
      this.storeFor(name, caller).snapshot({ serializable, minRevision: 0 }, format),
    );
  }

  /**
   * Enables authentication in a new store, and creates the user root if it does not exist. A store in use keeps its
   * setting, because its clients may have no users.
   * @returns whether authentication is enabled.
   * @throws TableError (rejects) without a quorum, or if the password is too long.
   */
  async enableAuthIfNew(rootPassword: string): Promise<boolean> {
    const store = new AuthorisedStore(this.#setup, anyone);
    const { enabled, stamp } = await store.run('auth.status', {});
    const isNew = stamp.revision === 1;
    if (!enabled && isNew) {
      const root = { name: 'root', role: 'root' };
      const user = { name: root.name, password: { password: rootPassword } };
      await store.run('auth.userAdd', user).catch((error: unknown) => {
        if (!(error instanceof TableError && error.code === 'user_exists')) throw error;
      });
      await store.run('auth.userGrantRole', root);
      await store.run('auth.enable', {});
    }
    this.#access.needsAuth = false;
    return enabled || isNew;
  }

  /** Runs a watch request, and counts its outcome and duration. */
  count<Outcome>(method: Counted, work: () => Outcome): Outcome {
    return this.requests.run(method, work);
  }

  openWatches(sink: WatchSink): Watches {
    return new Watches({ store: this.#store, access: this.#access, ends: this.#watchEnds }, sink);
  }

  /**
   * Returns the caller for a long call that consists of several requests: its token does not expire in the
   * meantime.
   * @throws TableError `user_name_empty`, `invalid_auth_token`.
   */
  lastingCaller(caller: Caller): Caller {
    return withoutExpiry(this.#access.withCurrentRights(caller));
  }

  /**
   * Returns the header of a response.
   * @param stamp revision and term of the data in the response; by default those of the applied state.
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

  epochs(): readonly Epoch[] | undefined {
    return this.#store.epochs?.();
  }

  /** Resolves when a quorum has confirmed the leader. @throws TableError (rejects) without a quorum. */
  async confirmLeadership(): Promise<void> {
    await this.#store.confirmLeadership();
  }

  /** Must be called when a client has received a whole backup. */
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
        watchEnds: this.#watchEnds,
        backupSentAtMs: this.#backupSentAtMs,
      },
    };
  }

  /** Starts the history of request rates. Returns the function that adds a sample, to be called at regular intervals. */
  startRequestHistory(): () => void {
    const totals = () => this.requests.totals();
    this.#store.shareRequests(totals);
    const sample = () => {
      const { memberId } = this.#store.status();
      const peers = this.#store
        .readings()
        .peers.flatMap(({ memberId: id, requests }) =>
          requests === undefined ? [] : [[id, requests] as const],
        );
      this.#history.add(this.wallMs(), new Map([[memberId, totals()], ...peers]));
    };
    sample();
    return sample;
  }

  /** Returns the request rates of the last ten minutes, oldest first. */
  requestRates(): readonly RequestSample[] {
    return this.#history.samples;
  }

  /** Returns the error for the response and counts it. An unexpected error becomes `internal`. */
  failure(thrown: unknown): TableError {
    const failure = thrown instanceof TableError ? thrown : new TableError('internal');
    const { code } = failure;
    this.#errorAnswers.set(code, (this.#errorAnswers.get(code) ?? 0) + 1);
    if (failure !== thrown) this.#onInternalError?.(thrown);
    return failure;
  }
}
