import type { CallOptions, Client, KeyValue } from '@lockstep/client';
import { blocksIn, readQueues, withMarks } from '@lockstep/locks/internal';
import {
  type Candidate,
  type CandidateRecord,
  type ElectionCandidate,
  publicCandidate,
  recordIn,
} from './candidate.ts';
import type { ElectionKeys } from './keys.ts';

export interface CandidateQueue {
  /** In the order of the queue. */
  readonly candidates: readonly Candidate[];
  /**
   * The id of the candidate to which the last leader transferred leadership. The candidate may have
   * left.
   */
  readonly successor: string | undefined;
}

/**
 * Reads an election's candidates and chosen successor. @param also other keys to read at the same
 * revision.
 */
export async function readCandidates(
  client: Client,
  keys: ElectionKeys,
  call: CallOptions = {},
  also: readonly string[] = [],
): Promise<CandidateQueue & { readonly also: readonly (KeyValue | undefined)[] }> {
  const request = { ...call, also: [keys.successor, ...also] };
  const {
    kvs,
    also: [successor, ...others],
  } = await readQueues(client, [keys.records, ...withMarks(keys.kind, keys.candidates)], request);
  const blockOf = blocksIn(kvs);
  const records = new Map(kvs.map((kv) => [keys.recordOf(kv), kv]));
  const recordFor = (id: string): CandidateRecord | undefined => {
    const kv = records.get(id);
    return kv && recordIn(kv);
  };
  return {
    candidates: kvs
      .flatMap((kv) => candidateIn(keys, kv, recordFor) ?? [])
      .map((one) => ({ ...one, ...blockOf(one.kv.key) })),
    successor: typeof successor?.wireValue === 'string' ? successor.wireValue : undefined,
    also: others,
  };
}

export interface ElectionState {
  /** Undefined if there are no candidates, or if the first one has not been elected yet. */
  readonly leader: ElectionCandidate | undefined;
  /** In queue order. */
  readonly waiting: readonly ElectionCandidate[];
}

export function electionStateOf({ candidates }: CandidateQueue): ElectionState {
  const all = candidates.map((candidate, at) => publicCandidate(candidate, at === 0));
  return {
    leader: all.find(({ inOffice }) => inOffice),
    waiting: all.filter(({ inOffice }) => !inOffice),
  };
}

export function candidateIn(
  keys: ElectionKeys,
  kv: KeyValue,
  recordFor: (id: string) => CandidateRecord | undefined,
): Candidate | undefined {
  const id = keys.candidateOf(kv);
  return id === undefined ? undefined : { id, kv, record: recordFor(id) };
}

/**
 * Returns whether the first candidate in the queue may lead; if not, it must move to the back. The
 * last leader's chosen successor comes first, then the highest priority, then the longest wait.
 * This is a strict order, so candidates cannot rotate forever. Anyone behind a third-party
 * candidate is ignored, because that candidate leads as soon as it reaches the front.
 */
export function mayLead({ candidates, successor }: CandidateQueue): boolean {
  const [first, ...others] = candidates;
  // A candidate without a record already leads; see `isInOffice`.
  if (first?.record === undefined) return true;
  for (const other of others) {
    if (hasPrecedence(other, first, successor)) return false;
    if (other.record === undefined) return true;
  }
  return true;
}

function hasPrecedence(one: Candidate, other: Candidate, successor: string | undefined): boolean {
  if (one.id === successor || other.id === successor) return one.id === successor;
  const priorities = [one, other].map(({ record }) => record?.priority ?? 0);
  const [its = 0, others = 0] = priorities;
  return its === others ? firstTokenOf(one) < firstTokenOf(other) : its > others;
}

function firstTokenOf({ kv, record }: Candidate): number {
  return record?.firstToken ?? kv.createRevision;
}
