/** Limits the bytes that a member buffers for its clients, across all connections and protocols. */
export class ByteBudget {
  bytes = 0;
  readonly bytesMax: number;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get isUsedUp(): boolean {
    return this.bytes >= this.bytesMax;
  }

  /** Reserves bytes. Returns false and reserves nothing if that would exceed the limit. */
  hold(bytes: number): boolean {
    if (this.bytes + bytes > this.bytesMax) return false;
    this.add(bytes);
    return true;
  }

  /** Adds bytes that cannot be refused, even above the limit. */
  add(bytes: number): void {
    this.bytes += bytes;
  }

  release(bytes: number): void {
    this.bytes -= bytes;
  }
}
