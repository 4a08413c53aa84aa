/**
 * Reads the fields of a protobuf message. Faster than the protobuf library, which creates a message
 * object with BigInts: a file may have millions of keys.
 */
export class ProtoReader {
  readonly #bytes: Buffer;
  #at = 0;
  /** The offset at which the current, possibly nested, message ends. */
  #end: number;
  #wireType = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#end = bytes.length;
  }

  /** Whether the current message has no more fields. */
  get isAtEnd(): boolean {
    return this.#at === this.#end;
  }

  /**
   * Returns the number of the next field, or 0 at the end.
   * @throws RangeError for invalid bytes.
   */
  next(): number {
    if (this.isAtEnd) return 0;
    const tag = this.number();
    this.#wireType = tag % 8;
    return Math.floor(tag / 8);
  }

  /** Reads a number below 2^53. */
  number(): number {
    const first = this.#byte();
    if (first < 0x80) return first;
    let value = first & 0x7f;
    let scale = 128;
    for (let count = 1; count < 8; count++) {
      const byte = this.#byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
      scale *= 128;
    }
    throw new RangeError('a number is out of range');
  }

  /** Reads a signed 64-bit number. */
  big(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#byte();
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asIntN(64, value);
    }
    throw new RangeError('a number is out of range');
  }

  /**
   * Begins to read a nested message. Call {@link leave} with the returned value after its last
   * field.
   */
  enter(): number {
    const length = this.number();
    const outer = this.#end;
    this.#advance(length);
    this.#end = this.#at;
    this.#at -= length;
    return outer;
  }

  leave(outer: number): void {
    this.#end = outer;
  }

  /** Returns a view of the bytes. */
  bytes(): Buffer {
    const length = this.number();
    const start = this.#at;
    this.#advance(length);
    return this.#bytes.subarray(start, this.#at);
  }

  /** Returns the bytes as a string with one character per byte. */
  latin1(): string {
    const length = this.number();
    const start = this.#at;
    this.#advance(length);
    return this.#bytes.toString('latin1', start, this.#at);
  }

  /** Skips the value of the current field. */
  skip(): void {
    if (this.#wireType === 0) while (this.#byte() >= 0x80);
    else if (this.#wireType === 1) this.#advance(8);
    else if (this.#wireType === 2) this.#advance(this.number());
    else if (this.#wireType === 5) this.#advance(4);
    else throw new RangeError('a field has an unknown type');
  }

  #byte(): number {
    this.#advance(1);
    return this.#bytes[this.#at - 1] ?? 0;
  }

  #advance(length: number): void {
    if (this.#at + length > this.#end) throw new RangeError('a record is truncated');
    this.#at += length;
  }
}
