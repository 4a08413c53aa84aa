import { type Clock, DeadlineError } from '@lockstep/client';
import { checkedValues, type OptionRules, optionRule as rule } from '@lockstep/client/internal';

export interface WaitOptions {
  /** Cancels the call, which rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout in milliseconds. By default, the call waits indefinitely, also through lost connections. */
  readonly timeoutMs?: number | undefined;
}

export const waitRules: OptionRules<WaitOptions> = {
  signal: rule.signal,
  timeoutMs: rule.orText(rule.ms),
};

/**
 * Calls `run` with a signal that aborts at the timeout or with any of the given signals.
 * @throws DeadlineError, with `late` as the start of its message; the reasons of the signals; InvalidError.
 */
export async function withTimeout<Result>(
  clock: Clock,
  options: WaitOptions,
  late: string,
  run: (signal: AbortSignal) => Promise<Result>,
  ...otherSignals: readonly AbortSignal[]
): Promise<Result> {
  const { signal, timeoutMs } = checkedValues('a wait', options, waitRules);
  const giveUp = new AbortController();
  const cancel =
    timeoutMs === undefined
      ? () => {}
      : clock.after(timeoutMs, () =>
          giveUp.abort(new DeadlineError(`${late} within ${timeoutMs} ms`)),
        );
  const signals = [giveUp.signal, ...otherSignals, ...(signal === undefined ? [] : [signal])];
  const anySignal = AbortSignal.any(signals);
  try {
    anySignal.throwIfAborted();
    return await run(anySignal);
  } finally {
    cancel();
  }
}

/** Rejects with the signal's reason if the signal aborts before the promise settles. */
export function unlessAborted<Result>(
  signal: AbortSignal,
  promise: Promise<Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    promise.then(resolve, reject);
  });
}
