import { RequestError } from '@lockstep/client/internal/protocol';
import type {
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
import { type AccessRule, accessRules, attemptsMax } from './access-rules.ts';
import type { UserSecrets } from './auth/authenticator.ts';
import { type Caller, requireAdministrator } from './caller.ts';
import type { AccessControl } from './caller-permissions.ts';
import type { RequestLimits } from './request-validation.ts';
import { needsSchemaCheck, type ValidatedWrites } from './schemas/validated-writes.ts';
import type { CallerStore } from './service.ts';

export interface AuthorizedStoreSetup {
  readonly store: Store;
  readonly access: AccessControl;
  readonly secrets: UserSecrets;
  readonly validatedWrites: ValidatedWrites;
  readonly limits: RequestLimits;
}

/** Checks the permissions of one caller before it calls the store of a member. */
export class AuthorizedStore implements CallerStore {
  readonly #setup: AuthorizedStoreSetup;
  readonly #store: Store;
  readonly #caller: Caller;

  constructor(setup: AuthorizedStoreSetup, caller: Caller) {
    this.#setup = setup;
    this.#store = setup.store;
    this.#caller = caller;
  }

  /**
   * Validates, authorizes and runs a request according to its method's access rule.
   * @throws RequestError (rejects) if the request is refused.
   */
  async run<Name extends StoreMethod>(
    name: Name,
    request: RequestOf<Name>,
    options: RunOptions = {},
  ): Promise<Stamped<ReplyOf<Name>>> {
    const { access, secrets } = this.#setup;
    const rule: AccessRule<Name> = accessRules[name];
    let caller = this.#caller;
    let prepared = request;
    if (rule.kind === 'confirmed') await this.#confirmAdministrator();
    rule.check?.(request, this.#setup.limits);
    if (rule.needsLatestState?.(caller, request, this.#store))
      await this.#store.confirmLeadership();
    const kind = typeof rule.kind === 'function' ? rule.kind(request) : rule.kind;
    if (rule.prepare !== undefined) {
      rule.authorize(caller, request, this.#store);
      prepared = await rule.prepare(request, secrets);
    }
    for (let triesLeft = attemptsMax; ; triesLeft--) {
      const view = this.#store.auth();
      rule.authorize(caller, prepared, this.#store);
      try {
        const reply = await this.#store.run(name, prepared, withAuthInfo(options, caller.authInfo));
        rule.authorizeReply?.(access.withCurrentPermissions(caller), reply, prepared);
        return reply;
      } catch (error) {
        if (needsSchemaCheck(error) && options.checkedRevision === undefined) {
          return this.#runWithSchemaCheck(name, request, options);
        }
        const isOld = error instanceof RequestError && error.code === 'auth_revision_old';
        if (!isOld || triesLeft <= 1) throw error;
        caller = access.withCurrentPermissions(caller);
      } finally {
        // Reauthorize a read even if it failed, since its error may reveal something about the
        // data.
        if (kind === 'read') this.#authorizeAgain(view, rule.authorize, prepared);
      }
    }
  }

  #runWithSchemaCheck<Name extends StoreMethod>(
    name: Name,
    request: RequestOf<Name>,
    options: RunOptions,
  ): Promise<Stamped<ReplyOf<Name>>> {
    return this.#setup.validatedWrites.run(name, request, this.#caller, (checkedRevision) =>
      this.run(name, request, { ...options, checkedRevision }),
    );
  }

  /** See {@link Store.snapshot}. */
  async snapshot(options: ReadOptions, format?: 'etcd'): Promise<SnapshotStream> {
    const view = this.#store.auth();
    requireAdministrator(this.#caller);
    const generateSecret = (): string => this.#setup.secrets.generateSecret();
    const stream = await this.#store.snapshot({ ...options, generateSecret }, format);
    try {
      this.#authorizeAgain(view, requireAdministrator, undefined);
      return stream;
    } catch (error) {
      stream.close();
      throw error;
    }
  }

  /**
   * Authorizes an administrator by the current permissions, and again when this member has applied
   * all earlier changes.
   */
  async #confirmAdministrator(): Promise<void> {
    const view = this.#store.auth();
    requireAdministrator(this.#caller);
    await this.#store.confirmLeadership();
    this.#authorizeAgain(view, requireAdministrator, undefined);
  }

  /** Authorizes a request again if permissions have changed since `view`. */
  #authorizeAgain<Request>(
    view: AuthView,
    authorize: (caller: Caller, request: Request, store: Store) => void,
    request: Request,
  ): void {
    if (this.#store.auth() === view) return;
    authorize(this.#setup.access.withCurrentPermissions(this.#caller), request, this.#store);
  }
}

function withAuthInfo(options: RunOptions, authInfo: AuthInfo | undefined): RunOptions {
  if (authInfo === undefined) return options;
  const { once, serializable, minRevision, checkedRevision } = options;
  return { once, serializable, minRevision, checkedRevision, authInfo };
}
