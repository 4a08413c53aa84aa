import {
  type ByteString,
  bytesFromWire,
  type WireBytes,
  wireFromBytes,
} from '../../protocol/index.ts';
import { invalid } from '../errors/errors.ts';
import { type KeyValue, keyId, type Selector, toWireBytes } from '../kv/key-value.ts';
import { WatchEvent } from '../watch/watch.ts';

export interface DefaultsOption {
  /**
   * A second prefix that supplies fallback values, such as settings shared by several services. Its
   * `color` value appears as the range's `color` key whenever the range has no value of its own.
   * The range must be a prefix.
   */
  readonly defaults?: string | undefined;
}

/**
 * Maps an event from either prefix to an event in the range. Returns undefined for a default that
 * is overridden.
 */
export type DefaultsMapper = (event: WatchEvent) => WatchEvent | undefined;

/** @throws InvalidError unless the range is a prefix that does not overlap with the defaults. */
export function createDefaultsMapper(range: Selector, defaults: string): DefaultsMapper {
  if (typeof range === 'string' || !('prefix' in range)) {
    throw invalid('the defaults option requires a prefix range');
  }
  const [own, shared] = [bytesOf(toWireBytes(range.prefix)), bytesOf(defaults)];
  if (own.startsWith(shared) || shared.startsWith(own)) {
    throw invalid(`the range's prefix must not overlap with defaults ("${defaults}")`);
  }
  const set = new Set<string>();
  const fallbacks = new Map<string, KeyValue>();
  return (event) => {
    const { type, kv } = event;
    const key = bytesOf(kv.wireKey);
    if (key.startsWith(own)) {
      const id = keyId(kv.wireKey);
      if (type === 'put') set.add(id);
      else set.delete(id);
      const value = type === 'put' ? undefined : fallbacks.get(id);
      return value === undefined ? event : new WatchEvent({ type: 'put', kv: value.toJSON() });
    }
    const wireKey = wireFromBytes(`${own}${key.slice(shared.length)}` as ByteString);
    const id = keyId(wireKey);
    const moved = new WatchEvent({ type, kv: { ...kv.toJSON(), key: wireKey } }, event.isInitial);
    if (type === 'put') fallbacks.set(id, moved.kv);
    else fallbacks.delete(id);
    return set.has(id) ? undefined : moved;
  };
}

function bytesOf(wire: WireBytes): ByteString {
  return bytesFromWire(wire) ?? ('' as ByteString);
}
