/** Waits for the open requests that a reboot would interrupt. */
import type { OnWait } from '../agent/host.ts';
import { durationText } from '../policy/duration-text.ts';
import { namesText } from '../system/format-text.ts';
import { type OpenRequest, type PollClock, pollUntil } from './balancer.ts';

export interface RequestWatch {
  /** Lists the open requests. @throws Error if they cannot be listed. */
  readonly list: () => Promise<readonly OpenRequest[]>;
  readonly time: PollClock;
  readonly signal: AbortSignal;
}

/**
 * How long to wait for stray traffic on a drained host to end. A health check keeps a connection
 * open for a moment, and HAProxy forgets the drain for two seconds after a reload.
 */
const transientMs = 5_000;

/**
 * Waits until no requests are open.
 * @returns the IDs of long-lived requests, which stayed open from the start until the deadline.
 */
export async function awaitRequests(
  { list, time, signal }: RequestWatch,
  { withinMs, onWait, log }: { withinMs: number; onWait: OnWait; log: (line: string) => void },
): Promise<ReadonlySet<string>> {
  let open = await list();
  if (open.length === 0) return new Set();
  const first = new Set(open.map(({ id }) => id));
  const isIdle = async (): Promise<boolean> => {
    open = await list();
    return open.length === 0;
  };
  await onWait({ what: requestsText(open), ms: withinMs });
  if (!(await pollUntil(isIdle, { time, withinMs, signal })) && !signal.aborted)
    log(
      `the drain timed out after ${durationText(withinMs)} waiting for ${requestsText(open)}; continuing anyway`,
    );
  return new Set(open.map(({ id }) => id).filter((id) => first.has(id)));
}

/**
 * Describes the traffic that a drained host still has. Returns undefined as soon as only the
 * long-lived requests remain open.
 */
export async function whyInUse(
  { list, time, signal }: RequestWatch,
  longLived: ReadonlySet<string>,
): Promise<string | undefined> {
  let others: readonly OpenRequest[] = [];
  const isIdle = async (): Promise<boolean> => {
    others = (await list()).filter(({ id }) => !longLived.has(id));
    return others.length === 0;
  };
  if (await pollUntil(isIdle, { time, withinMs: transientMs, signal })) return undefined;
  return signal.aborted
    ? 'aborted'
    : `the host is still in use after the drain: ${requestsText(others)}`;
}

/**
 * Summarizes open requests, as in `2 requests to web/web-1, 1 connection to port 8080 from
 * 10.0.0.1`.
 */
function requestsText(all: readonly OpenRequest[]): string {
  const counts = new Map<string, number>();
  for (const { what } of all) counts.set(what, (counts.get(what) ?? 0) + 1);
  return namesText(
    [...counts].map(([what, count]) => `${count} ${count === 1 ? what.replace(/s\b/, '') : what}`),
  );
}
