import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../member/member.ts';
import { areFilesMissing } from './monitor-data-files.ts';

/** Docker allows 10 s for a shutdown by default. */
const waitMsMax = 8_000;
const pollMs = 20;

/**
 * Lets a member that is shutting down save a snapshot, so that its next start has little log to
 * replay. The snapshot is optional: closing the member abandons it.
 * @param sinceMs when the shutdown began, by `performance.now`; undefined unless it is graceful.
 */
export async function saveShutdownSnapshot(
  member: Member,
  sinceMs: number | undefined,
): Promise<void> {
  if (sinceMs === undefined || (await areFilesMissing(member.wal.location))) return;
  while (performance.now() < sinceMs + waitMsMax && member.saveForRestart()) await sleep(pollMs);
}
