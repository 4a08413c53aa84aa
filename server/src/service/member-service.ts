import { emptyBytes, type ParamsOf, RequestError } from '@lockstep/client/internal/protocol';
import type { Place, QueuePosition } from '../core/queue-position.ts';
import type { Credentials } from '../io-interfaces.ts';
import type { RequestOf, Stamped, Store, StoreMethod, WatchSink } from '../store.ts';
import { localCaller } from './audit/audit-log.ts';
import { MemberAuthenticator } from './auth/member-authenticator.ts';
import { AuthorizedStore, type AuthorizedStoreSetup } from './authorized-store.ts';
import { anyone, authorize, type Caller, type Permission, withoutExpiry } from './caller.ts';
import { AccessControl } from './caller-permissions.ts';
import type { CountedMethod } from './request-counts.ts';
import { authorizeDelete } from './request-permissions.ts';
import type { AsyncSchemaValidator } from './schemas/validate-folder.ts';
import { ValidatedWrites } from './schemas/validated-writes.ts';
import { type CallerHandoffs, type CallerStore, Service, type ServiceOptions } from './service.ts';
import { type ShapeReply, VisibleShapes } from './visible-shapes.ts';
import { Watches, WatchPermissions, type WatchSource } from './watches.ts';

export interface MemberServiceOptions extends ServiceOptions {
  readonly store: Store;
  /** Checks passwords and signs tokens. Without credentials, logins are refused. */
  readonly credentials?: Credentials;
  readonly schemaValidator?: AsyncSchemaValidator;
  /** Refuses all requests until authentication is enabled, or {@link MemberService.admitRequests}. */
  readonly needsAuth?: boolean;
}

/** Requests that anonymous callers may make, as in etcd: login and monitoring. */
const anonymousMethods: ReadonlySet<CountedMethod> = new Set<CountedMethod>([
  'auth.status',
  'auth.login',
  'maintenance.status',
]);

/**
 * Identifies and authorizes callers by the users in the store of a member. Only the service calls a
 * {@link Store}.
 */
export class MemberService extends Service {
  readonly authentication: MemberAuthenticator;
  override readonly handoffs: CallerHandoffs = {
    announce: (release, revision, caller) => {
      authorizeDelete(this.#access.withCurrentPermissions(caller), release);
      this.#store.handoffs.announce(release.key, revision);
    },
    isAnnounced: (entry) => this.#store.handoffs.isAnnounced(entry),
    whenAnnounced: (key, listener) => this.#store.handoffs.whenAnnounced(key, listener),
  };
  readonly #store: Store;
  readonly #access: AccessControl;
  readonly #shapes: VisibleShapes;
  readonly #setup: AuthorizedStoreSetup;

  constructor(options: MemberServiceOptions) {
    const { store, credentials } = options;
    super(store, options, store.questions);
    this.#store = store;
    this.#access = new AccessControl(store, this.wallMs, options.needsAuth);
    this.authentication = new MemberAuthenticator({
      store,
      credentials,
      wallMs: this.wallMs,
      requireAdmission: () => this.#access.requireAdmission(),
    });
    this.#shapes = new VisibleShapes(store, this.#access);
    this.#setup = {
      store,
      limits: this.limits,
      access: this.#access,
      secrets: this.authentication,
      validatedWrites: new ValidatedWrites(
        store,
        () => this.requests.now(),
        options.schemaValidator,
      ),
    };
  }

  storeFor(method: CountedMethod, caller: Caller): CallerStore {
    const authenticated = anonymousMethods.has(method)
      ? caller
      : this.#access.withCurrentPermissions(caller);
    return new AuthorizedStore(this.#setup, authenticated);
  }

  protected async permits(caller: Caller, permission: Permission): Promise<boolean> {
    return this.#access.withCurrentPermissions(caller).permits?.(permission) ?? true;
  }

  protected override knowsUser(name: string): boolean {
    return this.#store.auth().user(name) !== undefined;
  }

  override visibleShape(params: ParamsOf<'kv.shape'>, caller: Caller): Promise<ShapeReply> {
    return this.#shapes.read(params, caller);
  }

  longLivedCaller(caller: Caller): Caller {
    return withoutExpiry(this.#access.withCurrentPermissions(caller));
  }

  queuePosition(
    place: Place,
    caller: Caller,
    linearizable: boolean,
  ): Promise<Stamped<QueuePosition>> {
    const current = this.#access.withCurrentPermissions(caller);
    authorize(current, 'read', { key: place.key, rangeEnd: emptyBytes });
    for (const queue of place.queues) authorize(current, 'read', queue);
    if (!linearizable) return this.#store.queuePosition(place);
    return this.#store.confirmLeadership().then(() => this.queuePosition(place, caller, false));
  }

  openWatches(sink: WatchSink): Watches {
    const store = this.#store;
    const open = (own: WatchSink): WatchSource => {
      const stream = store.openWatchStream(own);
      return { stream, create: (watchId, request) => stream.create(watchId, request) };
    };
    const permissions = new WatchPermissions(store, this.#access);
    return new Watches({ store, open, permissions, ends: this.watchEnds }, sink);
  }

  /**
   * Enables authentication in a new store, and creates the user root if it does not exist. A store
   * in use keeps its setting, because its clients may have no users.
   * @returns whether authentication is enabled.
   * @throws RequestError (rejects) without a quorum, or if the password is too long.
   */
  async enableAuthIfNew(rootPassword: string | undefined): Promise<boolean> {
    const store = new AuthorizedStore(this.#setup, anyone);
    const { enabled, stamp } = await store.run('auth.status', {});
    const isNew = stamp.revision === 1 && rootPassword !== undefined;
    if (!enabled && isNew) {
      const change = <Name extends StoreMethod>(
        name: Name,
        request: RequestOf<Name>,
      ): Promise<object> => this.audited(name, localCaller, request, store.run(name, request));
      const root = { name: 'root', role: 'root' };
      const user = { name: root.name, password: { password: rootPassword } };
      await change('auth.userAdd', user).catch((error: unknown) => {
        if (!(error instanceof RequestError && error.code === 'user_exists')) throw error;
      });
      await change('auth.userGrantRole', root);
      await change('auth.enable', {});
    }
    return enabled || isNew;
  }

  hasRootUser(): boolean {
    return this.knowsUser('root');
  }

  /** Ends the wait that `needsAuth` has asked for. */
  admitRequests(): void {
    this.#access.needsAuth = false;
  }

  override async confirmLeadership(): Promise<void> {
    await super.confirmLeadership();
    this.#access.requireAdmission();
  }

  override replacedBytes(): number {
    return this.#store.replacedBytes();
  }

  override startRequestHistory(): () => void {
    this.#store.shareRequests(() => this.requests.totals());
    return super.startRequestHistory();
  }
}
