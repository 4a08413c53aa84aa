import type { Endpoint } from '../model.ts';
import { messageOf } from './call.ts';
import type { Outcome } from './measure.ts';

/** Requests that cost a member much time or memory. Each row has new members. */
export interface StressRow {
  /** Selects the row on the command line. Several rows may have the same name. */
  readonly name: string;
  readonly request: string;
  /** The number of keys before the measurement. */
  readonly keys?: number;
  /** By default 1. */
  readonly members?: number;
  /** Runs before the measurement. */
  prepare?(leader: Endpoint): Promise<void>;
  /** @param endpoints all members, starting with the leader. */
  run(endpoints: readonly [Endpoint, ...Endpoint[]]): Promise<Outcome>;
}

/** Waits for all requests. Returns how many were successful, and the first error. */
export async function tally(requests: readonly Promise<unknown>[]): Promise<Outcome> {
  const settled = await Promise.allSettled(requests);
  const errors = settled.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []));
  const successful = `${settled.length - errors.length} successful`;
  if (errors.length === 0) return { result: successful };
  return { result: `${successful}, ${errors.length} refused: ${messageOf(errors[0])}` };
}
