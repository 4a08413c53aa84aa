import { AmbiguousError, type Client, DeadlineError, UnavailableError } from '@lockstep/client';
import { outageOf } from '@lockstep/client/internal';
import { isOutage } from '../errors.ts';

/**
 * Returns the error for a task that didn't get its lock. A call that an outage ended fails like any
 * write, so its message has to rule out that the write was the task's own. The class stays the same.
 * It says nothing about retrying, because a job that was half done may record it as its error.
 */
export function neverStartedError(
  error: unknown,
  client: Client,
  lockName: string,
  { signal, timeoutMs }: { signal?: AbortSignal | undefined; timeoutMs?: number | undefined },
): unknown {
  if (!(error instanceof Error) || !isOutage(error) || error === signal?.reason) return error;
  if (error instanceof DeadlineError && timeoutMs !== undefined) return error;
  const explain = (why: string): string =>
    `the lock ${JSON.stringify(lockName)} could not be acquired, so the function that needs it was not called: ${why}`;
  // Requests that wait for the same session share its error, so don't modify it.
  if (error instanceof AmbiguousError) {
    const why = outageOf(client, Infinity) ?? 'the cluster did not respond in time';
    return new AmbiguousError(explain(why), error.cause);
  }
  const Kind = error instanceof DeadlineError ? DeadlineError : UnavailableError;
  const explained = new Kind(explain(error.message), error.cause);
  const failures = Object.getOwnPropertyDescriptor(error, 'failures');
  return failures ? Object.defineProperty(explained, 'failures', failures) : explained;
}
