/**
 * Returns whether a JSON number must be kept as text. That includes every unsafe integer in plain
 * digits, even one that JavaScript prints unchanged, so that an ID's type doesn't depend on its
 * digits. A fraction with more digits than a double has is still a number, unless it would become 0.
 */
export function isInexact(json: string): boolean {
  const number = Number(json);
  if (/^-?\d+$/.test(json)) return !Number.isSafeInteger(number);
  const isExtreme = number === 0 || Math.abs(number) > Number.MAX_SAFE_INTEGER;
  return isExtreme && digitsOf(json) !== digitsOf(String(number));
}

/** Returns the significant digits, which are the same for `1.50e30` and `15e29`. */
function digitsOf(number: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(number.replace(/\.|e.*/gi, ''))?.[0] ?? '';
}
