import { counterStart } from '@lockstep/client/internal/protocol';

/** The array is copied when it has this many free slots at the front. */
const freeSlotsMax = 1024;

/**
 * Items with consecutive numbers, oldest first. Used instead of a Map because the discarded hash
 * tables of a Map keep finished calls alive until the next full garbage collection.
 */
export class SequenceQueue<Item> {
  /** A deleted item is undefined until all earlier items are deleted as well. */
  #items: (Item | undefined)[] = [];
  #firstNumber = counterStart.value + 1;
  #freeSlots = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get next(): number {
    return this.#firstNumber + this.#items.length;
  }

  push(item: Item): void {
    this.#items.push(item);
    this.#size++;
  }

  get(sequence: number): Item | undefined {
    return this.#items[sequence - this.#firstNumber];
  }

  delete(sequence: number): void {
    const index = sequence - this.#firstNumber;
    if (this.#items[index] === undefined) return;
    this.#items[index] = undefined;
    this.#size--;
    if (index === this.#freeSlots) this.#trimFront();
  }

  /** Returns a copy, so that items can be deleted during the iteration. */
  list(): Item[] {
    return this.#items.slice(this.#freeSlots).filter((item) => item !== undefined);
  }

  get oldest(): Item | undefined {
    return this.#items[this.#freeSlots];
  }

  #trimFront(): void {
    const items = this.#items;
    while (this.#freeSlots < items.length && items[this.#freeSlots] === undefined)
      this.#freeSlots++;
    if (this.#freeSlots < freeSlotsMax || this.#freeSlots * 2 < items.length) return;
    this.#firstNumber += this.#freeSlots;
    this.#items = items.slice(this.#freeSlots);
    this.#freeSlots = 0;
  }
}
