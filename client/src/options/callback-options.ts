import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/error-message.ts';
import { isObject } from '../base/is-object.ts';
import { startTimeout } from '../base/timeout.ts';
import { invalid } from '../errors/errors.ts';

/** A value, or a function that returns one. The function is called for every new connection. */
export type OptionValue<Value extends object> = Value | (() => Value | Promise<Value>);

/** Limits both the age of a late result and the extra time for a slow callback. */
const lateMsMax = 30_000;

interface CallbackState {
  readonly waiting: Set<(value: object) => void>;
  /** Counts the accepted results, so that a superseded call cannot supply old credentials. */
  results: number;
  /**
   * Extra timeout for the next call: the last call's duration, if it was slow. Without it, every
   * other attempt would time out, possibly always the one for the only healthy endpoint.
   */
  extraMs: number;
  late?: { readonly value: object; readonly at: number } | undefined;
}

const statesByClient = new WeakMap<object, Record<string, CallbackState>>();

/**
 * Returns the current value of an option. A call that has timed out may never settle, so the next
 * attempt calls the function again and takes whichever result comes first.
 * @throws if its function fails, or exceeds the timeout.
 */
export function resolveOption<Value extends object>(
  name: string,
  option: OptionValue<Value>,
  client: { readonly clock: Clock; readonly connectTimeoutMs: number },
): Promise<Value> {
  if (typeof option !== 'function') return Promise.resolve(option);
  const { clock, connectTimeoutMs } = client;
  const states = statesByClient.get(client) ?? {};
  statesByClient.set(client, states);
  states[name] ??= { waiting: new Set(), results: 0, extraMs: 0 };
  const state = states[name];
  const { waiting, results, late } = state;
  const startedAt = clock.now();
  state.late = undefined;
  if (late && startedAt - late.at < lateMsMax) return Promise.resolve(late.value as Value);
  return new Promise((resolve, reject) => {
    const succeed = (value: object): void => {
      cancel();
      waiting.delete(succeed);
      resolve(value as Value);
    };
    const fail = (why: unknown): void => {
      cancel();
      waiting.delete(succeed);
      reject(invalid(`the ${name} callback ${why}`));
    };
    const ms = connectTimeoutMs + state.extraMs;
    const { cancel } = startTimeout(clock, ms, () =>
      fail(`took longer than ${ms} ms (see connectTimeoutMs)`),
    );
    waiting.add(succeed);
    const call = async (): Promise<Value> => option();
    call().then(
      (value) => {
        // Reject a missing result, or a client configured for TLS would connect in plaintext.
        if (!isObject(value)) return fail('must return an object');
        const at = clock.now();
        if (waiting.has(succeed)) succeed(value);
        else if (results !== state.results) return;
        else if (waiting.size === 0) state.late = { value, at };
        else for (const deliver of waiting) deliver(value);
        state.results++;
        const tookMs = Math.ceil(at - startedAt);
        state.extraMs = tookMs < connectTimeoutMs ? 0 : Math.min(tookMs, lateMsMax);
      },
      (error) => fail(`failed: ${messageOf(error)}`),
    );
  });
}
