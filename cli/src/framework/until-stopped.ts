import type { Client } from '@lockstep/client';
import type { Context } from './context.ts';
import { exitCodes } from './failure.ts';
import { type StopSignal, warn } from './io.ts';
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

/**
 * Limits the distinct reasons reported per outage, because several endpoints can fail in many
 * combinations.
 */
const reasonsMax = 10;

/**
 * Reports lost connections and failed reconnects. Without this, an outage would look like a watch
 * with no events.
 */
async function reportDisconnects({ io }: Context, client: Client): Promise<void> {
  let lost: boolean | undefined;
  let said = new Set<string | undefined>();
  for await (const { state, endpoint, reason } of client.connections()) {
    if (state === 'connected') {
      if (lost === true) warn(io, `reconnected to ${endpoint}`);
      lost = false;
    } else if (state === 'connecting' && lost === false) {
      lost = true;
      said = new Set([undefined, reason]);
      warn(io, `connection lost (${reason}); reconnecting`);
    } else if (state === 'connecting' && lost && !said.has(reason) && said.size < reasonsMax) {
      said.add(reason);
      warn(io, `still not connected (${reason})`);
    }
  }
}

export function untilAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
