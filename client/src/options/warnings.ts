import type { WarningCode } from './warning-codes.ts';

const warned = new Set<string>();

/**
 * Emits a process warning, or logs to the console in a browser. An error keeps its identity, and
 * also its own code if it has one, because listeners may rely on them.
 */
export function warn(warning: unknown, code: WarningCode): void {
  if (globalThis.process?.emitWarning === undefined) console.warn(warning, code);
  else if (!(warning instanceof Error)) process.emitWarning(String(warning), { code });
  else {
    // Modify the error, because a copy would lack its private fields. A frozen one gets no code.
    if (Reflect.get(warning, 'code') === undefined) Reflect.set(warning, 'code', code);
    process.emitWarning(warning);
  }
}

/** Emits a warning whose `cause` listeners can read, but which Node doesn't print. */
export function warnWithCause(text: string, code: WarningCode, cause: Error): void {
  warn(Object.assign(new Error(text, { cause }), { name: 'Warning' }), code);
}

export function warnOnce(id: string, text: string, code: WarningCode): void {
  if (warned.has(id)) return;
  warned.add(id);
  warn(text, code);
}

/** Resets {@link warnOnce}, for test files that share a process. */
export function forgetWarnings(): void {
  warned.clear();
}
