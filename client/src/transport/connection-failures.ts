import { UnavailableError } from '../errors/errors.ts';

/** The faults that callers answer with advice of their own. */
export type ConnectionFault =
  /** A member refused the connection, and the reason contains its next step. */
  | 'refused'
  | 'reset'
  /** The server's certificate is from another CA. */
  | 'untrusted'
  /** The server's certificate does not cover the endpoint's host. */
  | 'misnamed'
  /** The member belongs to another cluster than the client. */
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

/** Returns an error that lists the failures in its message, and has them as data for the command. */
export function unavailable(message: string, failures: Failures): UnavailableError {
  const why = describeFailures(failures);
  const error = new UnavailableError(why === '' ? message : `${message} (${why})`);
  return Object.defineProperty(error, 'failures', { value: failures });
}
