import { crc32c } from '../../core/base/crc32c.ts';
import type { Entry, HardState } from '../../core/raft/types.ts';
import type { StorageIdentity } from '../directory-identity.ts';
import { type Frame, type FrameTarget, readFrame, viewOf, writeFrame } from '../frame.ts';

/** The type of a log record. 0 is not used, so that zeros are never a valid record. */
export const recordKind = {
  /**
   * The first record of a segment: the identity of the data directory, and the state after the
   * previous segments.
   */
  header: 1,
  /**
   * The first record of a batch: its own position, and the position up to which the log was durable
   * before.
   */
  batch: 2,
  /** `index` is the commit index, `payload` the vote. */
  hardState: 3,
  /** A snapshot up to (`index`, `term`) has replaced all earlier entries. */
  reset: 4,
  command: 5,
  membership: 6,
} as const;

const noBytes = new Uint8Array(0);
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** A position in the log: the sequence number of a segment, and an offset. */
export interface Position {
  readonly sequence: number;
  readonly offset: number;
}

export function isBefore(left: Position, right: Position): boolean {
  return (
    left.sequence < right.sequence ||
    (left.sequence === right.sequence && left.offset < right.offset)
  );
}

/**
 * Returns the seed for all checksums in the log except those of headers. Values from clients may
 * contain anything, even valid log records. The random directory id in the seed makes their
 * checksums invalid.
 */
export function checksumSeed(identity: StorageIdentity): number {
  return crc32c(encoder.encode(identity.directoryId));
}

export const batchRecordBytes = 40;
const batchPayloadBytes = 16;
/**
 * Reused, because allocating a buffer for each write takes longer than encoding the rest of the
 * record.
 */
const batchPayload = new Uint8Array(batchPayloadBytes);
const batchPayloadView = viewOf(batchPayload);

export function writeBatchRecord(
  target: FrameTarget,
  at: number,
  batch: { readonly position: Position; readonly durable: Position },
  seed: number,
): number {
  batchPayloadView.setBigUint64(0, BigInt(batch.durable.sequence), true);
  batchPayloadView.setBigUint64(8, BigInt(batch.durable.offset), true);
  const { sequence, offset } = batch.position;
  const frame = { kind: recordKind.batch, index: sequence, term: offset, payload: batchPayload };
  return writeFrame(target, at, frame, seed);
}

/**
 * Returns how far the log was durable according to a batch record; undefined if the frame isn't a
 * batch record written at `position`.
 */
function durablePositionOf(frame: Frame, position: Position): Position | undefined {
  if (frame.kind !== recordKind.batch || frame.payload.length !== batchPayloadBytes) {
    return undefined;
  }
  if (frame.index !== position.sequence || frame.term !== position.offset) return undefined;
  const view = new DataView(frame.payload.buffer, frame.payload.byteOffset, batchPayloadBytes);
  return {
    sequence: Number(view.getBigUint64(0, true)),
    offset: Number(view.getBigUint64(8, true)),
  };
}

export function writeEntry(target: FrameTarget, at: number, entry: Entry, seed: number): number {
  const { index, term, payload } = entry;
  return writeFrame(target, at, { kind: recordKind[entry.kind], index, term, payload }, seed);
}

/**
 * Caches the encoded vote. Most writes include a hard state for its commit index, but the vote
 * rarely changes.
 */
let lastVote = { vote: '', bytes: noBytes };

export function encodeVote({ vote }: HardState): Uint8Array {
  if (vote !== lastVote.vote) lastVote = { vote, bytes: encoder.encode(vote) };
  return lastVote.bytes;
}

export function writeHardState(
  target: FrameTarget,
  at: number,
  state: HardState,
  seed: number,
): number {
  const payload = encodeVote(state);
  const frame = { kind: recordKind.hardState, index: state.commit, term: state.term, payload };
  return writeFrame(target, at, frame, seed);
}

export function hardStateOf(frame: Frame): HardState {
  return { term: frame.term, vote: decoder.decode(frame.payload), commit: frame.index };
}

export function writeReset(
  target: FrameTarget,
  at: number,
  base: { readonly index: number; readonly term: number },
  seed: number,
): number {
  const frame = { kind: recordKind.reset, index: base.index, term: base.term, payload: noBytes };
  return writeFrame(target, at, frame, seed);
}

/**
 * Returns the durable position if there is a valid batch record at `position`. Finds records after
 * corrupt data.
 */
export function durablePositionAt(
  target: FrameTarget,
  position: Position,
  seed: number,
): Position | undefined {
  const frame = readFrame(target, position.offset, seed);
  return typeof frame === 'string' ? undefined : durablePositionOf(frame, position);
}
