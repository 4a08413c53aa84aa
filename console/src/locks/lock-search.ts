/** Selects the rows of the Locks and Jobs pages. */
import type { Observation } from '@lockstep/election/internal';
import { type Listing, matching, type Query, rowsMax } from '../page/listing.ts';

export type LockListing = Listing<Observation>;

/**
 * Lists the names that contain every word of the search, starting with those that need attention.
 * If there are too many, locks with waiters are preferred. The chosen name is always listed.
 */
export function listingOf(
  all: readonly Observation[],
  troubled: ReadonlyMap<Observation, unknown>,
  { search, name: chosen }: Query,
): LockListing {
  const found = matching(all, search, ({ name }) => name);
  const isUrgent = (one: Observation): boolean => troubled.has(one) || one.type === 'unreadable';
  const rank = (one: Observation): number =>
    isUrgent(one) ? 0 : one.kind !== 'job' && one.clients > 1 ? 1 : 2;
  const kept = new Set(found.toSorted((a, b) => rank(a) - rank(b)).slice(0, rowsMax));
  // Waiters come and go, so they decide whether a lock is listed, but not where.
  const rows = all
    .filter((one) => kept.has(one) || one.name === chosen)
    .sort((a, b) => Number(isUrgent(b)) - Number(isUrgent(a)));
  return { rows, matches: found.length, total: all.length };
}
