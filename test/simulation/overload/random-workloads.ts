/** Random workloads for a busy lock, whose waits come close to their timeouts. */
import type { Random } from '../../support/random.ts';
import type { Limit, Source, Workload } from './mixed-load.ts';
import { kinds, type LockKind } from './workloads.ts';

/** The steady traffic of a workload, before its timeouts are chosen. */
export interface SteadyLoad {
  readonly kind: LockKind;
  readonly roundTripMs: number;
  readonly taskMs: number;
  /** Roughly the time between two grants under a backlog. */
  readonly gapMs: number;
  /** Roughly the longest wait. */
  readonly waitMs: number;
  readonly sources: readonly Source[];
}

export interface DisturbedWorkload extends Workload {
  readonly disturbance: 'none' | 'slow spell' | 'stall' | 'overload';
  /** From then on, new requests must fare as in a plain queue. */
  readonly calmFromMs: number;
}

const clients = 3;
const deadlines: readonly Limit[] = ['timeout', 'timeout', 'timeout signal'];

export function randomSteadyLoad(random: Random): SteadyLoad {
  const kind = random.pick(Object.values(kinds));
  const roundTripMs = random.pick([2, 8, 8, 40]);
  const taskMs = random.pick([1, 20, 50, 200]);
  const gapMs = (taskMs + (kind.limit > 1 ? 2 : 1) * roundTripMs) / kind.concurrency;
  const depth = Math.ceil((6 + random.below(14)) * Math.sqrt(kind.concurrency));
  const waitMs = depth * gapMs;
  const traffic = (limits: readonly Limit[]) => ({
    client: random.below(clients),
    taskMs,
    limit: random.pick(limits),
  });
  const anyLimit: readonly Limit[] = ['none', 'none', 'shutdown signal', ...deadlines];
  const pool = (workers: number): Source => ({ ...traffic(anyLimit), workers });
  /** @param share of the lock's capacity. */
  const stream = (limits: readonly Limit[], size: number, share: number): Source => ({
    ...traffic(limits),
    size,
    everyMs: (size * gapMs) / share,
    isRandom: size < 4,
  });
  const half = Math.ceil(depth / 2);
  const backlog = random.pick([
    () => [pool(depth)],
    () => [pool(half), pool(half)],
    () => [stream(anyLimit, depth, 0.45)],
    () => [pool(half), stream(deadlines, Math.max(4, half), 0.2)],
  ])();
  const web = Array.from({ length: 1 + random.below(2) }, () =>
    stream(deadlines, random.pick([1, 1, 3]), random.pick([0.05, 0.1, 0.2])),
  );
  const cancelled = random.oneIn(5) ? [stream(['cancellation'], 1, 0.1)] : [];
  const sources = [...backlog, ...web, ...cancelled];
  return { kind, roundTripMs, taskMs, gapMs, waitMs, sources };
}

/** Adds timeouts that exceed the longest wait of the steady traffic, and perhaps a disturbance. */
export function randomWorkload(
  { kind, taskMs, gapMs, sources: steady }: SteadyLoad,
  longestWaitMs: number,
  random: Random,
): DisturbedWorkload {
  const baseMs = Math.ceil(longestWaitMs * random.pick([1.15, 1.25, 1.4, 1.8]));
  const sources = steady.map((source) => ({
    ...source,
    timeoutMs: random.oneIn(4) ? Math.ceil(baseMs * random.pick([1.1, 1.5])) : baseMs,
  }));
  const timeoutMs = Math.max(...sources.map((source) => source.timeoutMs));
  const period = { fromMs: timeoutMs, untilMs: (3 + random.below(2)) * timeoutMs };
  const disturbance = random.pick(['none', 'slow spell', 'stall', 'overload'] as const);
  const lasting = (endMs: number): DisturbedWorkload => {
    const calmFromMs = endMs + 3 * timeoutMs;
    return { kind, sources, disturbance, calmFromMs, ms: calmFromMs + 4 * timeoutMs };
  };
  switch (disturbance) {
    case 'none':
      return { ...lasting(0), calmFromMs: 0 };
    case 'slow spell': {
      const factor = Math.ceil(((2 + random.below(4)) * gapMs * kind.concurrency) / taskMs);
      return { ...lasting(period.untilMs + factor * taskMs), slowSpell: { ...period, factor } };
    }
    case 'stall': {
      const stallMs = period.untilMs - period.fromMs;
      const size = kind === kinds['semaphore of 10'] ? kind.limit : 1;
      const holders = { client: 0, taskMs: stallMs, limit: 'none', size, period } as const;
      const stall = { ...holders, everyMs: Infinity, isRandom: false };
      // The stall begins when its holders' turn comes, up to a timeout later.
      return { ...lasting(period.untilMs + timeoutMs), sources: [...sources, stall] };
    }
    case 'overload': {
      const everyMs = (clients * gapMs) / random.pick([1, 2, 5]);
      const limit = random.pick(deadlines);
      const spike = { taskMs, limit, timeoutMs: baseMs, size: 1, everyMs, isRandom: true, period };
      const spikes = Array.from({ length: clients }, (_, client) => ({ ...spike, client }));
      return { ...lasting(period.untilMs), sources: [...sources, ...spikes] };
    }
  }
}
