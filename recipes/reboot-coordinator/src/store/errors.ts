import { DeniedError, LockstepError, UnauthenticatedError } from '@lockstep/client';

/** Thrown when an agent must not run for its host: another machine uses the same id, or the host was decommissioned. */
export class HostRefusedError extends LockstepError {
  override readonly name = 'HostRefusedError';
  constructor(message: string) {
    super('invalid_params', message);
  }
}

/**
 * Returns the message of an error that is retried, with a next step if the store has refused the user.
 * @param rights the rights that the user needs.
 */
export function troubleText(
  error: Error,
  rights = 'to read and write all keys that begin with the name of the fleet ("reboot")',
): string {
  const { message } = error;
  if (error instanceof UnauthenticatedError) {
    return error.code === 'auth_failed'
      ? `${message}: start this process again with another user or password`
      : `${message}: the store requires a login, start this process again with a user`;
  }
  // The error names the key, which differs with each attempt; logs drop only equal sentences.
  return error instanceof DeniedError ? `permission denied: the user needs ${rights}` : message;
}
