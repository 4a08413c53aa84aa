import {
  arrayFromBytes,
  bytesFromArray,
  bytesFromWire,
  type KeySelector,
  type LeaseId,
  noLease,
  type WireBytes,
  type WireKeyValue,
  wireFromBytes,
} from '../../protocol/index.ts';
import { invalid, LockstepError } from '../errors/errors.ts';

export type Bytes = string | Uint8Array;

/**
 * Selects a single key, the range [key, rangeEnd), all keys with a prefix, or all keys from
 * `fromKey` onward.
 */
export type Selector =
  | Bytes
  | { readonly key: Bytes; readonly rangeEnd?: Bytes | undefined }
  | { readonly prefix: Bytes }
  | { readonly fromKey: Bytes };

// These hold base64. Unlike private fields, they work through Vue's proxies and lodash's clones.
const binaryKey: unique symbol = Symbol('binary key');
const binaryValue: unique symbol = Symbol('binary value');

/**
 * A key, its value and its metadata. If the key or value is not valid UTF-8, a copy has `keyBytes` or
 * `valueBytes` instead.
 */
export class KeyValue {
  /** The key as a string. @throws LockstepError `not_text` if it is not valid UTF-8. */
  declare readonly key: string;
  /** The value as a string. @throws LockstepError `not_text` if it is not valid UTF-8. */
  declare readonly value: string;
  /** The revision at which the key was last created. */
  declare readonly createRevision: number;
  /** The revision of the key's last modification. */
  declare readonly modRevision: number;
  /** 1 after creation, incremented by each write; 0 in a delete event. */
  declare readonly version: number;
  /** The ID of the lease the key is attached to, or "0" if there is none. */
  declare readonly lease: LeaseId;
  /** The user who wrote this version. Undefined if authentication was disabled at the time. */
  declare readonly author: string | undefined;
  /** @internal */
  declare [binaryKey]?: string;
  /** @internal */
  declare [binaryValue]?: string;
  readonly #writtenAt: number | undefined;

  /** @internal */
  constructor(wire: WireKeyValue) {
    if (typeof wire.key === 'string') this.key = wire.key;
    else setBinaryKey(this, wire.key.base64);
    if (typeof wire.value === 'string') this.value = wire.value;
    else setBinaryValue(this, wire.value.base64);
    this.createRevision = wire.createRevision;
    this.modRevision = wire.modRevision;
    this.version = wire.version;
    this.lease = wire.lease ?? noLease;
    this.#writtenAt = wire.writtenAt;
    this.author = wire.author;
  }

  /** @internal */
  get wireKey(): WireBytes {
    const base64 = this[binaryKey];
    return base64 === undefined ? this.key : { base64 };
  }

  /** @internal */
  get wireValue(): WireBytes {
    const base64 = this[binaryValue];
    return base64 === undefined ? this.value : { base64 };
  }

  get keyBytes(): Uint8Array {
    return bytesOf(this.wireKey);
  }

  get valueBytes(): Uint8Array {
    return bytesOf(this.wireValue);
  }

  /**
   * When this version was written, according to a member's clock. Undefined if the store is etcd,
   * or if the cluster version was below 5 at the time.
   */
  get writtenAt(): Date | undefined {
    const seconds = this.#writtenAt;
    return seconds ? new Date(seconds * 1000) : undefined;
  }

  toJSON(): WireKeyValue {
    return {
      key: this.wireKey,
      value: this.wireValue,
      createRevision: this.createRevision,
      modRevision: this.modRevision,
      version: this.version,
      lease: this.lease === noLease ? undefined : this.lease,
      writtenAt: this.#writtenAt,
      author: this.author,
    };
  }
}

const setBinaryKey = binarySetter('key', binaryKey);
const setBinaryValue = binarySetter('value', binaryValue);

/** Sets up a field that throws when it is read, and whose bytes are copied in its place. */
function binarySetter(
  name: string,
  symbol: typeof binaryKey | typeof binaryValue,
): (kv: KeyValue, base64: string) => void {
  const bytesName = `${name}Bytes`;
  const text = {
    get(): never {
      throw new LockstepError(
        'not_text',
        `the ${name} is not valid UTF-8; read .${bytesName} instead`,
      );
    },
  };
  const bytes = {
    enumerable: true,
    get(this: KeyValue): Uint8Array {
      return bytesOf({ base64: this[symbol] ?? '' });
    },
  };
  return (kv, base64) => {
    kv[symbol] = base64;
    Object.defineProperty(kv, name, text);
    Object.defineProperty(kv, bytesName, bytes);
  };
}

/**
 * Returns a map key for a wire key. The prefix is an unpaired surrogate, which no valid text starts
 * with, so text and base64 keys never collide.
 */
export function keyId(wire: WireBytes): string {
  return typeof wire === 'string' ? wire : `\ud800${wire.base64}`;
}

/** Estimates the size of a key-value pair in memory and on the wire, in bytes. */
export function pairBytes({ wireKey, wireValue }: KeyValue): number {
  return 100 + lengthOf(wireKey) + lengthOf(wireValue);
}

function lengthOf(wire: WireBytes): number {
  return typeof wire === 'string' ? wire.length : wire.base64.length;
}

/**
 * Converts bytes to text if they are valid UTF-8, else to base64.
 * @throws InvalidError for other types, which JavaScript callers may pass.
 */
export function toWireBytes(bytes: Bytes): WireBytes {
  if (typeof bytes === 'string') return bytes;
  if (!ArrayBuffer.isView(bytes)) {
    const what = Object(bytes) === bytes ? `the ${typeof bytes}` : String(bytes);
    throw invalid(
      `${what} is not a string or Uint8Array; pass keys and values as in put('key', JSON.stringify(value))`,
    );
  }
  return wireFromBytes(bytesFromArray(bytes));
}

/**
 * Converts a selector to its wire format, as a new object.
 * @throws LockstepError `invalid_params` if the selector is invalid.
 */
export function wireSelector(selector: Selector): KeySelector {
  if (typeof selector === 'string' || selector instanceof Uint8Array) {
    return { key: toWireBytes(selector) };
  }
  if (typeof selector !== 'object' || selector === null) throw invalidSelector();
  if ('prefix' in selector) return { prefix: toWireBytes(selector.prefix) };
  if ('fromKey' in selector) {
    // Keys cannot be empty on the wire; "\0" is the lowest key.
    const from = selector.fromKey?.length === 0 ? '\0' : toWireBytes(selector.fromKey);
    return { key: from, rangeEnd: '\0' };
  }
  if ('key' in selector) {
    const { key, rangeEnd } = selector;
    return { key: toWireBytes(key), rangeEnd: rangeEnd && toWireBytes(rangeEnd) };
  }
  throw invalidSelector();
}

function invalidSelector(): LockstepError {
  return invalid(
    'the selector is invalid; use a key, { key, rangeEnd }, { prefix } or { fromKey }',
  );
}

const encoder = new TextEncoder();

/** The default serves a clone that is still being filled in. */
export function bytesOf(wire: WireBytes = ''): Uint8Array {
  if (typeof wire === 'string') return encoder.encode(wire);
  const bytes = bytesFromWire(wire);
  if (bytes === undefined) {
    throw new LockstepError('protocol_violation', 'the member sent invalid base64');
  }
  return arrayFromBytes(bytes);
}
