/** Keeps a gateway from lending its certificate to anonymous callers. */
import pRetry from 'p-retry';
import type { Clock } from '../io-interfaces.ts';
import type { Closers } from './client-port.ts';
import type { UpstreamService } from './upstream-service.ts';

const checkMs = 1_000;

interface Dependencies {
  readonly clock: Clock;
  readonly closers: Closers;
  /** Called if authentication is disabled later. */
  readonly fail: (reason: Error) => void;
}

/**
 * Resolves once the upstream cluster has answered that it has users, and then follows the gateway's
 * regular polls.
 * @throws Error (rejects) with `reason` if it has none.
 */
export async function requireUpstreamUsers(
  upstream: Pick<UpstreamService, 'hasUsers' | 'service'>,
  reason: string,
  { clock, closers, fail }: Dependencies,
): Promise<void> {
  const closing = new AbortController();
  closers.push(async () => closing.abort());
  const retries = { retries: Infinity, minTimeout: 100, maxTimeout: checkMs };
  if (!(await pRetry(upstream.hasUsers, { ...retries, signal: closing.signal })))
    throw new Error(reason);
  const stop = clock.every(checkMs, () => {
    if (!upstream.service.authentication.isEnabled) fail(new Error(reason));
  });
  closers.push(async () => stop());
}
