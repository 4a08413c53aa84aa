import type { ParamsOf, ResultOf, UnaryMethodName } from '@lockstep/client/protocol';
import { TableError } from '@lockstep/client/protocol';
import type {
  AnswerRoom,
  AuthInfo,
  AuthView,
  ReadOptions,
  ReplyOf,
  RequestOf,
  RunOptions,
  SnapshotStream,
  Stamped,
  Store,
  StoreMethod,
} from '../store.ts';
import type { Access } from './access.ts';
import type { Authenticator } from './auth/authenticator.ts';
import { type Caller, requireAdministrator } from './caller.ts';
import type { RequestLimits } from './checks.ts';
import { type Rule, rules } from './rules.ts';
import { type CheckedWrites, needsCheck } from './schemas/checked-writes.ts';

export interface AuthorisedStoreSetup {
  readonly store: Store;
  readonly access: Access;
  readonly authentication: Authenticator;
  readonly checkedWrites: CheckedWrites;
  readonly limits: RequestLimits;
}

/** Limit of attempts when permissions change repeatedly while a request is in progress. */
const triesMax = 8;

/** The store as one caller may use it. Promises reject only with a TableError. */
export class AuthorisedStore {
  readonly #setup: AuthorisedStoreSetup;
  readonly #store: Store;
  readonly #caller: Caller;

  constructor(setup: AuthorisedStoreSetup, caller: Caller) {
    this.#setup = setup;
    this.#store = setup.store.forUser?.(caller.upstreamUser) ?? setup.store;
    this.#caller = caller;
  }

  /** See {@link Store.forward}. The member checks the request and the permissions. */
  forward<Name extends UnaryMethodName>(
    name: Name,
    params: ParamsOf<Name>,
    room: AnswerRoom,
  ): Promise<ResultOf<Name>> | undefined {
    return this.#store.forward?.(name, params, room);
  }

  /**
   * Runs a request of the caller by the rule of its method.
   * @throws TableError (rejects) if the request is refused.
   */
  async run<Name extends StoreMethod>(
    name: Name,
    request: RequestOf<Name>,
    options: RunOptions = {},
  ): Promise<Stamped<ReplyOf<Name>>> {
    const { access, authentication } = this.#setup;
    const rule: Rule<Name> = rules[name];
    let caller = this.#caller;
    let prepared = request;
    if (rule.kind === 'confirmed') await this.#confirmAdministrator();
    rule.check?.(request, this.#setup.limits);
    const kind = typeof rule.kind === 'function' ? rule.kind(request) : rule.kind;
    if (rule.prepare !== undefined && authentication.secrets !== undefined) {
      rule.authorise(caller, request, this.#store);
      prepared = await rule.prepare(request, authentication.secrets);
    }
    for (let triesLeft = triesMax; ; triesLeft--) {
      const view = this.#store.auth();
      rule.authorise(caller, prepared, this.#store);
      try {
        const reply = await this.#store.run(name, prepared, withAuthInfo(options, caller.authInfo));
        rule.authoriseReply?.(access.withCurrentRights(caller), reply);
        return reply;
      } catch (error) {
        if (needsCheck(error) && options.checkedRevision === undefined) {
          return this.#runChecked(name, request, options);
        }
        const isOld = error instanceof TableError && error.code === 'auth_revision_old';
        if (!isOld || triesLeft <= 1) throw error;
        caller = access.withCurrentRights(caller);
      } finally {
        // Also the error of a read may tell something about the data.
        if (kind === 'read') this.#authoriseAgain(view, rule.authorise, prepared);
      }
    }
  }

  #runChecked<Name extends StoreMethod>(
    name: Name,
    request: RequestOf<Name>,
    options: RunOptions,
  ): Promise<Stamped<ReplyOf<Name>>> {
    return this.#setup.checkedWrites.run(name, request, this.#caller, (checkedRevision) =>
      this.run(name, request, { ...options, checkedRevision }),
    );
  }

  /** See {@link Store.snapshot}. */
  async snapshot(options: ReadOptions, format?: 'etcd'): Promise<SnapshotStream> {
    const view = this.#store.auth();
    requireAdministrator(this.#caller);
    const stream = await this.#store.snapshot(options, format);
    try {
      this.#authoriseAgain(view, requireAdministrator, undefined);
      return stream;
    } catch (error) {
      stream.close();
      throw error;
    }
  }

  /** Authorises an administrator by the current permissions, and again when this member has applied all earlier changes. */
  async #confirmAdministrator(): Promise<void> {
    const view = this.#store.auth();
    requireAdministrator(this.#caller);
    await this.#store.confirmLeadership();
    this.#authoriseAgain(view, requireAdministrator, undefined);
  }

  /** Authorises a request again if permissions have changed since `view`. */
  #authoriseAgain<Request>(
    view: AuthView,
    authorise: (caller: Caller, request: Request, store: Store) => void,
    request: Request,
  ): void {
    if (this.#store.auth() === view) return;
    authorise(this.#setup.access.withCurrentRights(this.#caller), request, this.#store);
  }
}

function withAuthInfo(options: RunOptions, authInfo: AuthInfo | undefined): RunOptions {
  if (authInfo === undefined) return options;
  const { once, serializable, minRevision, checkedRevision } = options;
  return { once, serializable, minRevision, checkedRevision, authInfo };
}
