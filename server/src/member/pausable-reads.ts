/**
 * Reads at a single revision. Long reads are spread over many event loop iterations so that they do
 * not block other requests.
 */
import { fromKeyEnd, type LeaseId, prefixEnd } from '@lockstep/client/internal/protocol';
import type { Steps } from '../core/base/pausable-work.ts';
import { emptyBytes, type KeyValue, type TxnRequest, withoutValue } from '../core/model.ts';
import { measureUsage } from '../core/mvcc/folder-usage.ts';
import { type HistorySource, readAsOf, readChanges } from '../core/mvcc/history-reads.ts';
import type { MvccStore } from '../core/mvcc/store.ts';
import type { StoreTxn } from '../core/mvcc/store-txn.ts';
import { runTxn, type TxnOutcome } from '../core/mvcc/txn.ts';
import { YieldBudget } from '../core/mvcc/yield-budget.ts';
import { type Place, PositionFinder, type QueuePosition } from '../core/queue-position.ts';
import type { UsageReply, UsageRequest } from '../core/usage-model.ts';
import type {
  AuthPermissions,
  ChangesReply,
  ChangesRequest,
  RangeReply,
  RangeRequest,
  ReadAsOfReply,
  ReadAsOfRequest,
  ScanReply,
  ScanRequest,
} from '../store.ts';
import type { Member } from './member.ts';

/** How many keys a read scans between pauses. That takes a fraction of a millisecond. */
const keysPerSlice = 1_000;

/**
 * Returns a read's yield budget. The first step is short, because thousands of reads may arrive in
 * one iteration, and each runs that step immediately.
 */
function readBudgetOf(perSlice: number): YieldBudget {
  return new YieldBudget(perSlice, perSlice / 10);
}

export type Reader = Pick<Member, 'pause' | 'results'> & {
  readonly machine: { readonly store: MvccStore };
};

/** Reads a range. A small range is returned without a promise. */
export function readRange(member: Reader, request: RangeRequest): RangeReply | Promise<RangeReply> {
  const { store } = member.machine;
  const txn = store.read(readBudgetOf(keysPerSlice));
  const pin = (): (() => void) => store.pins.pin(request.revision || txn.revision);
  return runInSlices(member, txn.range(request), pin, txn);
}

/** Returns the keys after `after` in key order, until `bytesMax` or `limit` is reached. */
export async function readScan(member: Reader, request: ScanRequest): Promise<ScanReply> {
  const { store } = member.machine;
  const txn = store.read(readBudgetOf(keysPerSlice));
  const revision = request.revision || txn.revision;
  const kvs: KeyValue[] = [];
  let bytes = 0;
  let more = false;
  const take = (kv: KeyValue): boolean => {
    more = bytes >= request.bytesMax || (request.limit > 0 && kvs.length >= request.limit);
    if (more) return true;
    const shown = request.keysOnly ? withoutValue(kv) : kv;
    kvs.push(shown);
    bytes += shown.key.length + shown.value.length;
    return false;
  };
  const steps = txn.visit(request, take, revision, request.after);
  await runInSlices(member, steps, () => store.pins.pin(revision));
  return { revision, kvs, more };
}

/** Runs a transaction without writes. */
export async function readTxn(
  member: Reader,
  request: TxnRequest,
): Promise<{ readonly outcome: TxnOutcome; readonly revision: number }> {
  const { store } = member.machine;
  const txn = store.read(readBudgetOf(keysPerSlice));
  // Keep all uncompacted history in memory, because the transaction may read earlier revisions.
  const pin = (): (() => void) => store.pins.pin(store.compactRevision);
  const outcome = await runInSlices(member, runTxn(store, txn, request, Infinity), pin, txn);
  return { outcome, revision: txn.revision };
}

/** Finds an entry's queue position. Returns synchronously for a short queue. */
export function readQueuePosition(
  member: Reader,
  place: Place,
): QueuePosition | Promise<QueuePosition> {
  const { store } = member.machine;
  const txn = store.read(readBudgetOf(keysPerSlice));
  return runInSlices(member, positionSteps(txn, place), () => store.pins.pin(txn.revision));
}

function* positionSteps(txn: StoreTxn, place: Place): Steps<QueuePosition> {
  const finder = new PositionFinder(place);
  const take = (kv: KeyValue): boolean => {
    finder.take(kv);
    return false;
  };
  for (const queue of place.queues) yield* txn.visit(queue, take);
  // Look up the entry's own key if the scan missed it: a read lock's entry isn't in the queue that
  // it waits on.
  if (!finder.exists) yield* txn.visit({ key: place.key, rangeEnd: emptyBytes }, take);
  return finder.queuePosition;
}

type HistoryReader = Reader & { readonly machine: HistorySource };

/**
 * How many versions a history read scans between pauses. Archived versions are slower to read than
 * keys.
 */
const versionsPerSlice = 250;

export async function readHistory(
  member: HistoryReader,
  request: ChangesRequest,
): Promise<ChangesReply> {
  return runInSlices(member, readChanges(member.machine, request, readBudgetOf(versionsPerSlice)));
}

export async function readPastState(
  member: HistoryReader,
  request: ReadAsOfRequest,
): Promise<ReadAsOfReply> {
  return runInSlices(member, readAsOf(member.machine, request, readBudgetOf(versionsPerSlice)));
}

/** @param permissions undefined to count all keys. */
export async function readUsage(
  member: HistoryReader,
  { prefix }: UsageRequest,
  permissions: AuthPermissions | undefined,
): Promise<UsageReply> {
  const whole = { key: prefix || fromKeyEnd, rangeEnd: prefixEnd(prefix) };
  const ranges = permissions?.readableParts(whole) ?? [whole];
  const isPartial = permissions?.permits('read', whole) === false;
  const report = await runInSlices(member, measureUsage(member.machine, prefix, ranges));
  return { ranges, isPartial, ...report };
}

/** Returns the ids of all leases. */
export function readLeaseIds(
  member: Pick<Member, 'pause' | 'results' | 'machine'>,
): readonly LeaseId[] | Promise<readonly LeaseId[]> {
  return runInSlices(member, member.machine.leases.ids());
}

/**
 * Runs the first step now, and any others in later event loop iterations.
 * @param pin keeps the revisions that the steps read in memory.
 * @param txn the transaction that collects the result, if its size has no limit.
 */
function runInSlices<Result>(
  member: Reader,
  steps: Steps<Result>,
  pin: () => () => void = () => () => {},
  txn?: StoreTxn,
): Result | Promise<Result> {
  const first = steps.next();
  return first.done ? first.value : runRemaining(member, steps, pin(), txn);
}

async function runRemaining<Result>(
  member: Reader,
  steps: Steps<Result>,
  release: () => void,
  txn: StoreTxn | undefined,
): Promise<Result> {
  const read = member.results.begin();
  try {
    for (;;) {
      const turn = read.grown(txn?.resultBytes ?? 0);
      if (turn !== undefined) await turn;
      await new Promise<void>((resolve) => member.pause(resolve));
      const step = steps.next();
      if (step.done) return step.value;
    }
  } finally {
    read.end();
    release();
  }
}
