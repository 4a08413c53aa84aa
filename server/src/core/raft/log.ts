import { assert } from '../base/assert.ts';
import { type Entry, entryBytes } from './types.ts';

/**
 * How many terms of compacted entries are remembered. There is one per election, so the limit is
 * rarely reached.
 */
const compactedTermsMax = 1_000;

/**
 * The log entries after the compaction point, in memory.
 *
 *      compacted           applying     committed      last
 *   ... ──┤ e  e  e  e  e  e  ├  e  e  e  ├  e  e  e  e ┤
 *         first = compacted + 1
 *
 * Invariants: compacted <= applying <= committed <= last; the indexes have no gaps and the terms
 * never decrease. An entry at or below `committed` is never replaced.
 */
export class RaftLog {
  #entries: Entry[] = [];
  #bytes = 0;
  #compactedIndex: number;
  #compactedTerm: number;
  /** The terms of compacted entries, each with its last index: one item per term. */
  #compactedTerms: { term: number; last: number }[];
  /** The lowest index whose term is known. */
  #knownFrom: number;
  #committed: number;
  #applying: number;

  constructor(compacted: { index: number; term: number }) {
    this.#compactedIndex = compacted.index;
    this.#compactedTerm = compacted.term;
    this.#compactedTerms = [{ term: compacted.term, last: compacted.index }];
    this.#knownFrom = compacted.index;
    this.#committed = compacted.index;
    this.#applying = compacted.index;
  }

  get firstIndex(): number {
    return this.#compactedIndex + 1;
  }

  get lastIndex(): number {
    return this.#compactedIndex + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#entries[this.#entries.length - 1]?.term ?? this.#compactedTerm;
  }

  get committed(): number {
    return this.#committed;
  }

  /** Index of the last entry that {@link takeCommitted} returned. */
  get applying(): number {
    return this.#applying;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The lowest index whose term is known, and so can be compared with another member's log. */
  get knownFrom(): number {
    return this.#knownFrom;
  }

  /** Returns undefined before {@link knownFrom} and after the end of the log. */
  termAt(index: number): number | undefined {
    if (index > this.#compactedIndex) return this.#entries[index - this.firstIndex]?.term;
    if (index < this.#knownFrom) return undefined;
    return this.#compactedTerms.find(({ last }) => index <= last)?.term;
  }

  matches(index: number, term: number): boolean {
    return this.termAt(index) === term;
  }

  /**
   * Returns true if a log with this last entry is at least as up to date as this log (paper 5.4.1).
   */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /** Returns the entries from `index` on, up to `bytesMax` but at least one. */
  slice(index: number, bytesMax: number): Entry[] {
    assert(index >= this.firstIndex, `log entry ${index} is compacted`);
    const slice: Entry[] = [];
    let bytes = 0;
    for (let at = index - this.firstIndex; at < this.#entries.length; at++) {
      const entry = this.#entries[at] as Entry;
      bytes += entryBytes(entry);
      if (bytes > bytesMax && slice.length > 0) break;
      slice.push(entry);
    }
    return slice;
  }

  bytesBetween(first: number, last: number): number {
    let bytes = 0;
    for (let index = first; index <= last; index++) {
      bytes += entryBytes(this.#entries[index - this.firstIndex] as Entry);
    }
    return bytes;
  }

  /**
   * Returns the first index from which the remaining entries take at most `bytesMax`, or `indexMax`
   * if that is lower.
   */
  firstIndexWithin(bytesMax: number, indexMax = Infinity): number {
    let bytes = this.#bytes;
    let index = this.firstIndex;
    while (bytes > bytesMax && index <= this.lastIndex && index < indexMax) {
      bytes -= entryBytes(this.#entries[index - this.firstIndex] as Entry);
      index++;
    }
    return index;
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assert(entry.index === this.lastIndex + 1, `entry ${entry.index} leaves a gap`);
      assert(entry.term >= this.lastTerm, `entry ${entry.index} lowers the term`);
      this.#entries.push(entry);
      this.#bytes += entryBytes(entry);
    }
  }

  /** Removes the entry at `index` and all later entries. */
  truncate(index: number): void {
    assert(index > this.#committed, `committed entry ${index} must not be replaced`);
    for (const entry of this.#entries.splice(index - this.firstIndex)) {
      this.#bytes -= entryBytes(entry);
    }
  }

  commitTo(index: number): boolean {
    if (index <= this.#committed) return false;
    assert(index <= this.lastIndex, `commit ${index} is beyond the last entry ${this.lastIndex}`);
    this.#committed = index;
    return true;
  }

  get hasUnappliedMembership(): boolean {
    for (let index = this.#applying + 1; index <= this.#committed; index++) {
      if (this.#entries[index - this.firstIndex]?.kind === 'membership') return true;
    }
    return false;
  }

  /** Returns the next committed entries to apply, up to `bytesMax` but at least one. */
  takeCommitted(bytesMax: number): Entry[] {
    if (this.#applying === this.#committed) return [];
    const entries: Entry[] = [];
    let bytes = 0;
    while (this.#applying < this.#committed) {
      const entry = this.#entries[this.#applying + 1 - this.firstIndex] as Entry;
      bytes += entryBytes(entry);
      if (bytes > bytesMax && entries.length > 0) break;
      entries.push(entry);
      this.#applying++;
    }
    return entries;
  }

  /** Removes the entries up to and including `index`. */
  compact(index: number): void {
    if (index <= this.#compactedIndex) return;
    assert(index <= this.#applying, `entry ${index} is not applied yet, so it cannot be compacted`);
    for (const entry of this.#entries.splice(0, index - this.#compactedIndex)) {
      this.#bytes -= entryBytes(entry);
      this.#compactedTerm = entry.term;
      this.#rememberTerm(entry);
    }
    this.#compactedIndex = index;
  }

  #rememberTerm({ index, term }: Entry): void {
    const terms = this.#compactedTerms;
    const latest = terms[terms.length - 1];
    if (latest?.term === term) latest.last = index;
    else terms.push({ term, last: index });
    if (terms.length <= compactedTermsMax) return;
    this.#knownFrom = (terms.shift()?.last ?? 0) + 1;
  }

  restore(snapshot: { index: number; term: number }): void {
    assert(snapshot.index > this.#committed, 'a snapshot must not replace committed entries');
    this.#entries = [];
    this.#bytes = 0;
    this.#compactedIndex = snapshot.index;
    this.#compactedTerm = snapshot.term;
    this.#compactedTerms = [{ term: snapshot.term, last: snapshot.index }];
    this.#knownFrom = snapshot.index;
    this.#committed = snapshot.index;
    this.#applying = snapshot.index;
  }

  /**
   * Returns the last index up to `index` whose term is at most `term`: the last possible match with
   * a log that has `term` at `index`. This skips a whole conflicting term per round trip (paper
   * 5.3).
   */
  lastIndexAtMost(index: number, term: number): number {
    let at = Math.min(index, this.lastIndex);
    while (at > this.#compactedIndex && (this.termAt(at) as number) > term) at--;
    return at;
  }
}
