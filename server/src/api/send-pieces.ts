import type { SendBudget } from './send-budget.ts';

/** About a millisecond of encoding. Each piece that a client takes shows that it is reading. */
export const pieceBytes = 256 * 1024;

export interface PieceSink {
  /** Whether the client has disconnected. */
  isGone(): boolean;
  /** Counts the piece against the budget, and calls `taken` when it has left the process. */
  write(piece: Buffer, taken: () => void): void;
}

/**
 * Sends a response as fast as its client reads, with one piece in flight. A slow client therefore
 * uses almost none of the budget that all clients share.
 * @param parts encoded on demand.
 */
export async function sendPieces(
  parts: Iterable<Buffer>,
  budget: SendBudget,
  sink: PieceSink,
): Promise<void> {
  const pieces = piecesOf(parts);
  for (;;) {
    const { promise: isTaken, resolve: taken } = Promise.withResolvers<void>();
    const length = await budget.inTurn(() => {
      const piece: Buffer | undefined = sink.isGone() ? undefined : pieces.next().value;
      if (piece !== undefined) sink.write(piece, taken);
      return piece?.length ?? 0;
    });
    // Only the last piece can be this short.
    if (length < pieceBytes / 2) return;
    // Let other requests run before the next piece is encoded.
    await Promise.all([isTaken, new Promise((resolve) => setImmediate(resolve))]);
  }
}

/** Joins small parts, and splits those with a large value. */
export function* piecesOf(parts: Iterable<Buffer>): Generator<Buffer> {
  let [batch, bytes] = [[] as Buffer[], 0];
  for (const part of parts) {
    batch.push(part);
    bytes += part.length;
    if (bytes < pieceBytes) continue;
    const joined = batch.length === 1 ? part : Buffer.concat(batch);
    const size = Math.ceil(bytes / Math.floor(bytes / pieceBytes));
    for (let at = 0; at < bytes; at += size) yield joined.subarray(at, at + size);
    [batch, bytes] = [[], 0];
  }
  if (bytes > 0) yield Buffer.concat(batch);
}
