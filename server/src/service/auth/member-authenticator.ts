import { RequestError } from '@lockstep/client/internal/protocol';
import type { Credentials, TokenClaims, Verification } from '../../io-interfaces.ts';
import type { AuthView, Store } from '../../store.ts';
import { unavailableError } from '../../unhealthy-reasons.ts';
import { anyone, type Caller, type Identity } from '../caller.ts';
import type {
  Authenticator,
  CallerCredentials,
  Login,
  Ticket,
  UserSecrets,
} from './authenticator.ts';
import { PasswordChecks } from './password-checks.ts';
import { checkPasswordLength } from './password-hash.ts';

export interface MemberAuthenticatorOptions {
  readonly store: Store;
  readonly credentials: Credentials | undefined;
  readonly wallMs: () => number;
  /** Throws while authentication is about to be enabled, so that clients log in again later. */
  readonly requireAdmission: () => void;
}

/** Identifies callers by the users in the store. */
export class MemberAuthenticator implements Authenticator, UserSecrets {
  readonly #store: Store;
  readonly #credentials: Credentials | undefined;
  readonly #wallMs: () => number;
  readonly #requireAdmission: () => void;
  readonly #passwords: PasswordChecks | undefined;

  constructor({ store, credentials, wallMs, requireAdmission }: MemberAuthenticatorOptions) {
    this.#store = store;
    this.#credentials = credentials;
    this.#wallMs = wallMs;
    this.#requireAdmission = requireAdmission;
    this.#passwords = credentials === undefined ? undefined : new PasswordChecks(credentials);
  }

