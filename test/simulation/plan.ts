import { Random } from '../../server/src/core/base/random.ts';
import { counterStartOf } from '../support/old-counters.ts';

/**
 * Faults of a simulated cluster. A plan can exclude each fault, which helps to shrink a failing
 * run.
 */
export const faultKinds = [
  'crash',
  'crash point',
  'power cut',
  'partition',
  'one-way partition',
  'clog',
  'reset',
  'weather',
  'pause',
  'stale leader',
  'transfer',
  'membership',
  'failed sync',
  'full disk',
  'damaged disk',
  'lost disk',
  'old disk',
  'old term',
  'split change',
  'late frames',
] as const;

export type Fault = (typeof faultKinds)[number];

/**
 * Faults that depend on the state and messages of members. A seed has at most one adaptive fault,
 * in addition to the random faults.
 */
export type AdaptiveFault = Extract<Fault, 'old term' | 'split change' | 'late frames'>;

/**
 * Returns the seed of a separate random stream, so that adding the adaptive fault does not change
 * the random faults.
 */
export function adaptiveSeed(seed: number): number {
  return seed ^ 0x5c4e3e;
}

/** Half of the seeds have no adaptive fault. */
export function adaptiveFaultOf(seed: number): AdaptiveFault | undefined {
  const none = undefined;
  const lots = [none, none, none, 'old term', 'split change', 'late frames'] as const;
  return new Random(adaptiveSeed(seed)).pick(lots);
}

/** Determines a run completely, together with the code. */
export interface SimPlan {
  readonly seed: number;
  /** Excluded faults; other faults stay the same as far as possible. */
  readonly without: readonly Fault[];
  /** The duration of the fault phase, in simulated milliseconds. */
  readonly faultPhaseMs: number;
  readonly clients: number;
  /** The value at which positions, revisions, indexes and IDs start. */
  readonly counterStart: number;
}

export function planOf(seed: number, changes: Partial<SimPlan> = {}): SimPlan {
  const counterStart = counterStartOf(seed);
  return { seed, without: [], faultPhaseMs: 30_000, clients: 5, counterStart, ...changes };
}
