import type { Clock } from '../io-interfaces.ts';

/** Resolves after `ms` by the given clock. */
export function sleep(clock: Pick<Clock, 'every'>, ms: number): Promise<void> {
  return new Promise((resolve) => {
    const cancel = clock.every(ms, () => {
      cancel();
      resolve();
    });
  });
}
