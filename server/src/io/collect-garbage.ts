import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/**
 * Frees unreachable memory now. V8 would wait until the heap has grown well beyond its last size.
 * The pause is proportional to what is still in use.
 */
export function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  const collect: (() => void) | undefined = runInNewContext('globalThis.gc');
  // Restore the flag, or later threads and contexts of the application would see the function.
  if (globalThis.gc === undefined) setFlagsFromString('--no-expose-gc');
  collect?.();
}
