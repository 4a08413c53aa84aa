import { isDeepStrictEqual } from 'node:util';
import { isMessage } from '@bufbuild/protobuf';
import { errorTable } from '@lockstep/client/internal/protocol';
import {
  CompactionRequestSchema,
  RangeRequest_SortOrder as Order,
  type RangeRequest,
  RangeRequest_SortTarget as SortTarget,
} from '../../../../server/src/etcd/gen/rpc_pb.ts';
import type { Difference } from './difference.ts';
import { openDeleteRow } from './generator.ts';
import { field } from './json.ts';
import { type BothPairs, pairsAt, rangeAt } from './operation-at.ts';

export interface AllowedDifference {
  readonly name: string;
  readonly reason: string;
  /** Whether the difference exists only with etcd 3.4. Lockstep behaves like etcd 3.6. */
  readonly onlyIn34: boolean;
  /** Absent if the request is sent to Lockstep only. */
  readonly allows?: (difference: Difference) => boolean;
}

export const lostDeleteRow = 'a watch from a compacted revision that deleted a key';
export const negativeStartRow = 'a watch with a negative start revision';

export const allowedDifferences: readonly AllowedDifference[] = [
  {
    name: 'a first compaction at revision 0',
    reason:
      'On a store that has never been compacted, etcd accepts this request once and does nothing. ' +
      'Lockstep has no revision 0, so it rejects the request like any other compacted revision.',
    onlyIn34: false,
    allows: ({ request, outcomes, compacted }) =>
      request.kind === 'call' &&
      isMessage(request.request, CompactionRequestSchema) &&
      request.request.revision === 0n &&
      compacted === 0 &&
      outcomes?.etcd.code === 0 &&
      outcomes.lockstep.message === errorTable.compacted.text,
  },
  {
    name: openDeleteRow,
    reason:
      'When etcd 3.4 checks a transaction for duplicate keys, it treats an open-ended range as empty. ' +
      'It therefore runs the transaction and can crash. The comparison sends this request only to Lockstep, which must reject it.',
    onlyIn34: true,
  },
  {
    name: 'an unknown sort order or target',
    reason:
      'etcd 3.4 either does not sort or crashes. The comparison sends this request only to Lockstep, which must reject it as etcd 3.5 does.',
    onlyIn34: true,
  },
  {
    name: lostDeleteRow,
    reason:
      'If a key was deleted exactly at the compacted revision, etcd 3.4 removes the record of that delete. A watch ' +
      'that starts at this revision then misses the event. Lockstep keeps the record, as etcd 3.6 does.',
    onlyIn34: true,
  },
  {
    name: negativeStartRow,
    reason:
      'etcd 3.4 creates the watch and then cancels it as compacted. The comparison sends this request only to Lockstep. ' +
      'Lockstep must reject the watch without assigning it an ID, as etcd 3.6 does.',
    onlyIn34: true,
  },
  {
    name: 'a limited range sorted by a target other than the key, without a sort order',
    reason:
      'etcd fetches one more pair than the limit and sorts only the fetched pairs. ' +
      'Lockstep sorts all pairs and then applies the limit, just as it does for a request with a sort order.',
    onlyIn34: false,
    allows: (difference) => {
      const range = rangeAt(difference);
      return (
        difference.path.includes('.kvs') &&
        range !== undefined &&
        range.sortTarget !== SortTarget.KEY &&
        range.sortOrder === Order.NONE &&
        range.limit > 0n
      );
    },
  },
  {
    name: 'the order of more than twelve pairs with equal sort values',
    reason:
      'With more than twelve pairs, etcd may return pairs with equal sort values in any order. ' +
      'Lockstep orders such pairs by key.',
    onlyIn34: false,
    allows: (difference) => {
      const range = rangeAt(difference);
      const pairs = pairsAt(difference);
      return range !== undefined && pairs !== undefined && areTies(range, pairs);
    },
  },
  {
    name: 'the header of an Alarm response',
    reason: 'etcd 3.4 sends no header. Lockstep sends a header, as etcd 3.5 does.',
    onlyIn34: true,
    allows: ({ request, path, etcd }) =>
      request.kind === 'call' &&
      request.method.name === 'Alarm' &&
      path === '.answers.0.header' &&
      etcd === null,
  },
];

/** Go's sort is not stable for this many pairs or more. */
const unstableFrom = 13;
/** The response fields of the sort targets that can be equal for several pairs. */
export const sortFields: Readonly<Partial<Record<SortTarget, string>>> = {
  [SortTarget.VERSION]: 'version',
  [SortTarget.CREATE]: 'createRevision',
  [SortTarget.MOD]: 'modRevision',
  [SortTarget.VALUE]: 'value',
};

/**
 * Returns whether both responses are sorted and differ only in the order of pairs with equal sort
 * values.
 */
function areTies(
  { sortTarget, keysOnly, limit }: RangeRequest,
  { etcd, lockstep, count }: BothPairs,
): boolean {
  const name = sortFields[sortTarget];
  if (name === undefined || count < unstableFrom || etcd.length !== lockstep.length) return false;
  const isHidden = keysOnly && sortTarget === SortTarget.VALUE;
  const isSorted = etcd.every((pair, at) =>
    isDeepStrictEqual(field(pair, name), field(lockstep[at], name)),
  );
  if (!isHidden && !isSorted) return false;
  // The limit may separate pairs with equal sort values, so the responses may contain different
  // pairs.
  if (limit > 0n) return true;
  const [one, other] = [etcd, lockstep].map((pairs) =>
    pairs.map((pair) => JSON.stringify(pair)).sort(),
  );
  return isDeepStrictEqual(one, other);
}

export class AllowList {
  readonly #used = new Map(allowedDifferences.map(({ name }) => [name, 0]));

  /** Returns whether the difference is allowed, and counts it. */
  allows(difference: Difference): boolean {
    const row = allowedDifferences.find((each) => each.allows?.(difference) === true);
    if (row === undefined) return false;
    this.count(row.name);
    return true;
  }

  count(name: string): void {
    if (!this.#used.has(name)) throw new Error(`the list has no row "${name}"`);
    this.#used.set(name, (this.#used.get(name) ?? 0) + 1);
  }

  get unused(): readonly string[] {
    return [...this.#used].flatMap(([name, count]) => (count === 0 ? [name] : []));
  }

  table(): string {
    const rows = allowedDifferences.map(
      ({ name, reason, onlyIn34 }) =>
        `${`${this.#used.get(name)}`.padStart(7)}  ${name}${onlyIn34 ? ' (3.4 only)' : ''}\n         ${reason}`,
    );
    return ['allowed differences, and how often they were found:', ...rows].join('\n');
  }
}
