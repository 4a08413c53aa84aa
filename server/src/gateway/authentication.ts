import { createHmac, randomBytes } from 'node:crypto';
import { RequestError } from '@lockstep/client/internal/protocol';
import { Auth } from '../etcd/gen/rpc_pb.ts';
import type {
  Authenticator,
  CallerCredentials,
  Login,
  Ticket,
} from '../service/auth/authenticator.ts';
import { SharedCalls } from '../service/auth/shared-calls.ts';
import type { UpstreamUser } from '../service/caller.ts';
import { anyone, type Caller } from '../service/caller.ts';
import { GatewayTokens, type ParsedToken } from './auth-tokens.ts';
import type { UpstreamCalls } from './upstream-types.ts';

/** The lifetime of etcd's simple tokens, which restarts with each use. */
const simpleTokenMs = 300_000;
/** Log in again if a token has been unused for this long, before it expires. */
const unusedMsMax = simpleTokenMs / 2;
/** Log in again this long before a JWT expires. */
const expiryMarginMs = 5_000;
/** How many logins are cached for requests that carry a password. */
const cachedLoginsMax = 1_000;
/** Maximum concurrent logins. Each costs an etcd member a tenth of a second. */
const runningMax = 64;

export interface UpstreamAuthenticationOptions {
  readonly calls: UpstreamCalls;
  /** Returns whether the cluster has authentication enabled, as far as the gateway knows. */
  readonly isAuthEnabled: () => boolean;
  readonly wallMs: () => number;
}

interface CachedLogin {
  readonly user: Promise<UpstreamUser>;
  token: string | undefined;
  /** When the login must be repeated, in milliseconds since 1970. */
  repeatAtMs: number;
}

/**
 * Identifies callers as users of the upstream cluster, which verifies each request's token. Client
 * certificates can't be forwarded, so they don't identify a caller.
 */
export class UpstreamAuthentication implements Authenticator {
  readonly #calls: UpstreamCalls;
  readonly #isAuthEnabled: () => boolean;
  readonly #wallMs: () => number;
  readonly #tokens = new GatewayTokens();
  readonly #fingerprintKey = randomBytes(32);
  /** Cached logins, keyed by a fingerprint of the name and password, least recently used first. */
  readonly #logins = new Map<string, CachedLogin>();
  readonly #pending = new SharedCalls<UpstreamUser>();
  #running = 0;

  constructor({ calls, isAuthEnabled, wallMs }: UpstreamAuthenticationOptions) {
    this.#calls = calls;
    this.#isAuthEnabled = isAuthEnabled;
    this.#wallMs = wallMs;
  }

  get isEnabled(): boolean {
    return this.#isAuthEnabled();
  }

  /**
   * Does nothing: the cluster refuses a login while authentication is disabled, and this gateway
   * may not know yet.
   */
  requireEnabled(): void {}

  identify({ token, basic }: CallerCredentials): Caller | Promise<Caller> {
    if (token !== undefined || basic === undefined) return this.identifyByToken({ token });
    return this.#identifyByPassword(basic.name, basic.password);
  }

