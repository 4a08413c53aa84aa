import { LockstepError } from './errors.ts';

/**
 * Makes `instanceof` accept the errors of other copies of this package. A process has several
 * copies if its packages depend on different versions, or if a bundler has duplicated it.
 */
export function acceptErrorsOfOtherCopies(): void {
  Object.defineProperty(LockstepError, Symbol.hasInstance, { value: isInstance });
}

function isInstance(this: new () => unknown, value: unknown): boolean {
  const inherits = Function.prototype[Symbol.hasInstance];
  if (inherits.call(this, value)) return true;
  const isOther =
    value instanceof Error &&
    'retryable' in value &&
    'ambiguous' in value &&
    !inherits.call(LockstepError, value);
  // Match by class name, but only if it ends in "Error": a minified class may share its name with
  // an unrelated one.
  return isOther && this.name.endsWith('Error') && classNames(value).includes(this.name);
}

function classNames(error: Error): string[] {
  const names: string[] = [];
  let prototype: unknown = Object.getPrototypeOf(error);
  while (prototype instanceof Object) {
    names.push(prototype.constructor.name);
    prototype = Object.getPrototypeOf(prototype);
  }
  return names;
}
