const encoder = new TextEncoder();

export function bytesOfText(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Returns a negative number if `one` sorts first in the store, and 0 if both are equal. */
export function compareBytes(one: Uint8Array, other: Uint8Array): number {
  const common = Math.min(one.length, other.length);
  let at = 0;
  while (at < common && one[at] === other[at]) at++;
  return at === common ? one.length - other.length : (one[at] ?? 0) - (other[at] ?? 0);
}
