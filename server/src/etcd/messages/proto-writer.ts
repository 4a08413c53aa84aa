/** Writing a field needs this much room beyond its content, or the writer moves to a copy. */
export const fieldSpareBytes = 16;

/**
 * Writes the most frequent protobuf messages faster than the protobuf library, which first creates
 * a message object with BigInts. Omits zero and empty fields, as in proto3.
 */
export class ProtoWriter {
  #buffer: Buffer;
  #length = 0;
  /** Bytes to reserve for a nested message's length prefix: a guess, based on the previous one. */
  #lengthBytes: number;

  /** @param space the expected size of the message, or the buffer to write it to. */
  constructor(space: number | Buffer = 128) {
    this.#buffer = typeof space === 'number' ? Buffer.allocUnsafe(space) : space;
    this.#lengthBytes = varintBytes(this.#buffer.length);
  }

  /** Leaves bytes for the owner of the buffer to fill. */
  skip(bytes: number): void {
    this.#length += bytes;
  }

  /** Returns the written bytes, a view of the writer's buffer. */
  finish(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  get length(): number {
    return this.#length;
  }

  #reserve(bytes: number): void {
    if (this.#length + bytes <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(this.#buffer.length * 2, this.#length + bytes));
    this.#buffer.copy(larger, 0, 0, this.#length);
    this.#buffer = larger;
  }

  /** Writes a varint. The caller must have reserved the space. */
  #varint(value: number): void {
    let rest = value;
    while (rest > 0x7f) {
      // Use division, since bit shifts would truncate the number to 32 bits.
      this.#buffer[this.#length++] = (rest % 128) | 0x80;
      rest = Math.floor(rest / 128);
    }
    this.#buffer[this.#length++] = rest;
  }

  /** Writes an integer field, from 0 to 2^53-1. */
  number(field: number, value: number): void {
    if (value !== 0) this.operand(field, value);
  }

  /** Like {@link number}, but also writes zero: for the fields of a `oneof`. */
  operand(field: number, value: number): void {
    this.#reserve(fieldSpareBytes);
    this.#varint(field * 8);
    this.#varint(value);
  }

  /** Like {@link big}, but also writes zero. */
  bigOperand(field: number, value: bigint): void {
    if (value === 0n) this.operand(field, 0);
    else this.big(field, value);
  }

  /** Writes an int64 field; negative numbers take ten bytes. */
  signed(field: number, value: number): void {
    if (value >= 0) this.number(field, value);
    else this.big(field, BigInt(value));
  }

  /** Writes a 64-bit integer field, signed or unsigned. */
  big(field: number, value: bigint): void {
    if (value === 0n) return;
    this.#reserve(fieldSpareBytes);
    this.#varint(field * 8);
    let rest = BigInt.asUintN(64, value);
    while (rest > 0x7fn) {
      this.#buffer[this.#length++] = Number(rest & 0x7fn) | 0x80;
      rest >>= 7n;
    }
    this.#buffer[this.#length++] = Number(rest);
  }

  flag(field: number, value: boolean): void {
    if (value) this.operand(field, 1);
  }

  /** Writes a bytes field from a string with one character per byte. */
  bytes(field: number, value: string): void {
    if (value !== '') this.bytesOperand(field, value);
  }

  /** Like {@link bytes}, but also writes an empty string. */
  bytesOperand(field: number, value: string): void {
    this.#reserve(fieldSpareBytes + value.length);
    this.announce(field, value.length);
    this.#length += this.#buffer.write(value, this.#length, 'latin1');
  }

  /** Writes the tag and the length of a nested message whose fields are written elsewhere. */
  announce(field: number, length: number): void {
    this.#reserve(fieldSpareBytes);
    this.#varint(field * 8 + 2);
    this.#varint(length);
  }

  text(field: number, value: string): void {
    this.bytes(field, Buffer.from(value, 'utf8').toString('latin1'));
  }

  raw(fields: Buffer): void {
    this.#reserve(fields.length);
    this.#length += fields.copy(this.#buffer, this.#length);
  }

  /**
   * Begins a nested message. Its fields follow, then {@link end} with the returned position.
   * @param lengthBytes the expected size of the message's length.
   */
  begin(field: number, lengthBytes = this.#lengthBytes): number {
    this.#reserve(fieldSpareBytes);
    this.#varint(field * 8 + 2);
    const start = this.#length;
    this.#buffer[start] = lengthBytes;
    this.#length += lengthBytes;
    return start;
  }

  /**
   * Ends a nested message by filling in its length prefix, shifting its fields if the reserved size
   * was wrong.
   */
  end(start: number): void {
    const reserved = this.#buffer[start] ?? 0;
    const length = this.#length - start - reserved;
    const needed = varintBytes(length);
    if (needed !== reserved) {
      this.#reserve(needed);
      this.#buffer.copyWithin(start + needed, start + reserved, this.#length);
      this.#lengthBytes = needed;
    }
    this.#length = start;
    this.#varint(length);
    this.#length += length;
  }
}

/** Returns the size of a 64-bit integer, signed or unsigned. */
export function bigVarintBytes(value: bigint): number {
  return Math.ceil(BigInt.asUintN(64, value).toString(2).length / 7);
}

/** Returns the size of an integer from 0 to 2^53-1. */
export function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest > 0x7f; rest = Math.floor(rest / 128)) bytes++;
  return bytes;
}
