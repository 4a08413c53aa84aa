import { WatchEvent } from '@lockstep/client';

/**
 * Returns a cursor from which reading the history backward includes all of a revision. Its key is
 * empty, which no real event's is.
 */
export function cursorAt(modRevision: number): WatchEvent {
  const kv = { key: '', value: '', createRevision: 0, modRevision, version: 0 };
  return new WatchEvent({ type: 'delete', kv });
}
