const numbersPerIncarnation = 2 ** 20;

/**
 * Returns the first ID for this process's forwarded batches and read requests, so that a late reply
 * to an earlier process isn't matched with a new request. `incarnation` is random for each start,
 * and selects a range of a million IDs. Overflowing into the next range matters only if replies to
 * an earlier process with that range are still in flight.
 */
export function firstRequestNumber(incarnation: number): number {
  return (incarnation % 2 ** 32) * numbersPerIncarnation;
}
