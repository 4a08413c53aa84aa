import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

/** The fraction of memory that the heap may use. The rest is for buffers and the program itself. */
const heapShare = 0.75;

/**
 * Returns the memory that this process can use for its heap. By default Node limits the heap to at
 * most half of the memory of the host or container, and to 4 GiB; with `--max-old-space-size`, the
 * limit may be more than there is.
 */
export function heapBytesMax(): number {
  // Without a container limit, Node reports either 0 or more memory than any host has.
  const containerBytes = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  const { heap_size_limit: limit } = getHeapStatistics();
  return Math.min(asOnNode24(limit), heapShare * Math.min(containerBytes, totalmem()));
}

/**
 * An upgrade must not shrink a store's quota. Above 512 MiB of memory, Node 26 gives the store as much
 * room as Node 24 did, but its limit includes a young generation of half the size.
 */
export function asOnNode24(limit: number): number {
  const mebibyte = 2 ** 20;
  const steps = [
    [1072, 96],
    [536, 48],
    [268, 24],
  ] as const;
  const [, young = 0] = steps.find(([above]) => limit > above * mebibyte) ?? [];
  return limit + young * mebibyte;
}
