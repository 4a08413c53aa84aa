/** The codecs from `codecs.json` and `codecs.schema`. */
export const jsonCodecs: WeakMap<object, 'plain' | 'schema'> = new WeakMap();
