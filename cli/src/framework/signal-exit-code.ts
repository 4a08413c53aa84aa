import { constants } from 'node:os';

/** Returns the exit code that shells use for a signal: 128 plus its number. */
export function signalExitCode(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}
