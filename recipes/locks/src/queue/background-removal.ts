/** Deletes a session's keys in the background, retrying until the store can be reached. */
import { NoSpaceError, op, type Session } from '@lockstep/client';
import { inBackground, messageOf, warn, whenAborted } from '@lockstep/client/internal';
import { Refusals } from './denied-writes.ts';

const retryMs = 1_000;
/** The delay before each removal. The last one is much longer than the timeout of a request. */
const removalDelaysMs = [0, 100, 1_000, 15_000];

/**
 * Deletes keys of a session in the background. Retries until it succeeds or the session is lost,
 * because its lease then deletes the keys.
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
  if (session.lost.aborted) return;
  const attempt = (): void => {
    forget();
    if (session.lost.aborted) return;
    run().catch((error: unknown) => {
      if (error instanceof NoSpaceError) refusals.reportNoSpace(error);
      if (!refusals.note(error)) return runLater(session, retryMs, run, refusals);
      warn(
        `ending the session because one of its lock or election keys could not be deleted: ${messageOf(error)}`,
        'LOCKSTEP_RELEASE_FAILED',
      );
    });
  };
  let cancel = (): void => {};
  // Cancel the timer when the session ends, or it would keep the process alive.
  const forget = whenAborted(session.lost, () => cancel());
  if (ms === 0) attempt();
  else cancel = inBackground(() => session.client.clock.after(ms, attempt));
}
