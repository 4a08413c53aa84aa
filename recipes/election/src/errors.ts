import { LockstepError } from '@lockstep/client';

/** Leadership could not be transferred. */
export class TransferError extends LockstepError {
  override readonly name = 'TransferError';
  constructor(message: string) {
    super('invalid_params', message);
  }
}

/**
 * One or more runs of a job did not start in time, or a run was interrupted with no retries left.
 * These runs are not repeated. `PeriodicJob` passes this error to `onError`, possibly twice if the
 * leader fails while reporting it.
 */
export class MissedRunError extends Error {
  override readonly name = 'MissedRunError';
  /** The times the runs were scheduled for. */
  readonly scheduledAt: readonly Date[];
  /** True if the run started, but its leader was stopped or failed before the work was done. */
  readonly wasStarted: boolean;

  /** @internal @param isCut true if more runs were missed than `scheduledAt` lists. */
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
 * `onError` at increasing intervals, starting after 10 seconds at the earliest and backing off to
 * once an hour.
 *
 * Only jobs without `maxMs` report it.
 */
export class OverdueRunError extends Error {
  override readonly name = 'OverdueRunError';
  /** The run number. */
  readonly number: number;
  readonly runningMs: number;

  /** @internal @param consequence describes the effect of the run continuing. */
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
  const run = `the run of ${name} scheduled for ${first}`;
  if (wasStarted && why !== undefined)
    return `${run} was interrupted and will not be retried: ${why}`;
  if (wasStarted) {
    return `${run} started, but no result was recorded: it may have been interrupted, or it may still be running on a former leader`;
  }
  if (length === 1) return `${run} was missed: ${why ?? 'it could not start in time'}`;
  const runs = isCut
    ? `more than ${length} runs of ${name} scheduled since ${first}`
    : `${length} runs of ${name} scheduled from ${first} to ${last}`;
  return `${runs} were missed: ${why ?? 'they could not start in time'}`;
}
