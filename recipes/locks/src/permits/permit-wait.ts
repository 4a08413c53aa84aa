import { LinkedController } from '@lockstep/client/internal';
import { type QueueEntry, type TurnOptions, traceWait } from '../queue/queue-entry.ts';
import type { PermitWatch } from './permit-watch.ts';
import type { StoredLimit } from './semaphore-limit.ts';

/** Like {@link PermitWatch.untilFits}, but also reports the wait and the entry's position. */
export async function waitUntilFits(
  watch: PermitWatch,
  entry: QueueEntry,
  weight: number,
  { signal, onQueued, onBlocked: report }: TurnOptions,
): Promise<StoredLimit | undefined> {
  let onBlocked = (): void => {};
  const blocked = new Promise<'blocked'>((resolve) => {
    onBlocked = () => resolve('blocked');
  });
  const fits = watch.untilFits({ entry, weight, signal, onBlocked });
  if ((await Promise.race([fits, blocked])) !== 'blocked') return fits;
  report?.();
  const traced = traceWait(entry.rules.prefix, undefined, fits);
  if (onQueued === undefined) return traced;
  const reporting = new LinkedController(signal);
  try {
    const reported = reportPositions(entry, reporting.signal, onQueued);
    return await Promise.race([traced, reported.then(() => traced)]);
  } finally {
    reporting.abort();
  }
}

/**
 * Reports the waiter's position as it advances. Holders are not counted, so the first waiter has
 * position 1.
 */
async function reportPositions(
  entry: QueueEntry,
  signal: AbortSignal,
  onQueued: (position: number) => void,
): Promise<void> {
  await entry.waitForTurn({ signal, onQueued: (ahead) => onQueued(ahead + 1) });
  if (!signal.aborted) onQueued(1);
}
