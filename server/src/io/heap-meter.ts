import { totalmem } from 'node:os';
import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import type { HeapReadings } from '../metrics/metric-types.ts';
import { nativeBytes } from './limit-garbage.ts';

const mebibyte = 2 ** 20;

/** Measures the old generation of the heap. When that is full, the process ends. */
export class HeapMeter {
  readonly #limitBytes = oldGenerationLimit({
    heapLimit: getHeapStatistics().heap_size_limit,
    memoryBytes: Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem()),
    flags: [process.env.NODE_OPTIONS, ...process.execArgv].join(' '),
  });
  readonly #observer = new PerformanceObserver((list) => {
    if (list.getEntries().some(isFullCollection)) this.#liveBytes = oldGenerationBytes();
  });
  #liveBytes: number | undefined;

  constructor() {
    this.#observer.observe({ type: 'gc' });
  }

  read(): HeapReadings {
    return {
      usedBytes: oldGenerationBytes(),
      liveBytes: this.#liveBytes,
      limitBytes: this.#limitBytes,
    };
  }

  close(): void {
    this.#observer.disconnect();
  }
}

function isFullCollection(entry: PerformanceEntry): boolean {
  const { kind }: { readonly kind?: number } = Reflect.get(entry, 'detail');
  return kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}

function oldGenerationBytes(): number {
  return getHeapSpaceStatistics()
    .filter(({ space_name: name }) => !name.startsWith('new_'))
    .reduce((sum, space) => sum + space.space_used_size, 0);
}

interface HeapSetup {
  /** The limit that V8 reports. */
  readonly heapLimit: number;
  /** The memory of the host or container. */
  readonly memoryBytes: number;
  /** Node's options. The last occurrence of a flag applies. */
  readonly flags: string;
}

/**
 * V8 reports only the sum of both generations' limits, which a process never reaches: with
 * `--max-old-space-size=128`, that sum can be 224 MiB. The young generation takes three semi-spaces,
 * whose default size depends on the memory.
 */
export function oldGenerationLimit({ heapLimit, memoryBytes, flags }: HeapSetup): number {
  const sizeOf = (space: string): number | undefined => {
    const pattern = new RegExp(`--max[-_]${space}[-_]space[-_]size=(\\d+)`, 'g');
    return Number(flags.matchAll(pattern).toArray().at(-1)?.[1]) * mebibyte || undefined;
  };
  const semiSpaces = [
    [2048, 32],
    [1024, 16],
    [512, 8],
  ] as const;
  const [, semiSpace = 1] = semiSpaces.find(([above]) => memoryBytes > above * mebibyte) ?? [];
  const limit = sizeOf('old') ?? heapLimit - 3 * (sizeOf('semi') ?? semiSpace * mebibyte);
  // With less memory than the limit, the kernel ends the process first.
  return Math.min(limit, Math.max(memoryBytes - nativeBytes, memoryBytes / 2));
}
