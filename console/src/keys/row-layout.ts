/**
 * The vertical positions of the table's rows. A long key wraps, so a row's height is known only
 * once it has been drawn. Until then, it is assumed to have the minimum height.
 */
export class RowLayout {
  readonly #minHeight: () => number;
  /** How much taller than the minimum each measured row is, by index. Omits the other rows. */
  readonly #extra = new Map<number, number>();

  constructor(minHeight: () => number) {
    this.#minHeight = minHeight;
  }

  get minHeight(): number {
    return this.#minHeight();
  }

  clear(): void {
    this.#extra.clear();
  }

  setHeight(at: number, height: number): void {
    if (height > this.minHeight) this.#extra.set(at, height - this.minHeight);
    else this.#extra.delete(at);
  }

  /** Returns the total height of the rows before an index. */
  topOf(at: number): number {
    let top = at * this.minHeight;
    for (const [index, extra] of this.#extra) if (index < at) top += extra;
    return top;
  }

  /** Returns the index of the row at a distance from the top. */
  indexAt(offset: number): number {
    let [low, high] = [0, Math.floor(offset / this.minHeight)];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.topOf(middle) <= offset) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
