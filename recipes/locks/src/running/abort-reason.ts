import { LeaseLostError } from '@lockstep/client';
import { LockLostError } from '../errors.ts';

/** Returns true if the error is, or is caused by, the reason of the signal. */
export function isCausedByAbort(error: unknown, { aborted, reason }: AbortSignal): boolean {
  if (!aborted) return false;
  if (error instanceof LockLostError || error instanceof LeaseLostError) return true;
  return error === reason || (error instanceof Error && error.cause === reason);
}