  identifyByToken({ token }: Omit<CallerCredentials, 'basic'>): Caller {
    if (token === undefined) return anyone;
    const read = this.#tokens.read(token);
    if (read !== undefined) return callerOf(read.user, read.expiresAtMs);
    if (this.#isAuthEnabled()) throw new RequestError('invalid_auth_token');
    return anyone;
  }

  async #identifyByPassword(name: string, password: string): Promise<Caller> {
    try {
      const login = await this.#cachedLogin(name, password);
      const user = {
        ...login,
        logInAgain: async () => {
          user.token = (await this.#cachedLogin(name, password)).token;
        },
      };
      return callerOf(user, undefined);
    } catch (error) {
      if (error instanceof RequestError && error.code === 'auth_not_enabled') return anyone;
      throw error;
    }
  }

  /**
   * Returns the cached login for these credentials, or logs in. Concurrent requests share one
   * login.
   */
  #cachedLogin(name: string, password: string): Promise<UpstreamUser> {
    const fingerprint = this.#fingerprintOf(name, password);
    const known = this.#logins.get(fingerprint);
    this.#logins.delete(fingerprint);
    const now = this.#wallMs();
    if (known !== undefined && now < known.repeatAtMs) {
      this.#logins.set(fingerprint, known);
      if (known.token !== undefined) known.repeatAtMs = this.#nextLoginAtMs(known.token);
      return known.user;
    }
    const user = this.#logIn(name, password);
    const login: CachedLogin = { user, token: undefined, repeatAtMs: now + unusedMsMax };
    this.#logins.set(fingerprint, login);
    const [oldest] = this.#logins.keys();
    if (this.#logins.size > cachedLoginsMax && oldest !== undefined) this.#logins.delete(oldest);
    user.then(
      ({ token }) => {
        login.token = token;
        login.repeatAtMs = this.#nextLoginAtMs(token);
      },
      () => {
        if (this.#logins.get(fingerprint) === login) this.#logins.delete(fingerprint);
      },
    );
    return user;
  }

  /** Returns when to log in again, given that the token is being used now. */
  #nextLoginAtMs(token: string): number {
    const { expiresAtMs } = this.#parseToken(token);
    return expiresAtMs === undefined ? this.#wallMs() + unusedMsMax : expiresAtMs - expiryMarginMs;
  }

  /**
   * Drops the cached login of a user whose token the cluster rejected, so that the next request
   * logs in again.
   */
  forget({ token }: UpstreamUser): void {
    for (const [fingerprint, login] of this.#logins) {
      if (login.token === token) this.#logins.delete(fingerprint);
    }
  }

  #fingerprintOf(name: string, password: string): string {
    const text = JSON.stringify([name, password]);
    return createHmac('sha256', this.#fingerprintKey).update(text).digest('base64');
  }

  async #logIn(name: string, password: string): Promise<UpstreamUser> {
    const fingerprint = this.#fingerprintOf(name, password);
    return { ...(await this.#pending.run(fingerprint, () => this.#authenticate(name, password))) };
  }

  async #authenticate(name: string, password: string): Promise<UpstreamUser> {
    if (this.#running >= runningMax) {
      throw new RequestError(
        'too_many_requests',
        `etcdserver: too many requests; ${runningMax} logins are already in progress. Try again, or log in once and reuse the auth token`,
      );
    }
    this.#running++;
    try {
      const request = { name, password };
      const { token } = await this.#calls.call(Auth.method.authenticate, request, undefined);
      return { name, token };
    } catch (error) {
      // Report etcd's special error for certificate-only users as an ordinary failed login.
      const isWithoutPassword = error instanceof Error && /no password user/.test(error.message);
      throw isWithoutPassword ? new RequestError('auth_failed') : error;
    } finally {
      this.#running--;
    }
  }

  async login(name: string, password: string): Promise<Login> {
    const user = await this.#logIn(name, password);
    return this.#loginOf(user, this.#parseToken(user.token).expiresAtMs);
  }

  async loginOf(token: string): Promise<Login> {
    if (!this.#isAuthEnabled()) throw new RequestError('auth_not_enabled');
    const { user, claimedName, expiresAtMs } = this.#parseToken(token);
    await this.#verify(user, claimedName);
    const name = claimedName ?? user.name;
    if (claimedName === undefined) return { name, token, expiresInMs: simpleTokenMs };
    return this.#loginOf({ name, token: user.token }, expiresAtMs);
  }

  #loginOf(user: UpstreamUser, expiresAtMs: number | undefined): Login {
    const expiresInMs = this.#remainingMs(expiresAtMs);
    return { name: user.name, token: this.#tokens.issue(user), expiresInMs };
  }

  #remainingMs(expiresAtMs: number | undefined): number {
    return expiresAtMs === undefined ? simpleTokenMs : Math.max(0, expiresAtMs - this.#wallMs());
  }

  /**
   * Verifies a token and its claimed name by reading that user's roles, which only the user and
   * root may do.
   * @throws RequestError (rejects) `invalid_auth_token` if the token is invalid or belongs to
   * another user.
   */
  async #verify(user: UpstreamUser, claimedName: string | undefined): Promise<void> {
    try {
      await this.#calls.call(Auth.method.userGet, { name: claimedName ?? user.name }, user);
    } catch (error) {
      const code = error instanceof RequestError ? error.code : undefined;
      const isOther = code === 'permission_denied' || code === 'user_not_found';
      if (!isOther) throw error;
      // The token itself is valid, so reject it only if it claimed a name, which must be wrong.
      if (claimedName !== undefined) throw new RequestError('invalid_auth_token');
    }
  }

  /** @throws RequestError `invalid_auth_token`. */
  #parseToken(token: string): ParsedToken {
    const read = this.#tokens.read(token);
    if (read === undefined) throw new RequestError('invalid_auth_token');
    return read;
  }

  ticketOf({ upstreamUser, identity }: Caller, purpose: string): Ticket {
    if (!this.#isAuthEnabled()) throw new RequestError('auth_not_enabled');
    if (upstreamUser === undefined) throw new RequestError('user_name_empty');
    const expiresInMs = this.#remainingMs(identity?.expiresAtMs);
    const claims = { ...upstreamUser, expiresAtMs: this.#wallMs() + expiresInMs };
    return { ticket: this.#tokens.issueTicket(claims, purpose), expiresInMs };
  }

  identifyByTicket(ticket: string, purpose: string): Caller {
    if (!this.#isAuthEnabled()) return anyone;
    const claims = this.#tokens.readTicket(ticket, purpose);
    if (claims === undefined || claims.expiresAtMs <= this.#wallMs()) {
      throw new RequestError('invalid_auth_token');
    }
    const { name, token, expiresAtMs } = claims;
    return callerOf({ name, token }, expiresAtMs);
  }
}

/**
 * Returns the caller for an upstream user. Revision 0 only marks the identity as coming from a
 * token rather than a certificate; the cluster checks the token itself.
 */
function callerOf(user: UpstreamUser, expiresAtMs: number | undefined): Caller {
  const identity = { user: user.name, revision: 0, expiresAtMs };
  return { name: user.name, identity, permits: undefined, upstreamUser: user };
}
