/** Returns a value that all copies of this package in the process share. */
export function processGlobal<Value>(name: string, create: () => Value): Value {
  const values: Record<symbol, Value> = Object(globalThis);
  const key = Symbol.for(`@lockstep/client ${name}`);
  values[key] ??= create();
  return values[key];
}
