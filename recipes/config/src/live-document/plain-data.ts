export function isPlainObject(value: unknown): value is Record<string, unknown> {
  return (
    typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
  );
}

/**
 * Copies nested arrays and plain objects, but not class instances.
 * @param finish is applied to each copy.
 */
export function copyOf<Value>(value: Value, finish = (copy: object): object => copy): Value {
  if (Array.isArray(value)) return finish(value.map((item) => copyOf(item, finish))) as Value;
  if (!isPlainObject(value)) return value;
  // A spread is much faster than adding fields one by one, and keeps one that is named `__proto__`.
  const copy: Record<string | symbol, unknown> = { ...value };
  // It also keeps symbols, whose values would be shared rather than copied.
  for (const symbol of Object.getOwnPropertySymbols(copy)) delete copy[symbol];
  for (const name of Object.keys(copy))
    if (typeof copy[name] === 'object') copy[name] = copyOf(copy[name], finish);
  return finish(copy) as Value;
}

/** Copies before freezing, because fallbacks and defaults belong to the caller. */
export function frozen<Value>(value: Value): Value {
  return copyOf(value, Object.freeze);
}

/** Compares nested arrays and plain objects, including the order of fields, which readers can see. */
export function isSameData(one: unknown, other: unknown): boolean {
  if (Object.is(one, other)) return true;
  if (Array.isArray(one) && Array.isArray(other))
    return one.length === other.length && one.every((item, at) => isSameData(item, other[at]));
  if (!isPlainObject(one) || !isPlainObject(other)) return false;
  const names = Object.keys(one);
  return (
    isSameData(names, Object.keys(other)) &&
    names.every((name) => isSameData(one[name], other[name]))
  );
}
