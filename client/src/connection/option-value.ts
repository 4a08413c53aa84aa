import { isObject } from '../base/is-object.ts';
import { messageOf } from '../base/message-of.ts';
import { startTimeout } from '../calls/timeout.ts';
import type { Clock } from '../clock.ts';
import { invalid } from '../errors.ts';

/** A value, or a function that returns one. The function is called for every new connection. */
export type OptionValue<Value extends object> = Value | (() => Value | Promise<Value>);

/** Returns the current value of an option. @throws if its function fails, or exceeds the timeout. */
export function currentValue<Value extends object>(
  name: string,
  option: OptionValue<Value>,
  limit: { readonly clock: Clock; readonly connectTimeoutMs: number },
): Promise<Value> {
  if (typeof option !== 'function') return Promise.resolve(option);
  return new Promise((resolve, reject) => {
    const fail = (why: unknown): void => {
      cancel();
      reject(invalid(`the ${name} callback ${why}`));
    };
    const ms = limit.connectTimeoutMs;
    const { cancel } = startTimeout(limit.clock, ms, () => fail(`took longer than ${ms} ms`));
    const call = async (): Promise<Value> => option();
    call().then(
      (value) => {
        // Without an object, a client with TLS would connect without it.
        if (!isObject(value)) return fail('must return an object');
        cancel();
        resolve(value);
      },
      (error) => fail(`failed: ${messageOf(error)}`),
    );
  });
}
