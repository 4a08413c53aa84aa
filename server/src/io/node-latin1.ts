import type { Latin1 } from '../core/base/latin1.ts';

/** These methods work with every Uint8Array, but are missing in Node's types. */
const slice: (this: Uint8Array, start: number, end: number) => string = Reflect.get(
  Buffer.prototype,
  'latin1Slice',
);
const write: (this: Uint8Array, text: string, at: number) => number = Reflect.get(
  Buffer.prototype,
  'latin1Write',
);

/** Node's native Latin-1 conversion, several times faster than the portable one at 256 bytes. */
export const nodeLatin1: Latin1 = {
  decode: (bytes, start, end) => slice.call(bytes, start, end),
  encode: (text, bytes, at) => {
    write.call(bytes, text, at);
  },
};
