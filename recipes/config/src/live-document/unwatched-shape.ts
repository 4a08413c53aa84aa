import type { Client, KeyValue } from '@lockstep/client';
import { DeniedError, LockstepError, WatchEvent } from '@lockstep/client';
import type { KeyChanges } from '@lockstep/client/internal';
import { readVisibleShape } from '@lockstep/client/internal';
import { shapeName } from '@lockstep/client/internal/protocol';
import type { ResultOf } from '@lockstep/client/protocol';

type Reply = ResultOf<'kv.shape'>;

export type ShapeReading =
  /** `event` is the change, if any. The shape then stays the same up to revision `until`. */
  | { readonly kind: 'known'; readonly until: number; readonly event?: WatchEvent | undefined }
  /** The store cannot filter shapes, and the user may not read all of this one. */
  | { readonly kind: 'hidden' }
  /** The request was rejected, for example because the watch has outlived its auth token. */
  | { readonly kind: 'rejected' };

/** Returns whether a reading can be used for these changes without asking the member again. */
export function covers(reading: ShapeReading, { revision, events, isFirst }: KeyChanges): boolean {
  if (isFirst) return false;
  if (reading.kind === 'known') return revision <= reading.until;
  return reading.kind === 'hidden' && events.length > 0;
}

/**
 * Reads a shape that the user may not watch, as of the revision of these changes.
 * @throws LockstepError if a retry may succeed.
 */
export async function readUnwatchedShape(
  client: Client,
  key: string,
  cached: KeyValue | undefined,
  { revision, isFirst }: KeyChanges,
): Promise<ShapeReading> {
  try {
    // The latest version usually covers any queued revisions too, which saves a request for each.
    const latest = await read(client, key, 0);
    const isTooNew = latest.shape ? latest.shape.modRevision > revision : cached !== undefined;
    const { shape } = isTooNew ? await read(client, key, revision) : latest;
    const until = isTooNew ? revision : latest.header.revision;
    const isSame = shape?.text === cached?.wireValue && shape?.modRevision === cached?.modRevision;
    if (isSame && !(isFirst && shape)) return { kind: 'known', until };
    const { text: value = '', modRevision = revision } = shape ?? {};
    const kv = { key, value, modRevision, createRevision: modRevision, version: 1 };
    return { kind: 'known', until, event: new WatchEvent({ type: shape ? 'put' : 'delete', kv }) };
  } catch (error) {
    if (error instanceof LockstepError && error.retryable) throw error;
    return { kind: error instanceof DeniedError ? 'hidden' : 'rejected' };
  }
}

async function read(client: Client, key: string, revision: number): Promise<Reply> {
  const visible = await readVisibleShape(client, key.slice(0, -shapeName.length), revision);
  if (visible !== undefined) return visible;
  // The user may have been granted the permission since the watch was rejected.
  const { header, kvs } = await client.range(key, { revision });
  const [kv] = kvs;
  return { header, shape: kv && { text: kv.value, modRevision: kv.modRevision, isLater: false } };
}
