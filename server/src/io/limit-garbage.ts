import { totalmem } from 'node:os';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** What a busy process needs outside its heap: code, stacks, buffers and the collector's own. */
export const nativeBytes = 96 * 2 ** 20;

/**
 * Keeps garbage from filling a small host. Node allows a heap of 256 MiB even if the container has
 * no more than that, and V8 lets a small heap double before it collects, so the kernel would kill a
 * process whose data fits. Call it before loading a store.
 */
export function limitGarbage(): void {
  const memoryBytes = Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
  if (getHeapStatistics().heap_size_limit > memoryBytes - nativeBytes)
    setFlagsFromString('--heap-growing-percent=15');
}
