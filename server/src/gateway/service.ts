import {
  type ParamsOf,
  RequestError,
  type ResultOf,
  type UnaryMethodName,
} from '@lockstep/client/internal/protocol';
import type { Place, QueuePosition } from '../core/queue-position.ts';
import { type AccessRule, accessRules, attemptsMax } from '../service/access-rules.ts';
import type { Authenticator } from '../service/auth/authenticator.ts';
import {
  type Caller,
  type Permission,
  type UpstreamUser,
  withoutExpiry,
} from '../service/caller.ts';
import type { CountedMethod } from '../service/request-counts.ts';
import type { RequestLimits } from '../service/request-validation.ts';
import {
  type CallerStore,
  type Forward,
  type ResponseBudget,
  Service,
  type ServiceOptions,
  type StoreReports,
} from '../service/service.ts';
import { Watches, type WatchSource } from '../service/watches.ts';
import type {
  ReadOptions,
  ReplyOf,
  RequestOf,
  RunOptions,
  SnapshotStream,
  Stamped,
  Store,
  StoreMethod,
  WatchSink,
} from '../store.ts';
import type { EtcdPermissions } from './permissions/etcd-permissions.ts';
import { PermissionProbes } from './permissions/permission-probes.ts';
import { readQueuePosition } from './queue-position.ts';
import type { UpstreamWatchStream } from './watch/connection-watches.ts';

/** One user's view of the upstream cluster. Promises reject only with a RequestError. */
export interface UserStore extends Pick<Store, 'run' | 'snapshot' | 'confirmLeadership'> {
  /**
   * Extra permission checks for an etcd cluster. Undefined for Lockstep, whose members check
   * everything.
   */
  readonly permissions?: EtcdPermissions | undefined;
  /** Returns the cluster's limits, capped at the gateway's own. */
  limitsWithin(own: RequestLimits): Promise<RequestLimits>;
  /** See {@link Forward}. */
  forward<Name extends UnaryMethodName>(
    name: Name,
    params: ParamsOf<Name>,
    budget: ResponseBudget,
  ): Promise<ResultOf<Name>> | undefined;
}

/** What a gateway has instead of a {@link Store}. It runs requests only through {@link forUser}. */
export interface GatewayStore extends StoreReports, Pick<Store, 'waitForRevision'> {
  /** @param user undefined for anonymous requests. */
  forUser(user: UpstreamUser | undefined): UserStore;
  openWatchStream(sink: WatchSink): UpstreamWatchStream;
}

export interface GatewayServiceOptions extends ServiceOptions {
  readonly store: GatewayStore;
  readonly authentication: Authenticator;
}

/**
 * A gateway's service. It sends each request and watch upstream as the calling user, so that the
 * cluster authorizes it.
 */
export class GatewayService extends Service {
  readonly authentication: Authenticator;
  override readonly ownsReplies = true;
  readonly #store: GatewayStore;

  constructor(options: GatewayServiceOptions) {
    super(options.store, options);
    this.authentication = options.authentication;
    this.#store = options.store;
  }

  override readonly forward: Forward = (name, params, { upstreamUser }, budget) =>
    this.#store.forUser(upstreamUser).forward(name, params, budget);

  storeFor(_method: CountedMethod, { upstreamUser }: Caller): CallerStore {
    return new CheckedStore(this.#store.forUser(upstreamUser), this.limits);
  }

  override async storeLimits({ upstreamUser }: Caller): Promise<RequestLimits> {
    const store = this.#store.forUser(upstreamUser);
    await store.permissions?.requireUser();
    return store.limitsWithin({ ...this.limits, bytesMax: this.frameBytesMax / 2 });
  }

  protected async permits(
    { upstreamUser }: Caller,
    { action, range }: Permission,
  ): Promise<boolean> {
    const probes = new PermissionProbes(this.#store.forUser(upstreamUser));
    await probes.requireUser();
    if (action === 'administer' || range === undefined) return probes.isRoot();
    return (await probes.firstMissing([{ action, range }])) < 0;
  }

  longLivedCaller(caller: Caller): Caller {
    return withoutExpiry(caller);
  }

  queuePosition(place: Place, caller: Caller): Promise<Stamped<QueuePosition>> {
    return readQueuePosition(this.storeFor('kv.txn', caller), place);
  }

  openWatches(sink: WatchSink): Watches {
    const store = this.#store;
    const open = (own: WatchSink): WatchSource => {
      const stream = store.openWatchStream(own);
      return {
        stream,
        prepare: (request, { upstreamUser }) => stream.prepare(request, upstreamUser),
        create: (watchId, request, { upstreamUser }) =>
          stream.create(watchId, request, upstreamUser),
      };
    };
    return new Watches({ store, open, permissions: undefined, ends: this.watchEnds }, sink);
  }
}

/** Runs each request according to its method's access rule. */
class CheckedStore implements CallerStore {
  readonly #store: UserStore;
  readonly #limits: RequestLimits;

  constructor(store: UserStore, limits: RequestLimits) {
    this.#store = store;
    this.#limits = limits;
  }

  async run<Name extends StoreMethod>(
    name: Name,
    request: RequestOf<Name>,
    options: RunOptions = {},
  ): Promise<Stamped<ReplyOf<Name>>> {
    const rule: AccessRule<Name> = accessRules[name];
    if (rule.kind === 'confirmed') await this.#store.confirmLeadership();
    rule.check?.(request, this.#limits);
    const send = () => this.#store.run(name, request, options);
    for (let triesLeft = attemptsMax; ; triesLeft--) {
      try {
        return await (this.#store.permissions?.run(name, request, options, send) ?? send());
      } catch (error) {
        const isOld = error instanceof RequestError && error.code === 'auth_revision_old';
        if (!isOld || triesLeft <= 1) throw error;
      }
    }
  }

  snapshot(options: ReadOptions, format?: 'etcd'): Promise<SnapshotStream> {
    return this.#store.snapshot(options, format);
  }
}
