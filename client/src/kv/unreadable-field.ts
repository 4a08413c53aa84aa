/**
 * Gives a result a field that calls `read`, which throws why the field has no value. Copies leave it
 * out, so that one binary or undecodable key can't fail the copy of a whole list. Results that share
 * the same `read` are much faster to create.
 */
export function defineUnreadable<Result extends object>(
  result: Result,
  name: string,
  read: (this: Result) => unknown,
): void {
  Object.defineProperty(result, name, { get: read, enumerable: false });
}

/** Gives a result the `value` of the entry that it describes, even if that is unreadable. */
export function adoptValue(result: object, entry: { readonly value: unknown }): void {
  if (Object.prototype.propertyIsEnumerable.call(entry, 'value'))
    Object.assign(result, { value: entry.value });
  else defineUnreadable(result, 'value', () => entry.value);
}
