import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/**
 * The young generation consists of two semi-spaces. Under load, Node 24 would grow each to 64 MiB.
 * This limit saves up to about 100 MiB per busy member, in exchange for more frequent collections.
 */
const semiSpaceBytesMax = 8 * 2 ** 20;
/**
 * The newest V8 known to have `--semi-space-growth-factor`. V8 prints an error for unknown flags.
 */
const v8MajorMax = 14;

/**
 * Stops the young generation from growing beyond a limit, unless the user has chosen its size.
 *
 * `--max-semi-space-size` has no effect once Node has started. Passing it at startup would
 * invalidate the CLI's code caches, and lower the heap limit from which the quota is derived.
 */
export function limitYoungGeneration(): void {
  const isConfigured = /semi[-_]space/.test([process.env.NODE_OPTIONS, ...process.execArgv].join());
  if (isConfigured || Number.parseInt(process.versions.v8, 10) > v8MajorMax) return;
  let factor = 2;
  // After each GC, allow growth only while below the limit. V8 shrinks the young generation of an
  // idle process, so it must be able to grow again.
  const adjust = (): void => {
    const next = 2 * semiSpaceBytes() <= semiSpaceBytesMax ? 2 : 1;
    if (next !== factor) setFlagsFromString(`--semi-space-growth-factor=${next}`);
    factor = next;
  };
  new PerformanceObserver(adjust).observe({ type: 'gc' });
  adjust();
}

function semiSpaceBytes(): number {
  const space = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space');
  return space === undefined ? 0 : space.space_used_size + space.space_available_size;
}
