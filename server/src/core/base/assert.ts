/** An invariant is violated. The member must stop, because its state may be corrupt. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/** Checks an invariant, even in production. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new InvariantError(message);
}

/** For the `default` of an exhaustive switch. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable case: ${JSON.stringify(value)}`);
}
