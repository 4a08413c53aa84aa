import type { ClientStream } from './client-stream.ts';

/** The size of the stream array: a power of two, above the usual number of concurrent calls. */
const arraySize = 1024;

/**
 * A connection's open streams by ID. Calls are short, so most streams live in a fixed array whose
 * indexes later streams reuse. With only a Map, V8's discarded hash tables would retain closed
 * streams until the next full garbage collection.
 */
export class OpenStreams {
  readonly #recent: (ClientStream | undefined)[] = new Array(arraySize).fill(undefined);
  /** Streams whose array index was taken over by a later stream. */
  readonly #displaced = new Map<number, ClientStream>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: number): ClientStream | undefined {
    const stream = this.#recent[indexOf(id)];
    return stream?.id === id ? stream : this.#displaced.get(id);
  }

  add(id: number, stream: ClientStream): void {
    const at = indexOf(id);
    const earlier = this.#recent[at];
    if (earlier !== undefined) this.#displaced.set(earlier.id, earlier);
    this.#recent[at] = stream;
    this.#size++;
  }

  delete({ id }: ClientStream): void {
    const at = indexOf(id);
    if (this.#recent[at]?.id === id) this.#recent[at] = undefined;
    else if (!this.#displaced.delete(id)) return;
    this.#size--;
  }

  /** Returns the streams, sorted by ID. */
  all(): ClientStream[] {
    const recent = this.#recent.filter((stream) => stream !== undefined);
    return [...this.#displaced.values(), ...recent].sort((a, b) => a.id - b.id);
  }
}

function indexOf(id: number): number {
  return (id >>> 1) % arraySize;
}
