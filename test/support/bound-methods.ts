/** Returns the names of an object's methods that would lose `this` if they were destructured. */
export function unboundMethodsOf(instance: object): string[] {
  const names = new Set<string | symbol>();
  for (let at = instance; at !== Object.prototype; at = Object.getPrototypeOf(at)) {
    for (const name of Reflect.ownKeys(at)) {
      if (typeof Object.getOwnPropertyDescriptor(at, name)?.value === 'function') names.add(name);
    }
  }
  return [...names]
    .filter((name) => name !== 'constructor' && !Object.hasOwn(instance, name))
    .map(String)
    .sort();
}

/** The methods of `Lock` that are internal or protected. */
export const internalLockMethods = ['beginTask', 'giveUp', 'passTaskTo', 'surrender'];
