import {
  type Client,
  ClosedError,
  DeadlineError,
  LeaseLostError,
  type TracedWait,
} from '@lockstep/client';
import { hasSubscribers, traceBegin, traceSettled, waitChannels } from '@lockstep/client/internal';
import { LockLostError } from '../errors.ts';

export interface WaitDetails extends Pick<TracedWait, 'kind' | 'name'> {
  readonly client: Client;
  /** The signal of the caller. */
  readonly signal: AbortSignal | undefined;
}

/**
 * Reports the outcome and the duration of a wait on the tracing channel `lockstep.wait`.
 * @param wait resolves with undefined if the lock is taken.
 */
export function measuredWait<Result>(
  details: WaitDetails,
  wait: () => Promise<Result>,
): Promise<Result> {
  return hasSubscribers(waitChannels) ? measure(details, wait) : wait();
}

async function measure<Result>(
  { client, signal, kind, name }: WaitDetails,
  wait: () => Promise<Result>,
): Promise<Result> {
  const { clock } = client;
  const traced: TracedWait = { kind, name, durationMs: undefined, outcome: undefined };
  const began = clock.now();
  try {
    const result = await traceBegin(waitChannels, traced, wait);
    traced.durationMs = clock.now() - began;
    traced.outcome = result === undefined ? 'taken' : 'acquired';
    return result;
  } catch (error) {
    traced.durationMs = clock.now() - began;
    traced.outcome = outcomeOf(error, signal);
    traced.error = error;
    throw error;
  } finally {
    traceSettled(waitChannels, traced);
  }
}

function outcomeOf(error: unknown, signal: AbortSignal | undefined): TracedWait['outcome'] {
  if (signal?.aborted === true && error === signal.reason) return 'aborted';
  if (error instanceof DeadlineError) return 'timeout';
  if (error instanceof ClosedError) return 'closed';
  return error instanceof LeaseLostError || error instanceof LockLostError ? 'lost' : 'failed';
}
