import type { Client } from '@lockstep/client';
import type { Context } from './context.ts';
import { exitCodes } from './failure.ts';
import type { StopSignal } from './io.ts';
import { reportDisconnects, reportMemberProblems } from './report-outages.ts';
import { withClient } from './with-client.ts';

/** Runs `use` until it returns or a stop signal arrives. The exit code is 0 after a signal. */
export async function untilStopped(
  context: Context,
  use: (client: Client, signal: AbortSignal) => Promise<number>,
  onSignal: (signal: StopSignal) => void = () => {},
): Promise<number> {
  const stop = new AbortController();
  const release = context.io.onStop((signal) => {
    onSignal(signal);
    stop.abort();
  });
  try {
    return await withClient(
      context,
      (client) => {
        reportDisconnects(context, client).catch(() => {}); // Rejects when the client is closed.
        void reportMemberProblems(context, client);
        return use(client, stop.signal);
      },
      { learnEndpoints: true },
    );
  } catch (error) {
    if (stop.signal.aborted) return exitCodes.ok;
    throw error;
  } finally {
    release();
  }
}

export function untilAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
