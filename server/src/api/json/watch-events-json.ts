import { limits } from '@lockstep/client/internal/protocol';
import type { WatchBatch } from '../../store.ts';
import { wireEvent } from './key-value-codec.ts';

const jsonCache = new WeakMap<WatchBatch, string>();
const fragmentField = ',"fragment":true';
const fragments = new WeakMap<WatchBatch, readonly string[]>();

/**
 * Protocol [W-32]: returns `"revision":...,"events":[...]` for a batch, encoded once for all
 * connections.
 */
export function batchJson(batch: WatchBatch): string {
  return jsonCache.getOrInsertComputed(
    batch,
    () => `${jsonPrefix(batch)}${JSON.stringify(batch.events.map(wireEvent)).slice(1)}`,
  );
}

/** Returns the JSON of a revision that was delivered in several batches. */
export function joinedJson(batches: readonly WatchBatch[]): string {
  const [first] = batches as [WatchBatch];
  if (batches.length === 1) return batchJson(first);
  const events = batches.map((batch) => batchJson(batch).slice(jsonPrefix(batch).length, -1));
  return `${jsonPrefix(first)}${events.filter((text) => text !== '').join()}]`;
}

function jsonPrefix({ revision }: WatchBatch): string {
  return `"revision":${revision},"events":[`;
}

/**
 * Splits the JSON of a batch between events into parts of about {@link limits.chunkBytesMax}. All
 * parts but the last of the revision have `fragment`.
 */
export function batchFragments(batch: WatchBatch): readonly string[] {
  const whole = batchJson(batch);
  if (whole.length <= limits.chunkBytesMax) return [batch.more ? whole + fragmentField : whole];
  return fragments.getOrInsertComputed(batch, () => split(batch));
}

function split(batch: WatchBatch): readonly string[] {
  const parts: string[] = [];
  let events: string[] = [];
  let bytes = 0;
  const close = (isLast: boolean): void => {
    const more = isLast && !batch.more ? '' : fragmentField;
    parts.push(`${jsonPrefix(batch)}${events.join()}]${more}`);
    events = [];
    bytes = 0;
  };
  for (const event of batch.events) {
    const text = JSON.stringify(wireEvent(event));
    if (bytes > 0 && bytes + text.length > limits.chunkBytesMax) close(false);
    events.push(text);
    bytes += text.length;
  }
  close(true);
  return parts;
}
