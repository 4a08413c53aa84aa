/** Deletes a session's keys in the background, retrying until the store can be reached. */
import { NoSpaceError, op, type Session } from '@lockstep/client';
import { inBackground, messageOf, warn, whenAborted } from '@lockstep/client/internal';
import { isOutage } from '../errors.ts';
import { Refusals } from './denied-writes.ts';

const retryMs = 1_000;
/** The delay before each removal. The last one is much longer than the timeout of a request. */
const removalDelaysMs = [0, 100, 1_000, 15_000];

/**
 * Deletes keys of a session in the background. Retries even after the session is lost, because a
 * cluster that recovers from an outage renews every lease, and the keys would block others for one
 * more TTL.
 */
export function removeUntilGone(session: Session, remove: () => Promise<unknown>): void {
  runLater(session, 0, remove);
}

/**
 * Deletes keys after a put with an unknown outcome. A deletion may overtake the put, so it is
 * repeated until it finds the keys.
 */
export function removeIfWritten(
  session: Session,
  keys: readonly string[],
  [ms, ...later]: readonly number[] = removalDelaysMs,
): void {
  if (ms === undefined) return;
  runLater(session, ms, async () => {
    const { results } = await session.client.txn({ success: keys.map((key) => op.delete(key)) });
    if (results.every(({ deleted }) => deleted === 0)) removeIfWritten(session, keys, later);
  });
}

function runLater(
  session: Session,
  ms: number,
  run: () => Promise<unknown>,
  refusals: Refusals = new Refusals(session),
): void {
  const { lost, client } = session;
  const isOver = (): boolean =>
    session.endedBy === 'close' || (lost.aborted && client.closing.aborted);
  const attempt = (): void => {
    run().catch((error: unknown) => {
      if (lost.aborted && !isOutage(error)) return;
      if (error instanceof NoSpaceError) refusals.reportNoSpace(error);
      if (!refusals.note(error)) return runLater(session, retryMs, run, refusals);
      warn(
        `ending the session because one of its lock or election keys could not be deleted: ${messageOf(error)}`,
        'LOCKSTEP_RELEASE_FAILED',
      );
    });
  };
  if (isOver()) return;
  if (ms === 0) return attempt();
  const cancelTimer = inBackground(() =>
    client.clock.after(ms, () => {
      stop();
      attempt();
    }),
  );
  // Cancel the timer at the end, or it would keep the process alive.
  const listeners = [lost, client.closing]
    .filter(({ aborted }) => !aborted)
    .map((signal) => whenAborted(signal, () => isOver() && stop()));
  function stop(): void {
    cancelTimer();
    for (const forget of listeners) forget();
  }
}
