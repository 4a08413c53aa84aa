import type { Term } from '../term.ts';

/**
 * Calls `onLost` if the term is lost while no timer can run, with about the time of that block.
 * @returns a function that checks a last time, and ends the watch.
 */
export function watchForBlock(term: Term, onLost: (blockedMs: number) => void): () => void {
  const { client, ttlMs } = term.session;
  const { clock } = client;
  let heldAtMs: number | undefined = clock.now();
  const check = (): void => {
    if (heldAtMs === undefined) return;
    const ms = clock.now() - heldAtMs;
    heldAtMs = term.remainingMs() > 0 ? clock.now() : undefined;
    if (heldAtMs === undefined && ms > ttlMs / 2) onLost(ms);
  };
  const tick = (): void => {
    cancel = clock.after(ttlMs / 10, tick);
    check();
  };
  let cancel = clock.after(ttlMs / 10, tick);
  return () => {
    cancel();
    check();
  };
}
