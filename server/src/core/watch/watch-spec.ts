/** Watch options: which events a watch receives, and what they contain. */
import {
  isTombstone,
  type KeyRange,
  type KeyValue,
  type WatchEvent,
  type WatchSpec,
  withoutValue,
} from '../model.ts';

/** Watches with the same content key receive an event in the same form. */
export function contentKeyOf({ prevKv, keysOnly }: WatchSpec): string {
  return `${prevKv ? 'p' : ''}${keysOnly ? 'k' : ''}`;
}

/** Watches with the same ranges and options key receive identical events. */
export function optionsKeyOf(spec: WatchSpec): string {
  return `${contentKeyOf(spec)}${spec.noPut ? 'd' : ''}${spec.noDelete ? 'w' : ''}`;
}

export function passesFilters({ noPut, noDelete }: WatchSpec, kv: KeyValue): boolean {
  return !(isTombstone(kv) ? noDelete : noPut);
}

/**
 * Builds the watch event for a write, applying the `prevKv` and `keysOnly` options.
 * @param before returns the previous version of the key, if it is not compacted.
 */
export function eventFor(
  { prevKv, keysOnly }: WatchSpec,
  kv: KeyValue,
  before: () => KeyValue | undefined,
): WatchEvent {
  const previous = prevKv ? before() : undefined;
  if (!keysOnly) return { kv, prevKv: previous };
  return { kv: withoutValue(kv), prevKv: previous && withoutValue(previous) };
}

/**
 * The store's event log, as watches read it. Positions never change; compacted events are removed.
 */
export interface WatchSource {
  readonly revision: number;
  readonly compactRevision: number;
  readonly events: {
    readonly length: number;
    at(position: number): KeyValue;
    positionOf(revision: number): number;
  };
  before(key: KeyValue['key'], revision: number): KeyValue | undefined;
  /** See `MvccStore.visitNextChanges`. */
  visitNextChanges(range: KeyRange, revision: number, visit: (changed: number) => boolean): void;
}
