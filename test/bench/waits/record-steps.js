/**
 * Records the long steps of the event loop and the garbage collections of a member. `node --import`
 * loads it there, with the folder for the records as a parameter of its URL. Plain JavaScript,
 * so that the member loads no type stripper.
 */
import { createWriteStream, openSync, readSync } from 'node:fs';
import { PerformanceObserver, performance } from 'node:perf_hooks';
import { isMainThread } from 'node:worker_threads';

const stepMsMin = 3;

if (isMainThread) recordInto(new URL(import.meta.url).searchParams.get('folder'));

/** @type {(folder: string | null) => void} */
function recordInto(folder) {
  const file = createWriteStream(`${folder}/steps-${process.pid}`, { flags: 'a' });
  const schedule = openSync('/proc/self/schedstat', 'r');
  const text = Buffer.alloc(64);
  /**
   * Returns for how long the main thread has waited for a CPU: the second field, in nanoseconds.
   */
  const queuedMs = () => {
    const length = readSync(schedule, text, 0, text.length, 0);
    return Number(text.toString('latin1', 0, length).split(' ')[1]) / 1e6;
  };
  /** @type {(kind: 'step' | 'gc', fromMs: number, tookMs: number, waitedMs: number) => void} */
  const record = (kind, fromMs, tookMs, waitedMs) => {
    file.write(`${kind} ${performance.timeOrigin + fromMs} ${tookMs} ${waitedMs}\n`);
  };
  let lastMs = performance.now();
  let lastQueuedMs = queuedMs();
  setInterval(() => {
    const nowMs = performance.now();
    const nowQueuedMs = queuedMs();
    const tookMs = nowMs - lastMs;
    if (tookMs >= stepMsMin) record('step', lastMs, tookMs, nowQueuedMs - lastQueuedMs);
    lastMs = nowMs;
    lastQueuedMs = nowQueuedMs;
  }, 1).unref();
  new PerformanceObserver((list) => {
    for (const { startTime, duration } of list.getEntries()) record('gc', startTime, duration, 0);
  }).observe({ entryTypes: ['gc'] });
}
