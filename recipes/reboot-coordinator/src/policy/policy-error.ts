/**
 * Thrown for an invalid policy, window, limit or record. The message explains how to fix the value.
 */
export class PolicyError extends Error {
  override readonly name = 'PolicyError';
}

/** Returns undefined if `read` throws a PolicyError. */
export function ifValid<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof PolicyError) return undefined;
    throw error;
  }
}
