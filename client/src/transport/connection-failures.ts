import { UnavailableError } from '../errors/errors.ts';

/** The failures for which callers give specific advice. */
export type ConnectionFault =
  /** A member refused the connection, and the reason says what to do next. */
  | 'refused'
  | 'reset'
  /** The server's certificate is from another CA. */
  | 'untrusted'
  /** The server's certificate does not cover the endpoint's host. */
  | 'misnamed'
  /** The member belongs to a different cluster. */
  | 'foreign';

export interface ConnectionFailure {
  /** A short description of the failure, without the endpoint's address. */
  readonly reason: string;
  /** @internal */
  readonly fault?: ConnectionFault | undefined;
}

/** The last failure of each endpoint. */
export type Failures = readonly (readonly [endpoint: string, failure: ConnectionFailure])[];

/** Returns "a: refused; b: timed out". */
export function describeFailures(failures: Failures): string {
  return failures.map(([endpoint, { reason }]) => `${endpoint}: ${reason}`).join('; ');
}

/**
 * Returns an error that lists the failures in its message and also carries them as data for the
 * CLI.
 */
export function unavailable(message: string, failures: Failures): UnavailableError {
  const why = describeFailures(failures);
  const error = new UnavailableError(why === '' ? message : `${message} (${why})`);
  return Object.defineProperty(error, 'failures', { value: failures });
}
