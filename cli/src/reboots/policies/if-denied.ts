import { DeniedError } from '@lockstep/client';

/** Returns a rejection handler for a read that only serves a warning, and that a role may forbid. */
export function ifDenied<Value>(fallback: Value): (error: unknown) => Value {
  return (error) => {
    if (error instanceof DeniedError) return fallback;
    throw error;
  };
}
