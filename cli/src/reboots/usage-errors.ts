import { PolicyError } from '@lockstep/reboot-coordinator/internal/policy';
import { UsageError } from '../framework/index.ts';

/** Converts a PolicyError to a UsageError. */
export function orUsageError<Result>(run: () => Result, flag?: string): Result {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof PolicyError)) throw error;
    throw new UsageError(flag === undefined ? error.message : `${flag}: ${error.message}`);
  }
}
