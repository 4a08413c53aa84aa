import { type Compare, compare, type KeyValue, type Operation, op } from '@lockstep/client';
import { objectIn } from '@lockstep/locks/internal';

/** A run that was started on request. */
export interface StartedRun {
  /** The run number, counting from 1 across all replicas. */
  readonly number: number;
  /** According to the leader's wall clock. */
  readonly startedAt: Date;
}

/**
 * Returns the key prefix for run requests. Each request has a lease, and the leader answers by
 * overwriting its value.
 */
export function requestsPrefixOf(name: string): string {
  // The last segment distinguishes requests from the keys of a lock or job named `<name>.run-now`.
  return `${name}.run-now/request-`;
}

/** Returns the answer of the leader; undefined if there is none yet. */
export function answerIn(kv: KeyValue): StartedRun | undefined {
  const { number, startedAt } = objectIn(kv);
  if (typeof number !== 'number' || typeof startedAt !== 'number') return undefined;
  return { number, startedAt: new Date(startedAt) };
}

export interface RequestAnswer {
  readonly conditions: readonly Compare[];
  readonly writes: readonly Operation<unknown>[];
}

/** Returns the part of a transaction that answers a request unless it was withdrawn. */
export function answerTo(
  { key, modRevision, lease }: KeyValue,
  { number, startedAt }: { readonly number: number; readonly startedAt: number },
): RequestAnswer {
  return {
    conditions: [compare.modRevision(key, '=', modRevision)],
    writes: [op.put(key, JSON.stringify({ number, startedAt }), { lease })],
  };
}
