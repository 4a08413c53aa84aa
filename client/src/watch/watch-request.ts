import { isObject } from '../base/is-object.ts';
import { misuse } from '../errors/errors.ts';
import { KeyValue } from '../kv/key-value.ts';
import { checkKeyOptions } from '../kv/option-names.ts';

/** Combines the two arguments of `watch(keys, options)`. */
export function watchRequest(keys: unknown, options: object | undefined): object {
  const isKey = typeof keys === 'string' || keys instanceof Uint8Array;
  const request = isKey ? { key: keys } : keys instanceof KeyValue ? { key: keys.keyBytes } : keys;
  if (!isObject(request) || typeof options === 'function')
    throw misuse("for await (const event of watch({ prefix: 'a/' }, options))");
  if (isObject(options)) return { ...request, ...options };
  checkKeyOptions('watch()', options ?? {});
  return request;
}