  identify({ token, basic, commonName }: CallerCredentials): Caller | Promise<Caller> {
    const view = this.#store.auth();
    if (view.enabled && token === undefined && basic !== undefined) {
      return this.#identifyByPassword(view, basic);
    }
    return this.#whenVerified(token, (verification) => {
      const caller = this.identifyByToken({ token, commonName }, verification);
      this.#refuseExpired(caller.identity);
      return caller;
    });
  }

  verifyToken(token: string | undefined): Verification | Promise<Verification> | undefined {
    const tokens = this.#credentials?.tokens;
    return token !== undefined && tokens && 'verify' in tokens ? tokens.verify(token) : undefined;
  }

  #whenVerified<Result>(
    token: string | undefined,
    use: (verification: Verification | undefined) => Result,
  ): Result | Promise<Result> {
    const verification = this.verifyToken(token);
    return verification instanceof Promise ? verification.then(use) : use(verification);
  }

  identifyByToken(
    { token, commonName }: Omit<CallerCredentials, 'basic'>,
    verification?: Verification,
  ): Caller {
    const view = this.#store.auth();
    if (view.enabled && token !== undefined) {
      const { user, revision, expiresAtMs } = this.#signedClaims(token, view, verification);
      return { name: user, identity: { user, revision, expiresAtMs }, permits: undefined };
    }
    if (commonName === undefined || commonName === '') return anyone;
    const identity = { user: commonName, revision: undefined, expiresAtMs: undefined };
    return { name: commonName, identity, permits: undefined };
  }

  async #identifyByPassword(
    view: AuthView,
    { name, password }: { readonly name: string; readonly password: string },
  ): Promise<Caller> {
    const revision = await this.#checkPassword(view, name, password);
    return { name, identity: { user: name, revision, expiresAtMs: undefined }, permits: undefined };
  }

  async login(name: string, password: string): Promise<Login> {
    const revision = await this.#checkPassword(this.#requireAuthView(), name, password);
    return { name, ...(await this.#issue(name, revision)) };
  }

  ticketOf({ identity }: Caller, purpose: string): Ticket {
    const view = this.#requireAuthView();
    if (identity === undefined) throw new RequestError('user_name_empty');
    if (this.#credentials === undefined) throw noCredentialsError();
    const { tickets } = this.#credentials;
    const { user, revision = view.revision } = identity;
    const { expiresAtMs = this.#wallMs() + tickets.ttlMs } = identity;
    const ticket = tickets.issue(
      { user, revision, expiresAtMs, salt: saltOf(view, user) },
      ticketSecret(view, purpose),
    );
    if (ticket === undefined) throw noCredentialsError();
    return { ticket, expiresInMs: Math.max(0, expiresAtMs - this.#wallMs()) };
  }

  identifyByTicket(ticket: string, purpose: string): Caller {
    const view = this.#store.auth();
    if (!view.enabled) return anyone;
    const secret = ticketSecret(view, purpose);
    const identity = this.#validateClaims(this.#credentials?.tickets.read(ticket, secret), view);
    this.#refuseExpired(identity);
    return { name: identity.user, identity, permits: undefined };
  }

  loginOf(token: string): Login | Promise<Login> {
    return this.#whenVerified(token, (verification) => {
      const claims = this.#signedClaims(token, this.#requireAuthView(), verification);
      this.#refuseExpired(claims);
      const expiresInMs = Math.max(0, claims.expiresAtMs - this.#wallMs());
      return { name: claims.user, token, expiresInMs };
    });
  }

  get isEnabled(): boolean {
    return this.#store.auth().enabled;
  }

  requireEnabled(): void {
    this.#requireAuthView();
  }

  #requireAuthView(): AuthView {
    const view = this.#store.auth();
    if (view.enabled) return view;
    if (this.#store.status().isAwaitingData) throw unavailableError('no_data');
    this.#requireAdmission();
    throw new RequestError('auth_not_enabled');
  }

  /**
   * Returns the claims of a token, which may have expired.
   * @throws RequestError `invalid_auth_token` if the token is invalid or was issued before the last
   * password change.
   */
  #signedClaims(
    token: string,
    view: AuthView,
    verification: Verification | undefined,
  ): TokenClaims {
    const tokens = this.#credentials?.tokens;
    const claims =
      tokens && 'read' in tokens ? tokens.read(token, view.secret) : verification?.claims;
    return this.#validateClaims(claims, view);
  }

  #validateClaims(claims: TokenClaims | undefined, view: AuthView): TokenClaims {
    const user = claims && view.user(claims.user);
    if (claims === undefined || user === undefined || user.passwordRevision > claims.revision) {
      throw new RequestError('invalid_auth_token');
    }
    if (claims.salt !== undefined && claims.salt !== saltOf(view, claims.user))
      throw new RequestError('invalid_auth_token');
    return claims;
  }

  #refuseExpired(claims: Pick<Identity, 'expiresAtMs'> | undefined): void {
    const until = claims?.expiresAtMs;
    if (until !== undefined && until <= this.#wallMs())
      throw new RequestError('invalid_auth_token');
  }

  /**
   * Resolves with the auth revision at which the password was correct.
   * @throws RequestError (rejects) `auth_failed`, `too_many_requests`.
   */
  async #checkPassword(view: AuthView, name: string, password: string): Promise<number> {
    // Read the auth revision first, so that a password change during the check invalidates the
    // login.
    const { revision } = view;
    const isCorrect = await this.#passwords?.check(view.user(name), name, password);
    if (isCorrect !== true) throw new RequestError('auth_failed');
    return revision;
  }

  async hash(password: string): Promise<string> {
    checkPasswordLength(password);
    if (this.#passwords === undefined) throw noCredentialsError();
    return this.#passwords.hash(password);
  }

  async #issue(user: string, revision: number): Promise<Omit<Login, 'name'>> {
    const { tokens } = this.#credentials ?? {};
    if (tokens === undefined) throw noCredentialsError();
    const view = this.#store.auth();
    const expiresAtMs = this.#wallMs() + tokens.ttlMs;
    const token = await tokens.issue(
      { user, revision, expiresAtMs, salt: saltOf(view, user) },
      view.secret,
    );
    if (token === undefined) {
      throw new RequestError(
        'invalid_auth_management',
        'etcdserver: invalid auth management; this member has no private key for signing tokens. Set one with --auth-token ... priv-key=',
      );
    }
    return { token, expiresInMs: tokens.ttlMs };
  }

  generateSecret(): string {
    if (this.#credentials === undefined) throw noCredentialsError();
    return this.#credentials.generateSecret();
  }
}

/**
 * Returns half of the salt in the user's bcrypt hash, which is random and tells nothing about the
 * password.
 */
function saltOf(view: AuthView, name: string): string | undefined {
  return view.user(name)?.passwordHash.slice(7, 18);
}

/**
 * Derives a signing secret for each purpose, so that a ticket can't be used as a token or for
 * another purpose.
 */
function ticketSecret({ secret }: AuthView, purpose: string): string {
  return `${secret} ${purpose}`;
}

function noCredentialsError(): RequestError {
  return new RequestError(
    'invalid_auth_management',
    'etcdserver: invalid auth management; this member was started without the credentials needed to verify passwords and tokens',
  );
}
