import { AmbiguousError, DeadlineError, DeniedError, UnavailableError } from '@lockstep/client';
import { messageOf } from '@lockstep/client/internal';

/** Returns whether a request failed without effect because the cluster didn't respond. */
export function isOutage(error: unknown): boolean {
  return (
    error instanceof UnavailableError ||
    (error instanceof DeadlineError && error.waitedFor === 'store')
  );
}

/**
 * Converts an error to a sentence.
 * @param action what was attempted, for the message "You are not allowed to ..." if a permission is
 * missing.
 */
export function failureText(error: unknown, action?: string): string {
  if (action !== undefined && error instanceof DeniedError && error.code === 'permission_denied') {
    const why = error.missing ? `you need ${error.missing}` : 'none of your roles permit it';
    return `You are not allowed to ${action}: ${why}.`;
  }
  // The client's own messages name protocol methods and server flags.
  if (error instanceof AmbiguousError)
    return 'The cluster did not confirm the change. It may still take effect, so check before you retry.';
  if (isOutage(error))
    return 'The cluster did not respond because it is unreachable, overloaded or has lost quorum. Try again once it has recovered.';
  const text = messageOf(error);
  // Capitalize the first word, unless it looks like a key name.
  const sentence = text.replace(/^[a-z](?=[a-z]*(?:[ ,]|$))/, (first) => first.toUpperCase());
  return /[.!?]$/.test(sentence) ? sentence : `${sentence}.`;
}
