import type { KeyValue } from '@lockstep/client';
import type { LockHolder } from '@lockstep/locks';
import { holderOf, objectIn } from '@lockstep/locks/internal';

/** A candidate's details, stored in a separate key from its queue entry. */
export interface CandidateRecord {
  readonly identity: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly process?: string | undefined;
  readonly priority: number;
  /** True for the leader. The first candidate in the queue only leads when this is set. */
  readonly inOffice: boolean;
  /** The start of the wait or of the term, in milliseconds, by the wall clock of the candidate. */
  readonly since: number;
  /**
   * The create revision of the candidate's first key, if the candidate has moved to the end of the
   * queue since. Candidates with the same priority are elected in the order of this revision.
   */
  readonly firstToken?: number | undefined;
}

export interface Candidate extends Pick<LockHolder, 'blocked'> {
  readonly id: string;
  readonly kv: KeyValue;
  /** Undefined for third-party candidates, such as `etcdctl elect`. */
  readonly record: CandidateRecord | undefined;
}

/** The leader or a waiting candidate. */
export interface ElectionCandidate extends Pick<LockHolder, 'blocked'> {
  readonly key: string;
  /** The fencing token. It changes if the candidate moves to the end of the queue. */
  readonly token: number;
  readonly lease: string;
  /** Undefined if the value is not valid UTF-8. */
  readonly value: string | undefined;
  /** Empty for third-party candidates, such as `etcdctl elect`. */
  readonly identity: string;
  readonly metadata: Readonly<Record<string, string>>;
  /**
   * The hostname and process ID. Undefined for third-party candidates and for Lockstep 1.0 and
   * earlier.
   */
  readonly process?: string;
  readonly priority: number;
  readonly inOffice: boolean;
  /**
   * When the wait or the term started, according to the candidate's wall clock. Undefined for
   * third-party candidates.
   */
  readonly since: Date | undefined;
}

/** Serializes a record as JSON. `firstToken` is stored under the name `came`. */
export function encodeRecord({ firstToken, ...record }: CandidateRecord): string {
  return JSON.stringify({ ...record, came: firstToken });
}

/** Parses a record leniently, because other versions may write more or fewer fields. */
export function recordIn(kv: KeyValue): CandidateRecord {
  const { identity, metadata, process } = holderOf(kv);
  const { priority, inOffice, since, came } = objectIn(kv);
  return {
    identity,
    metadata,
    process,
    priority: typeof priority === 'number' ? priority : 0,
    inOffice: inOffice === true,
    since: typeof since === 'number' ? since : 0,
    firstToken: typeof came === 'number' ? came : undefined,
  };
}

/**
 * Returns whether the first candidate in the queue is the leader. Third-party candidates have no
 * record, and lead as soon as they reach the front.
 */
export function isInOffice({ record }: Candidate): boolean {
  return record === undefined || record.inOffice;
}

export function publicCandidate(candidate: Candidate, isFirst: boolean): ElectionCandidate {
  const { kv, record, blocked } = candidate;
  return {
    key: kv.key,
    token: kv.createRevision,
    lease: kv.lease,
    value: typeof kv.wireValue === 'string' ? kv.wireValue : undefined,
    identity: record?.identity ?? '',
    metadata: record?.metadata ?? {},
    ...(record?.process === undefined ? {} : { process: record.process }),
    priority: record?.priority ?? 0,
    inOffice: isFirst && isInOffice(candidate),
    since: record === undefined ? undefined : new Date(record.since),
    ...(blocked && { blocked }),
  };
}
