import { isObject } from '../base/is-object.ts';
import { invalid, misuse } from '../errors/errors.ts';
import { KeyValue } from '../kv/key-value.ts';
import { checkKeyOptions } from '../kv/option-names.ts';
import { isSignal } from '../options/option-warnings.ts';

/** Combines the two arguments of `watch(keys, options)`. */
export function watchRequest(keys: unknown, options: object | undefined): object {
  const isKey = typeof keys === 'string' || keys instanceof Uint8Array;
  const request = isKey ? { key: keys } : keys instanceof KeyValue ? { key: keys.keyBytes } : keys;
  if (!isObject(request) || typeof options === 'function')
    throw misuse("for await (const event of watch({ prefix: 'a/' }, options))");
  // The CLI has a --prefix flag, so this is a natural guess.
  if (isObject(options) && options.prefix === true)
    throw misuse("watch({ prefix: 'a/' }) to watch a prefix");
  if (typeof keys === 'string' && keys.endsWith('/') && !Object(options).rangeEnd) {
    const name = JSON.stringify(keys);
    throw invalid(
      `watch(${name}) is ambiguous; pass { prefix: ${name} } for the folder, or { key: ${name} } for that key`,
    );
  }
  if (isObject(options) && !isSignal(options)) return { ...request, ...options };
  checkKeyOptions('watch()', options ?? {});
  return request;
}
