import { formatRequest } from '../../protocol/index.ts';
import type { Clock } from '../base/clock.ts';
import { isObject } from '../base/is-object.ts';

export type ClientAuth =
  | { readonly name: string; readonly password: string }
  /**
   * An auth token from an earlier login, or one signed with the cluster's key. It is not renewed
   * automatically.
   */
  | { readonly token: string };

/** The request id of logins; other calls use ids from 1. */
export const loginId = 0;

/** Errors after which a call may succeed with a new login. */
const authenticationErrors: ReadonlySet<unknown> = new Set([
  'user_name_empty',
  'invalid_auth_token',
]);
/** Minimum remaining lifetime for using a token on a new connection. */
const tokenMsMin = 5_000;
/** Fraction of the token's lifetime after which it is renewed. */
const renewAfter = 0.8;
const retryMs = 500;
/**
 * For this long after a rejected login, calls fail with the login's error. The next call then logs
 * in again, because the user may exist by then.
 */
const rejectionCooldownMs = 5_000;
/** How often the credentials callback is polled after a rejected login. */
const credentialPollMs = 1_000;

/**
 * Authenticates each connection before its first call; the member delays calls that arrive during a
 * login. Logs in again before the token expires and after the member has rejected it.
 */
export class Login {
  readonly #read: (() => Promise<ClientAuth | undefined>) | undefined;
  #auth: ClientAuth | undefined;
  readonly #clock: Clock;
  readonly #send: (frame: string) => void;
  /** The token of the last login. Reusing it saves the member a password check. */
  #token: { readonly text: string; readonly expiresAt: number } | undefined;
  #inProgress = false;
  #loginError: unknown;
  #cancelNext: () => void = () => {};

  /**
   * @param auth the credentials, or a callback that is called by {@link load} and before each
   * further login on the same connection.
   */
  constructor(
    auth: ClientAuth | (() => Promise<ClientAuth | undefined>),
    clock: Clock,
    send: (frame: string) => void,
  ) {
    if (typeof auth === 'function') this.#read = auth;
    else this.#auth = auth;
    this.#clock = clock;
    this.#send = send;
  }

  /** Reads the credentials. Must be called before {@link up} if they are returned by a function. */
  async load(): Promise<void> {
    if (this.#read === undefined) return;
    const auth = await this.#read();
    if (JSON.stringify(auth) !== JSON.stringify(this.#auth)) this.#token = undefined;
    this.#auth = auth;
  }

  up(): void {
    this.#logIn();
  }

  down(): void {
    this.#inProgress = false;
    this.#loginError = undefined;
    this.#cancelNext();
  }

  reply(result: unknown, error: unknown): void {
    this.#inProgress = false;
    if (error === undefined) return this.#onLoggedIn(isObject(result) ? result : {});
    const { code, retryable } = dataOf(error);
    if (code === 'auth_not_enabled') return;
    if (code === 'invalid_auth_token' && this.#token !== undefined && this.#isRenewable()) {
      this.#token = undefined;
      this.#renew();
    } else if (retryable === true) {
      this.#schedule(retryMs, () => this.#renew());
    } else {
      this.#loginError = error;
      const end = this.#clock.now() + rejectionCooldownMs;
      if (this.#read === undefined)
        this.#schedule(rejectionCooldownMs, () => this.#clearLoginError());
      else this.#pollCredentials(this.#read, end);
    }
  }

  #clearLoginError(): void {
    this.#loginError = undefined;
  }

  /**
   * After a rejected login, polls `read` until it returns different credentials or `end` is
   * reached.
   */
  #pollCredentials(read: () => Promise<ClientAuth | undefined>, end: number): void {
    const rejected = JSON.stringify(this.#auth);
    this.#schedule(Math.min(credentialPollMs, end - this.#clock.now()), async () => {
      const given = await read().catch(() => undefined);
      if (this.#loginError === undefined || this.#inProgress) return;
      if (given !== undefined && JSON.stringify(given) !== rejected) this.#renew();
      else if (this.#clock.now() < end) this.#pollCredentials(read, end);
      else this.#clearLoginError();
    });
  }

  /**
   * Replaces authentication errors of calls: with the error of a rejected login, or with a
   * retryable error while a new login is pending. Returns other errors unchanged.
   */
  translate(error: unknown): unknown {
    if (!isObject(error) || !authenticationErrors.has(dataOf(error).code)) return error;
    if (this.#loginError !== undefined) return this.#loginError;
    if (!this.#inProgress) {
      this.#token = undefined;
      this.#renew();
    }
    return { ...error, data: { ...dataOf(error), retryable: true } };
  }

  #onLoggedIn({ token, expiresInMs }: Record<string, unknown>): void {
    if (typeof token !== 'string' || typeof expiresInMs !== 'number') return;
    this.#token = { text: token, expiresAt: this.#clock.now() + expiresInMs };
    if (!this.#isRenewable()) return;
    this.#schedule(Math.max(1_000, expiresInMs * renewAfter), () => {
      this.#token = undefined;
      this.#renew();
    });
  }

  #isRenewable(): boolean {
    return this.#read !== undefined || !('token' in (this.#auth ?? {}));
  }

  #schedule(ms: number, run: () => void): void {
    this.#cancelNext();
    this.#cancelNext = this.#clock.after(ms, run);
  }

  /** Logs in again, with new credentials if a function returns them. */
  #renew(): void {
    if (this.#read === undefined) return this.#logIn();
    this.#inProgress = true;
    this.load().then(
      () => {
        if (this.#inProgress) this.#logIn();
      },
      ({ message }: Error) => {
        if (!this.#inProgress) return;
        this.#inProgress = false;
        const data = { code: 'auth_failed', retryable: true, ambiguous: false };
        this.#loginError = { message, data };
        this.#schedule(retryMs, () => this.#renew());
      },
    );
  }

  #logIn(): void {
    this.#inProgress = true;
    this.#loginError = undefined;
    this.#cancelNext();
    const known = this.#token;
    const isValid = known !== undefined && known.expiresAt - this.#clock.now() > tokenMsMin;
    const params = isValid ? { token: known.text } : this.#auth;
    if (params !== undefined) this.#send(formatRequest(loginId, 'auth.login', params));
  }
}

function dataOf(error: unknown): Record<string, unknown> {
  return isObject(error) && isObject(error.data) ? error.data : {};
}
