import type { Verification } from '../../io-interfaces.ts';
import type { Caller } from '../caller.ts';

export interface CallerCredentials {
  readonly token?: string | undefined;
  readonly basic?: { readonly name: string; readonly password: string } | undefined;
  /** The common name in the client certificate, as verified by the TLS handshake. */
  readonly commonName?: string | undefined;
}

export interface Ticket {
  readonly ticket: string;
  readonly expiresInMs: number;
}

export interface Login {
  readonly name: string;
  readonly token: string;
  readonly expiresInMs: number;
}

/** Creates password hashes and token-signing secrets. */
export interface UserSecrets {
  /**
   * Returns the hash of a new password.
   * @throws RequestError (rejects) `invalid_params`, `too_many_requests`.
   */
  hash(password: string): Promise<string>;
  /**
   * Returns a new secret for signing the tokens of all members.
   * @throws RequestError `invalid_auth_management`.
   */
  generateSecret(): string;
}

/**
 * Identifies callers by token, password or certificate. Their permissions are checked for each
 * request.
 */
export interface Authenticator {
  readonly isEnabled: boolean;
  /**
   * Identifies the caller. A token takes precedence over a password, and a password over a
   * certificate. While authentication is disabled, only the certificate is used: it is still valid
   * for the connection when authentication is enabled.
   * @throws RequestError (or rejects) `invalid_auth_token`; rejects with `auth_failed` or
   * `too_many_requests`.
   */
  identify(presented: CallerCredentials): Caller | Promise<Caller>;
  /**
   * Checks a JWT's signature for {@link identifyByToken}, which is synchronous. Returns undefined
   * for other kinds of tokens. Never rejects.
   */
  verifyToken?(token: string | undefined): Verification | Promise<Verification> | undefined;
  /**
   * Identifies the caller of a request without a password. An expired token still identifies its
   * user, but the service then refuses all requests except lease renewals.
   * @throws RequestError `invalid_auth_token`.
   */
  identifyByToken(presented: Omit<CallerCredentials, 'basic'>, verification?: Verification): Caller;
  /**
   * Checks a password and issues a token.
   * @throws RequestError (rejects) `auth_not_enabled`, `auth_failed`, `too_many_requests`,
   * `invalid_auth_management`.
   */
  login(name: string, password: string): Promise<Login>;
  /**
   * Returns the login of a valid token.
   * @throws RequestError `auth_not_enabled`, `invalid_auth_token`.
   */
  loginOf(token: string): Login | Promise<Login>;
  /**
   * Returns a ticket that identifies the caller in URLs, for one purpose and for as long as its
   * token.
   * @throws RequestError `auth_not_enabled`, `user_name_empty`.
   */
  ticketOf(caller: Caller, purpose: string): Ticket;
  /**
   * Identifies the caller by a ticket, which is ignored while authentication is disabled.
   * @throws RequestError `invalid_auth_token` if the ticket is invalid or was issued for another
   * purpose.
   */
  identifyByTicket(ticket: string, purpose: string): Caller;
  /** @throws RequestError `auth_not_enabled`. */
  requireEnabled(): void;
}
