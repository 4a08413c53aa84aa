/** Runs scheduled functions in chronological order, without real delays. */
export class Scheduler {
  #now = 0;
  #count = 0;
  #due: { readonly at: number; readonly number: number; readonly run: () => void }[] = [];

  get now(): number {
    return this.#now;
  }

  get pending(): number {
    return this.#due.length;
  }

  readonly schedule = (delayMs: number, run: () => void): void => {
    this.#count++;
    this.#due.push({ at: this.#now + delayMs, number: this.#count, run });
  };

  step(): boolean {
    const [next] = this.#due.sort((one, other) => one.at - other.at || one.number - other.number);
    if (next === undefined) return false;
    this.#due.shift();
    this.#now = next.at;
    next.run();
    return true;
  }

  settle(): void {
    while (this.step());
  }

  clear(): void {
    this.#due = [];
  }
}
