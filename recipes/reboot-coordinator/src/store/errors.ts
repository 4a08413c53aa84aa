import { DeniedError, InvalidError, LockstepError, UnauthenticatedError } from '@lockstep/client';

/**
 * Thrown when an agent must not run on its host, because another machine has the same ID or the
 * host was decommissioned.
 */
export class HostRefusedError extends LockstepError {
  override readonly name = 'HostRefusedError';
  constructor(message: string) {
    super('invalid_params', message);
  }
}

/**
 * Returns the message for an error that will be retried. If access was denied, it names the
 * permissions that the user needs.
 */
export function retryErrorText(
  error: Error,
  permissions = 'read and write access to all keys that start with the fleet name ("reboot")',
): string {
  const { message } = error;
  if (error instanceof UnauthenticatedError) {
    return error.code === 'auth_failed'
      ? `${message}; restart this process with valid credentials`
      : `${message}; the store requires authentication, so restart this process with credentials`;
  }
  // Replace a permission error's message: it names a different key on each attempt, and the log
  // only suppresses identical messages.
  return error instanceof DeniedError
    ? `permission denied: the user needs ${permissions}`
    : message;
}

/** A rejection handler that treats an invalid record as a missing one. */
export function ignoreInvalid(error: unknown): undefined {
  if (!(error instanceof InvalidError)) throw error;
}
