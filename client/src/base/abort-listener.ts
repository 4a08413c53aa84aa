import { TransientMap } from './transient-map.ts';

type Run = (reason: unknown) => void;

const listeners = new WeakMap<AbortSignal, TransientMap<Run, Run>>();

/**
 * Calls `run` when the signal aborts, or immediately if it already has. All callers share one listener: a session or a shutdown
 * signal may have thousands of waiting locks, and removing a listener takes linear time.
 * @returns a function that removes `run`.
 */
export function whenAborted(signal: AbortSignal, run: Run): () => void {
  if (signal.aborted) {
    run(signal.reason);
    return () => {};
  }
  const runs = listeners.get(signal) ?? listenTo(signal);
  runs.set(run, run);
  return () => runs.delete(run);
}

function listenTo(signal: AbortSignal): TransientMap<Run, Run> {
  const runs = new TransientMap<Run, Run>();
  const callAll = (): void => {
    for (const run of [...runs.values()]) run(signal.reason);
  };
  signal.addEventListener('abort', callAll, { once: true });
  listeners.set(signal, runs);
  return runs;
}
