/** Browsers have no AsyncLocalStorage, so locks do not detect reentrant calls there. */
export class AsyncLocalStorage<Store> {
  getStore(): Store | undefined {
    return undefined;
  }

  run<Argument, Result>(
    _store: Store,
    task: (argument: Argument) => Result,
    argument: Argument,
  ): Result {
    return task(argument);
  }
}
