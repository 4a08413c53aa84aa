import { LockstepError } from '@lockstep/client';

/** Leadership could not be transferred. */
export class TransferError extends LockstepError {
  override readonly name = 'TransferError';
  constructor(message: string) {
    super('invalid_params', message);
  }
}

/**
 * Runs of a job did not start in time, or one was interrupted and has no retry left. They are not
 * repeated. `PeriodicJob` passes this error to `onError`, perhaps twice if the leader fails at
 * that moment.
 */
export class MissedRunError extends Error {
  override readonly name = 'MissedRunError';
  /** The times at which the runs were scheduled. */
  readonly scheduledAt: readonly Date[];
  /** True if the run was started, and its leader was stopped or has failed before the work was done. */
  readonly wasStarted: boolean;

  /** @internal @param isCut true if there were more runs than `scheduledAt` has. */
  constructor(
    job: string,
    scheduledAt: readonly Date[],
    wasStarted: boolean,
    isCut = false,
    why?: string,
  ) {
    super(missedMessage(JSON.stringify(job), scheduledAt, { wasStarted, isCut, why }));
    this.scheduledAt = scheduledAt;
    this.wasStarted = wasStarted;
  }
}

/**
 * A run is still in progress although the next one is due. `PeriodicJob` passes this error to
 * `onError`, less and less often.
 *
 * Only a job without `maxMs` reports it: after 10 seconds at the earliest, and in the end hourly.
 */
export class OverdueRunError extends Error {
  override readonly name = 'OverdueRunError';
  /** The number of the run. */
  readonly number: number;
  readonly runningMs: number;

  /** @internal @param consequence what it means that the run goes on. */
  constructor(job: string, number: number, runningMs: number, consequence: string) {
    const seconds = Math.round(runningMs / 1_000);
    super(
      `run ${number} of ${JSON.stringify(job)} is still in progress after ${seconds} s: ${consequence}`,
    );
    this.number = number;
    this.runningMs = runningMs;
  }
}

function missedMessage(
  name: string,
  scheduledAt: readonly Date[],
  {
    wasStarted,
    isCut,
    why,
  }: { readonly wasStarted: boolean; readonly isCut: boolean; readonly why: string | undefined },
): string {
  const { length } = scheduledAt;
  const [first, last] = [scheduledAt.at(0)?.toISOString(), scheduledAt.at(-1)?.toISOString()];
  const run = `the run of ${name} scheduled for ${first} was`;
  if (wasStarted && why !== undefined) return `${run} interrupted, and is not tried again: ${why}`;
  if (wasStarted) {
    return `${run} started, but its end was not recorded: it may have been interrupted, or may still run without the leadership`;
  }
  if (length === 1) return `${run} missed: ${why ?? 'it could not start in time'}`;
  const runs = isCut
    ? `more than ${length} runs of ${name} scheduled from ${first} on`
    : `${length} runs of ${name} scheduled from ${first} to ${last}`;
  return `${runs} were missed: ${why ?? 'they could not start in time'}`;
}
