/** Everyday workloads whose waits take most of their timeout, although the lock can serve them. */
import type { Source, Workload } from './mixed-load.ts';
import { kinds } from './workloads.ts';

const timeout = { limit: 'timeout', timeoutMs: 5_000 } as const;
const web: Source = { ...timeout, client: 0, taskMs: 20, size: 1, everyMs: 250, isRandom: true };
const batch = { client: 1, limit: 'none' } as const;
const mutex = { kind: kinds.mutex, ms: 60_000, calmFromMs: 0 };
const semaphore = { ...mutex, kind: kinds['semaphore of 10'] };

export const busyLocks: Record<string, Workload & { readonly calmFromMs: number }> = {
  'web requests beside 15 workers, after a slow spell, while some callers cancel': {
    ...mutex,
    slowSpell: { fromMs: 10_000, untilMs: 20_000, factor: 3 },
    calmFromMs: 32_000,
    ms: 92_000,
    sources: [
      web,
      { ...batch, workers: 15, taskMs: 200 },
      { ...web, limit: 'cancellation', timeoutMs: 2_000, everyMs: 2_000 },
    ],
  },
  'a semaphore beside 1,500 concurrent calls': {
    ...semaphore,
    sources: [web, { ...batch, taskMs: 360, size: 1_500, everyMs: Infinity, isRandom: false }],
  },
  'a semaphore beside 35 workers': {
    ...semaphore,
    sources: [web, { ...batch, workers: 35, taskMs: 1_200 }],
  },
  'web requests beside 4 workers with the same timeout': {
    ...mutex,
    sources: [web, { ...timeout, client: 1, workers: 4, taskMs: 900 }],
  },
  '19 identical workers on three replicas': {
    ...mutex,
    sources: [7, 6, 6].map((workers, client) => ({ ...timeout, client, workers, taskMs: 190 })),
  },
};
