/** Decides which jobs, elections and locks need attention. */
import type { FoundQueue } from '@lockstep/locks/internal';
import { type JobFacts, type JobProblem, jobProblems, toleranceMs } from '../jobs/job-problems.ts';
import type { JobStatus } from '../jobs/job-status.ts';
import type { QueueState } from './queue-state.ts';

/** What is known about a job, an election or a lock. */
export type Observation = ObservedJob | ObservedQueue | UnreadQueue;

export interface ObservedJob extends FoundQueue {
  readonly type: 'job';
  readonly job: JobStatus;
}

export interface ObservedQueue extends FoundQueue {
  readonly type: 'queue';
  readonly state: QueueState;
  /** The result of {@link stalledSince}. */
  readonly stalledSince: number | undefined;
}

/** `uncontended` is a lock with a single client, which needs no read to be known as healthy. */
type UnreadQueue = FoundQueue &
  ({ readonly type: 'uncontended' } | { readonly type: 'unreadable'; readonly error: Error });

export type Problem = JobProblem | { readonly kind: 'stuck' | 'no-leader'; readonly since: Date };

/** The fields of an {@link Observation} that are needed to diagnose problems. */
type Facts =
  | { readonly type: 'job'; readonly job: JobFacts }
  | {
      readonly type: 'queue';
      readonly kind: string | undefined;
      readonly stalledSince: number | undefined;
    }
  | { readonly type: 'uncontended' | 'unreadable' };

/** A lock is stuck once clients have waited this long without it changing hands. */
const stuckAfterMs = 5 * 60_000;

/** Returns the reasons why a job, an election or a lock needs attention, most urgent first. */
export function problemsOf(one: Facts, nowMs: number): readonly Problem[] {
  if (one.type === 'job') return jobProblems(one.job, nowMs);
  if (one.type !== 'queue' || one.stalledSince === undefined) return [];
  const [kind, afterMs] =
    one.kind === 'election'
      ? (['no-leader', toleranceMs] as const)
      : (['stuck', stuckAfterMs] as const);
  return nowMs - one.stalledSince > afterMs ? [{ kind, since: new Date(one.stalledSince) }] : [];
}

/**
 * Returns since when clients have been waiting without progress, or undefined if none is. The store
 * doesn't record when a lock changed hands, so this compares consecutive reads. It thereby tells a
 * long queue that moves from a stuck one, even if the latter's waiters time out and try again.
 */
export function stalledSince(
  { kind }: FoundQueue,
  { holders, waiting }: QueueState,
  before: ObservedQueue | undefined,
  nowMs: number,
): number | undefined {
  if (waiting.length === 0) return undefined;
  // Standby candidates may wait forever.
  if (kind === 'election') return holders.length > 0 ? undefined : (before?.stalledSince ?? nowMs);
  const since = waitingSince(waiting);
  if (since === undefined || before === undefined) return since;
  const known = new Set(before.state.holders.map(({ token }) => token));
  return holders.some(({ token }) => !known.has(token)) ? nowMs : (before.stalledSince ?? since);
}

/**
 * Returns when the first waiter arrived. Third-party clients don't record it, and may well be
 * standby candidates, because their elections look like locks.
 */
export function waitingSince(
  waiting: readonly { readonly since?: Date | undefined }[],
): number | undefined {
  return waiting.find(({ since }) => Number.isFinite(since?.getTime()))?.since?.getTime();
}
