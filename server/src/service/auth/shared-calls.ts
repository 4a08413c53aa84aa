/** Lets concurrent callers with the same key share one call. Nothing is kept after it has settled. */
export class SharedCalls<Result> {
  readonly #pending = new Map<string, Promise<Result>>();

  run(key: string, call: () => Promise<Result>): Promise<Result> {
    const result = this.#pending.get(key) ?? call().finally(() => this.#pending.delete(key));
    this.#pending.set(key, result);
    return result;
  }
}
