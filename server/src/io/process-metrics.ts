import { readdirSync } from 'node:fs';
import type { ProcessReadings } from '../metrics/metric-types.ts';
import { openFilesMax } from './file-descriptor-limit.ts';
import { HeapMeter } from './heap-meter.ts';
import { standardOutput } from './process-output.ts';
import type { SystemClock } from './system-clock.ts';

/** Measures resources and event loop delay of the process. */
export class ProcessMeter {
  readonly #clock: SystemClock;
  readonly #openFilesMax = openFilesMax();
  readonly #heap = new HeapMeter();

  constructor(clock: SystemClock) {
    this.#clock = clock;
  }

  read(): Omit<ProcessReadings, 'certificates'> {
    const { user, system } = process.cpuUsage();
    return {
      residentBytes: process.memoryUsage.rss(),
      heap: this.#heap.read(),
      cpuSeconds: (user + system) / 1e6,
      startSeconds: performance.timeOrigin / 1000,
      openFiles: openFiles(),
      openFilesMax: this.#openFilesMax,
      eventLoopDelaySeconds: this.#clock.delaySeconds,
      lostLogLines: standardOutput.lostLines,
      runtime: process.version,
    };
  }

  close(): void {
    this.#heap.close();
  }
}

/** Returns the number of open file descriptors; undefined except on Linux. */
function openFiles(): number | undefined {
  try {
    return readdirSync('/proc/self/fd').length;
  } catch {
    return undefined;
  }
}
