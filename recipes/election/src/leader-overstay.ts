import { pause } from '@lockstep/client';
import { LinkedController } from '@lockstep/client/internal';
import { LockLostError } from '@lockstep/locks';
import { untilAborted } from './leader-loop.ts';
import type { Term } from './term.ts';

const intervalMsMax = 3_600_000;

/**
 * Reports a task that is still running one TTL after its term was lost, and again at doubling
 * intervals, until it ends or the client closes.
 * @throws what `onError` throws.
 */
export function reportOverstay<Value>(
  name: string,
  term: Term<Value>,
  taskEnded: AbortSignal,
  onError: (error: unknown) => unknown,
): Promise<void> {
  const { client, ttlMs } = term.session;
  const { clock } = client;
  return new LinkedController(taskEnded, client.closing).during(async (over) => {
    await new LinkedController(term.lost, over).during(untilAborted);
    const lostAt = clock.now();
    for (let ms = ttlMs; term.endedBy === 'loss'; ms = Math.min(2 * ms, intervalMsMax)) {
      await pause(clock, ms, over);
      if (over.aborted) return;
      const seconds = Math.round((clock.now() - lostAt) / 1_000);
      const message =
        `the task of the election ${JSON.stringify(name)} is still running ${seconds} s after it lost ` +
        'leadership, so it may overlap with the next leader; make it return when its signal aborts';
      // Await it, because an async callback throws by rejecting.
      await onError(new LockLostError(message, { cause: term.lost.reason }));
    }
  });
}
