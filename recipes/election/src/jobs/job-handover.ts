import { readCandidates } from '../candidate-queue.ts';
import { ElectionKeys } from '../keys.ts';
import type { Term } from '../term.ts';

/**
 * Resigns after a failed attempt, because the cause may be local to this replica. The leader stays
 * unless a replica with at least its priority is waiting: leaders are never preempted, so a single
 * failure would otherwise leave the job on a last-resort replica for good.
 */
export async function handOverToStandby(
  name: string,
  term: Term,
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return;
  const keys = new ElectionKeys(name, 'job');
  const [leader, ...standbys] = (await readCandidates(term.session.client, keys, { signal }))
    .candidates;
  const priority = leader?.record?.priority ?? 0;
  if (standbys.some(({ record }) => record !== undefined && record.priority >= priority))
    await term.resign();
}
