/** Decides which jobs, elections and locks need attention. */
import type { LockHolder } from '@lockstep/locks';
import type { FoundQueue } from '@lockstep/locks/internal';
import {
  hungSince,
  type JobFacts,
  type JobProblem,
  jobProblems,
  toleranceMs,
} from '../jobs/job-problems.ts';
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
  readonly stall: Stall | undefined;
}

/** A period in which clients have been waiting without progress. */
interface Stall {
  readonly since: number;
  /** When the last waiter left. Present while there is none. */
  readonly idleSince?: number | undefined;
}

/** `uncontended` is a lock with a single client, which needs no read to be known as healthy. */
type UnreadQueue = FoundQueue &
  ({ readonly type: 'uncontended' } | { readonly type: 'unreadable'; readonly error: Error });

export type Problem =
  JobProblem | { readonly kind: 'hung' | 'stuck' | 'no-leader'; readonly since: Date };

type HolderFacts = Pick<LockHolder, 'identity' | 'process' | 'lease' | 'blocked'>;

/** The fields of an {@link Observation} that name its holders. */
type Holders =
  | { readonly type: 'job'; readonly job: { readonly leader: HolderFacts | undefined } }
  | { readonly type: 'queue'; readonly state: { readonly holders: readonly HolderFacts[] } }
  | { readonly type: 'uncontended' | 'unreadable' };

/** A holder whose event loop has been blocked for longer than any `maxMs` allows. */
export interface HungHolder {
  readonly holder: HolderFacts;
  readonly since: Date;
}

/** The fields of an {@link Observation} that are needed to diagnose problems. */
type Facts =
  | { readonly type: 'job'; readonly job: JobFacts }
  | {
      readonly type: 'queue';
      readonly kind: string | undefined;
      readonly state: { readonly holders: readonly HolderFacts[] };
      readonly stall: Stall | undefined;
    }
  | { readonly type: 'uncontended' | 'unreadable' };

/** A lock is stuck once clients have waited this long without it changing hands. */
const stuckAfterMs = 5 * 60_000;
/** A stall outlasts this much time without a waiter, because clients pause before they retry. */
const retryGapMs = 2 * 60_000;

/** Returns the reasons why a job, an election or a lock needs attention, most urgent first. */
export function problemsOf(one: Facts, nowMs: number): readonly Problem[] {
  if (one.type === 'job') return jobProblems(one.job, nowMs);
  if (one.type !== 'queue') return [];
  const [hung] = hungAmong(one.state.holders);
  return [
    ...(hung ? [{ kind: 'hung', since: hung.since } as const] : []),
    ...(one.stall ? stallProblems(one.kind, one.stall, nowMs) : []),
  ];
}

export function hungHoldersOf(one: Holders): readonly HungHolder[] {
  if (one.type === 'job') return hungAmong(one.job.leader ? [one.job.leader] : []);
  return one.type === 'queue' ? hungAmong(one.state.holders) : [];
}

function hungAmong(holders: readonly HolderFacts[]): readonly HungHolder[] {
  return holders.flatMap((holder) => {
    const since = hungSince(holder);
    return since === undefined ? [] : [{ holder, since }];
  });
}

function stallProblems(
  queueKind: string | undefined,
  { since, idleSince }: Stall,
  nowMs: number,
): readonly Problem[] {
  const [kind, afterMs] =
    queueKind === 'election'
      ? (['no-leader', toleranceMs] as const)
      : (['stuck', stuckAfterMs] as const);
  return idleSince === undefined && nowMs - since > afterMs
    ? [{ kind, since: new Date(since) }]
    : [];
}

/**
 * Returns the queue's current stall, if any. The store doesn't record when a lock changed hands, so
 * this looks for a new holder in consecutive reads. It thereby tells a long queue that moves from a
 * stuck one, even if the latter's waiters time out and try again.
 */
export function stallOf(
  { kind }: FoundQueue,
  { holders, waiting }: QueueState,
  before: ObservedQueue | undefined,
  nowMs: number,
): Stall | undefined {
  // Standby candidates may wait forever.
  if (kind === 'election')
    return holders.length > 0 ? undefined : (before?.stall ?? { since: nowMs });
  const known = new Set(before?.state.holders.map(({ token }) => token));
  const hasMoved = before !== undefined && holders.some(({ token }) => !known.has(token));
  const idleSince = before?.stall?.idleSince ?? nowMs;
  const ongoing = hasMoved || nowMs - idleSince > retryGapMs ? undefined : before?.stall;
  const arrivedAt = waitingSince(waiting);
  if (arrivedAt === undefined) return ongoing && { since: ongoing.since, idleSince };
  return { since: hasMoved ? nowMs : (ongoing?.since ?? arrivedAt) };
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
