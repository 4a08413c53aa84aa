import { platform } from '#platform';
import type { Client } from '../client.ts';
import { type Clock, within } from '../clock.ts';
import { wireOf } from '../connection/wire.ts';
import { invalid } from '../errors.ts';
import { checkedClient } from '../for-recipes.ts';
import { checkedOptions, type OptionRules, rule } from '../option-rules.ts';
import { warn } from '../option-warnings.ts';

export interface CloseOnSignalsOptions {
  /** The time for `before`, the work under locks and `after`, in milliseconds. Default 25,000. */
  readonly drainMs?: number | undefined;
  /** Runs first, for example to close an HTTP server. Is awaited for at most half of `drainMs`. */
  readonly before?: (() => unknown) | undefined;
  /** Runs when the client is closed, for example to close a database. */
  readonly after?: (() => unknown) | undefined;
}

const optionRules: OptionRules<CloseOnSignalsOptions> = {
  drainMs: rule.finiteMs,
  before: rule.function,
  after: rule.function,
};
/** Kubernetes kills a container after 30 s. */
const drainMsDefault = 25_000;
const afterMsMin = 500;

/**
 * Stops a service at SIGTERM, SIGINT or SIGUSR2: lets the work under locks finish, closes the
 * client, and ends the process by the same signal. If a step fails or takes too long, the exit code
 * is 1. With several clients, call it for each: the process ends when all are closed.
 *
 * Further signals change nothing. An uncaught error during the stop also causes the exit code 1,
 * unless it is a ClosedError.
 * @throws InvalidError if an option is invalid, and in browsers and worker threads.
 */
export function closeOnSignals(client: Client, given: CloseOnSignalsOptions = {}): void {
  checkedClient('closeOnSignals()', client);
  const options = checkedOptions('closeOnSignals()', given, optionRules);
  if (platform.onStopSignal === undefined) {
    throw invalid('closeOnSignals() requires Node; call client.close() in this runtime');
  }
  const { drainMs = drainMsDefault, before, after } = options;
  const wire = wireOf(client);
  const { clock, life } = wire;
  platform.onStopSignal(drainMs, async () => {
    const endsAt = clock.now() + drainMs;
    const leftMs = (): number => Math.max(1, Math.round(endsAt - clock.now()));
    const isPrepared = await runStep(clock, 'before', before, drainMs / 2);
    const isDrained = await life.close(wire, leftMs());
    if (!isDrained) {
      warn(
        'closeOnSignals(): work under a lock did not end within drainMs, and is cut off; ' +
          'let the work end when its signal aborts, or raise drainMs',
      );
    }
    // Work that still runs must end with the process, before its lease expires.
    const afterMs = isDrained ? Math.max(leftMs(), afterMsMin) : afterMsMin;
    return (await runStep(clock, 'after', after, afterMs)) && isPrepared && isDrained;
  });
}

/** Returns whether the step has succeeded in time, and warns otherwise. */
async function runStep(
  clock: Clock,
  name: string,
  step: (() => unknown) | undefined,
  ms: number,
): Promise<boolean> {
  let problem: string | undefined = `did not end within ${ms} ms`;
  const run = async (): Promise<void> => {
    try {
      await step?.();
      problem = undefined;
    } catch (error) {
      problem = `has failed: ${error instanceof Error ? error.stack : String(error)}`;
    }
  };
  await within(clock, ms, run());
  if (problem !== undefined) warn(`closeOnSignals(): ${name} ${problem}`);
  return problem === undefined;
}
