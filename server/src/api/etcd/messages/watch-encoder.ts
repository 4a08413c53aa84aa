/** Encodes responses of the Watch service. Field numbers are those of rpc.proto and kv.proto. */
import { eventMessage, keyValueMessage } from '../../../core/messages/requests.ts';
import { writeFields } from '../../../etcd/messages/proto-codec.ts';
import { ProtoWriter } from '../../../etcd/messages/proto-writer.ts';
import type { WatchBatch } from '../../../store.ts';
import { EncodedResponse } from '../grpc/encoded-response.ts';

export interface WatchAnswer {
  readonly watchId: number;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compactRevision?: number;
  readonly cancelReason?: string;
  readonly fragment?: boolean;
}

/** Encodes a response without its header and events. */
export function encodeWatchFields(answer: WatchAnswer): Buffer {
  const writer = new ProtoWriter(32);
  writer.signed(2, answer.watchId);
  writer.flag(3, answer.created === true);
  writer.flag(4, answer.canceled === true);
  writer.number(5, answer.compactRevision ?? 0);
  writer.text(6, answer.cancelReason ?? '');
  writer.flag(7, answer.fragment === true);
  return writer.finish();
}

const encodedEvents = new WeakMap<WatchBatch, Buffer>();

/** Encodes the events of a revision, once for all connections. */
export function encodeEvents(batch: WatchBatch): Buffer {
  return encodedEvents.getOrInsertComputed(
    batch,
    () => encodeFragments(batch, Number.POSITIVE_INFINITY)[0] ?? Buffer.alloc(0),
  );
}

/**
 * Encodes a revision's events in fragments of at most `bytesMax`. A larger event gets its own
 * fragment.
 */
export function encodeFragments({ events }: WatchBatch, bytesMax: number): Buffer[] {
  const first = events[0]?.kv ?? keyValueMessage.empty;
  const writer = new ProtoWriter(64 + first.key.length + first.value.length);
  const parts: Buffer[] = [];
  /** Byte offsets at which the previous fragment and the previous event end. */
  let [partEnd, eventEnd] = [0, 0];
  for (const event of events) {
    const start = writer.begin(11);
    // Version 0 means a deletion, so set the event type (field 1) to DELETE (1).
    if (event.kv.version === 0) writer.number(1, 1);
    writeFields(writer, eventMessage, event);
    writer.end(start);
    if (eventEnd > partEnd && writer.length - partEnd > bytesMax) {
      parts.push(writer.finish().subarray(partEnd, eventEnd));
      partEnd = eventEnd;
    }
    eventEnd = writer.length;
  }
  parts.push(writer.finish().subarray(partEnd));
  return parts;
}

let lastResponse:
  | { readonly batch: WatchBatch; readonly watchId: number; readonly answer: EncodedResponse }
  | undefined;

/**
 * Returns the response that sends a batch to a watch. Caches the last response: most connections
 * have a single watch with the same id, so consecutive responses are usually equal.
 */
export function batchResponse(
  batch: WatchBatch,
  watchId: number,
  header: () => Buffer,
): EncodedResponse {
  if (lastResponse?.batch !== batch || lastResponse.watchId !== watchId) {
    const parts = [header(), encodeWatchFields({ watchId }), encodeEvents(batch)];
    lastResponse = { batch, watchId, answer: new EncodedResponse(() => Buffer.concat(parts)) };
  }
  return lastResponse.answer;
}
