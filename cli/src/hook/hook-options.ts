import { durationMs, type OptionsOf, UsageError } from '../framework/index.ts';

export const hookOptions = {
  '--settle <duration>':
    'debounce: run the command once, after no changes have arrived for this long',
  '--retry': 'retry a failed command with exponential backoff, from 250ms up to 1m',
};

type HookOptions = OptionsOf<typeof hookOptions>;

export interface HookPolicy {
  /** The quiet period required before a run. */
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
