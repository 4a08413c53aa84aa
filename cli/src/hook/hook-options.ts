import { durationMs, type OptionsOf, UsageError } from '../shell/index.ts';

export const hookOptions = {
  '--settle <duration>': 'run the command once after changes, when none came for this time',
  '--retry': 'run a failed command again, after 250ms and then growing waits up to 1m',
};

type HookOptions = OptionsOf<typeof hookOptions>;

export interface HookPolicy {
  /** How long there must be no change before a run. */
  readonly settleMs: number;
  readonly retries: boolean;
}

/** @throws UsageError for an invalid duration, and for options without a command. */
export function hookPolicy(
  { settle, retry = false }: HookOptions,
  hasCommand: boolean,
): HookPolicy {
  if (retry && !hasCommand) throw new UsageError('--retry requires a command after "--"');
  return { settleMs: settle === undefined ? 0 : durationMs(settle, '--settle'), retries: retry };
}
