import type { KeyValue } from '../kv/key-value.ts';

/**
 * For each built-in `decode`, its equivalent for a value that arrived as text. Encoding that text
 * only to decode it again would cost more than parsing it.
 */
export const textDecoders: WeakMap<object, (text: string) => unknown> = new WeakMap();

export function decodeValue<Value>(
  codec: { decode(bytes: Uint8Array): Value },
  kv: KeyValue,
): Value {
  const text = kv.wireValue;
  const fromText = textDecoders.get(codec.decode);
  if (fromText !== undefined && typeof text === 'string') return fromText(text) as Value;
  return codec.decode(kv.valueBytes);
}
