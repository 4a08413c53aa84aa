import type { Operation } from './history.ts';
import { lineOf, Violation } from './violation.ts';

/** An operation and its position in the order. */
export interface Placed {
  readonly operation: Operation;
  readonly revision: number;
  readonly wrote: boolean;
  /** A serializable read, which may return an old state. */
  readonly isOld: boolean;
}

/**
 * Checks that every operation comes after the operations that had returned before its call, and at
 * a later revision if it wrote.
 * @throws Violation
 */
export function checkRealTime(placed: readonly Placed[], first: number, last: number): void {
  const byCall = placed.toSorted((a, b) => a.operation.calledAt - b.operation.calledAt);
  const byReturn = placed
    .filter(({ isOld }) => !isOld)
    .sort((a, b) => a.operation.returnedAt - b.operation.returnedAt);
  let returned = 0;
  let newest: (typeof placed)[number] | undefined;
  for (const later of byCall) {
    for (let next = byReturn[returned]; next !== undefined; next = byReturn[++returned]) {
      if (next.operation.returnedAt >= later.operation.calledAt) break;
      if (newest === undefined || next.revision > newest.revision) newest = next;
    }
    if (newest === undefined || later.isOld) continue;
    const isAfter = later.wrote
      ? later.revision > newest.revision
      : later.revision >= newest.revision;
    if (isAfter) continue;
    throw new Violation(
      'real time',
      `${lineOf(later.operation)} is at revision ${later.revision}, but ${lineOf(newest.operation)} had already returned`,
    );
  }
  checkFuture(placed, first, last);
}

/** Checks that no operation returned a write whose call came later. */
function checkFuture(placed: readonly Placed[], first: number, last: number): void {
  // For each revision, the write up to it with the latest call.
  const latest = new Map<number, Operation>();
  for (const { operation, revision, wrote } of placed) if (wrote) latest.set(revision, operation);
  for (let revision = first; revision <= last; revision++) {
    const before = latest.get(revision - 1);
    const own = latest.get(revision);
    const isLater = own === undefined || (before !== undefined && before.calledAt > own.calledAt);
    if (isLater && before !== undefined) latest.set(revision, before);
  }
  for (const { operation, revision } of placed) {
    const writer = latest.get(revision);
    if (writer === undefined || writer.calledAt <= operation.returnedAt) continue;
    throw new Violation(
      'real time',
      `${lineOf(operation)} shows ${lineOf(writer)}, which was called later`,
    );
  }
}
