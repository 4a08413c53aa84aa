/** Starts counters just below the values at which 32-bit arithmetic fails. */

import { counterStart } from '@lockstep/client/internal/protocol';
import { counterStart as coreCounterStart } from '../../server/src/core/base/counter-start.ts';
import { Random } from '../../server/src/core/base/random.ts';

/** From 2^30 on, the sum of two numbers overflows a signed 32-bit integer. */
export const counterLimits = [2 ** 30, 2 ** 31, 2 ** 32] as const;

/** A prime, so that old seeds are independent of the other choices that follow from a seed. */
const oldSeedEvery = 11;
/** Small enough for a short run to cross the limit. */
const distanceMax = 64;

/** Returns the value at which a seed's positions, revisions, indexes and IDs start. */
export function counterStartOf(seed: number): number {
  if (seed % oldSeedEvery !== oldSeedEvery - 1) return 0;
  const limit = counterLimits[Math.floor(seed / oldSeedEvery) % counterLimits.length] as number;
  return limit - 3 - new Random(seed).below(distanceMax);
}

/** Returns the first seed that starts just below each limit. */
export const oldSeeds: readonly number[] = counterLimits.map(
  (_, at) => (at + 1) * oldSeedEvery - 1,
);

/** Members, clients and simulated clusters that are created before disposal count from `start`. */
export function countFrom(start: number): Disposable {
  const before = counterStart.value;
  counterStart.value = coreCounterStart.value = start;
  return {
    [Symbol.dispose]: () => {
      counterStart.value = coreCounterStart.value = before;
    },
  };
}
