import type { ServerResponse } from 'node:http';

/** About a millisecond of encoding. Each piece that a client takes shows that it is reading. */
export const pieceBytes = 256 * 1024;

type Message = string | Uint8Array;

/** @param isLast whether the piece completes its message. */
type WritePiece = (piece: Message, taken: (error?: unknown) => void, isLast: boolean) => void;

/**
 * Writes messages in order, and a long one piece by piece. Within one large write, a slow client
 * would look like one that has stopped reading.
 */
export class PieceWriter {
  readonly #write: WritePiece;
  /** What follows the message that is being split, if there is one. */
  #waiting: (() => void)[] | undefined;

  constructor(write: WritePiece) {
    this.#write = write;
  }

  get isBusy(): boolean {
    return this.#waiting !== undefined;
  }

  /**
   * @param taken may never be called if the connection closes.
   * @param isLast false if the next write continues this message.
   */
  write(message: Message, taken: () => void, isLast = true): void {
    if (this.#waiting !== undefined) this.#waiting.push(() => this.write(message, taken, isLast));
    else if (message.length < 2 * pieceBytes) this.#write(message, taken, isLast);
    else {
      this.#waiting = [];
      this.#writeRest(typeof message === 'string' ? Buffer.from(message) : message, taken, isLast);
    }
  }

  /** Runs `action` once all earlier messages have been passed on. */
  afterwards(action: () => void): void {
    if (this.#waiting === undefined) action();
    else this.#waiting.push(() => this.afterwards(action));
  }

  #writeRest(bytes: Uint8Array, taken: () => void, isLast: boolean): void {
    if (bytes.length > pieceBytes) {
      const next = (error: unknown): void => {
        if (!error) this.#writeRest(bytes.subarray(pieceBytes), taken, isLast);
      };
      this.#write(bytes.subarray(0, pieceBytes), next, false);
      return;
    }
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    this.#write(bytes, taken, isLast);
    for (const resume of waiting) resume();
  }
}

/** Sends the whole body of a response. */
export function endInPieces(response: ServerResponse, body: Message): void {
  if (body.length < 2 * pieceBytes) response.end(body);
  else {
    const writer = new PieceWriter((piece, taken) => response.write(piece, taken));
    writer.write(body, () => {});
    writer.afterwards(() => response.end());
  }
}
