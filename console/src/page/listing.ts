import type { Address } from './url-fragment.ts';

export const rowsMax = 100;

export type Query = Pick<Address, 'search' | 'name'>;

/** The rows of the Locks, Jobs or Leases page. */
export interface Listing<Row> {
  readonly rows: readonly Row[];
  /** The number of matches, including those without a row. */
  readonly matches: number;
  readonly total: number;
}

/** Returns the items whose text contains every word of the search. */
export function matching<Item>(
  items: readonly Item[],
  search: string,
  textOf: (item: Item) => string,
): readonly Item[] {
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) return items;
  return items.filter((item) => {
    const text = textOf(item).toLowerCase();
    return words.every((word) => text.includes(word));
  });
}
