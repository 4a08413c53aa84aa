import type { KeyValue, WatchSpec } from '../model.ts';
import { IntervalIndex } from './interval-index.ts';
import { optionsKeyOf } from './watch-spec.ts';

export interface GroupMember<Stream> {
  readonly id: number;
  readonly stream: Stream;
}

class StreamWatches<Watch extends GroupMember<unknown>> {
  readonly watches = new Set<Watch>();
  // These arrays are replaced instead of modified, because a delivery may still be using them.
  #list: readonly Watch[] | undefined;
  #ids: readonly number[] | undefined;

  get list(): readonly Watch[] {
    this.#list ??= [...this.watches];
    return this.#list;
  }

  get ids(): readonly number[] {
    this.#ids ??= this.list.map(({ id }) => id);
    return this.#ids;
  }

  changed(): void {
    this.#list = undefined;
    this.#ids = undefined;
  }
}

/** All watches with the same spec. Their events are matched and their batches created only once. */
export class WatchGroup<Stream, Watch extends GroupMember<Stream>> {
  readonly spec: WatchSpec;
  /**
   * The group's watch if it has just one, as most do. `#byStream` is only allocated for a second.
   */
  #onlyWatch: Watch | undefined;
  #byStream: Map<Stream, StreamWatches<Watch>> | undefined;

  constructor(spec: WatchSpec) {
    this.spec = spec;
  }

  get isEmpty(): boolean {
    return this.#onlyWatch === undefined && this.#byStream === undefined;
  }

  add(watch: Watch): void {
    if (this.isEmpty) {
      this.#onlyWatch = watch;
      return;
    }
    if (this.#onlyWatch !== undefined) {
      const first = this.#onlyWatch;
      this.#onlyWatch = undefined;
      this.#join(first);
    }
    this.#join(watch);
  }

  #join(watch: Watch): void {
    this.#byStream ??= new Map();
    const entry = this.#byStream.getOrInsertComputed(watch.stream, () => new StreamWatches());
    entry.watches.add(watch);
    entry.changed();
  }

  remove(watch: Watch): void {
    if (this.#onlyWatch === watch) this.#onlyWatch = undefined;
    const entry = this.#byStream?.get(watch.stream);
    if (entry === undefined || !entry.watches.delete(watch)) return;
    entry.changed();
    if (entry.watches.size === 0) this.#byStream?.delete(watch.stream);
    if (this.#byStream?.size === 0) this.#byStream = undefined;
  }

  forEach(
    visit: (stream: Stream, ids: readonly number[], watches: readonly Watch[]) => void,
  ): void {
    const only = this.#onlyWatch;
    if (only !== undefined) visit(only.stream, [only.id], [only]);
    for (const [stream, entry] of this.#byStream ?? []) visit(stream, entry.ids, entry.list);
  }
}

export class WatchGroups<Stream, Watch extends GroupMember<Stream>> {
  /**
   * Groups that watch exactly one key, by that key. An array is only allocated for a key's second
   * group.
   */
  readonly #byKey = new Map<string, WatchGroup<Stream, Watch> | WatchGroup<Stream, Watch>[]>();
  readonly #ranges = new IntervalIndex<WatchGroup<Stream, Watch>>();
  /** Groups that don't watch exactly one key, by {@link specKeyOf}. */
  readonly #bySpec = new Map<string, WatchGroup<Stream, Watch>>();

  add(spec: WatchSpec, watch: Watch): WatchGroup<Stream, Watch> {
    const group = this.#find(spec) ?? this.#create(spec);
    group.add(watch);
    return group;
  }

  remove(group: WatchGroup<Stream, Watch>, watch: Watch): void {
    group.remove(watch);
    if (!group.isEmpty) return;
    const { spec } = group;
    const key = soleKey(spec);
    if (key === undefined) {
      this.#bySpec.delete(specKeyOf(spec));
      for (const range of spec.ranges) this.#ranges.remove(range, group);
      return;
    }
    const [first, ...others] = this.#groupsForKey(key).filter((other) => other !== group);
    if (first === undefined) this.#byKey.delete(key);
    else this.#byKey.set(key, others.length === 0 ? first : [first, ...others]);
  }

  #groupsForKey(key: string): readonly WatchGroup<Stream, Watch>[] {
    const found = this.#byKey.get(key);
    if (found === undefined) return [];
    return found instanceof WatchGroup ? [found] : found;
  }

  #find(spec: WatchSpec): WatchGroup<Stream, Watch> | undefined {
    const key = soleKey(spec);
    if (key === undefined) return this.#bySpec.get(specKeyOf(spec));
    const options = optionsKeyOf(spec);
    return this.#groupsForKey(key).find((group) => optionsKeyOf(group.spec) === options);
  }

  #create(spec: WatchSpec): WatchGroup<Stream, Watch> {
    const group = new WatchGroup<Stream, Watch>(spec);
    const key = soleKey(spec);
    if (key !== undefined) {
      const others = this.#groupsForKey(key);
      this.#byKey.set(key, others.length === 0 ? group : [...others, group]);
      return group;
    }
    this.#bySpec.set(specKeyOf(spec), group);
    for (const range of spec.ranges) this.#ranges.add(range, group);
    return group;
  }

  /** Returns whether any group watches the key. */
  has(key: string): boolean {
    return (this.#byKey.size > 0 && this.#byKey.has(key)) || this.#ranges.has(key);
  }

  /**
   * Returns the groups that match at least one event, each with the indexes of the matching events.
   * Filters are applied later.
   * @returns undefined if no group matches, as for most writes.
   */
  matching(
    events: readonly KeyValue[],
  ): ReadonlyMap<WatchGroup<Stream, Watch>, readonly number[]> | undefined {
    let found: Map<WatchGroup<Stream, Watch>, number[]> | undefined;
    let at = 0;
    const add = (group: WatchGroup<Stream, Watch>): void => {
      found ??= new Map();
      const positions = found.get(group);
      if (positions === undefined) found.set(group, [at]);
      else if (positions[positions.length - 1] !== at) positions.push(at);
    };
    for (; at < events.length; at++) {
      const { key } = events[at] as KeyValue;
      const keyGroups = this.#byKey.get(key);
      if (keyGroups instanceof WatchGroup) add(keyGroups);
      else if (keyGroups !== undefined) for (const group of keyGroups) add(group);
      this.#ranges.visit(key, add);
    }
    return found;
  }
}

function soleKey({ ranges }: WatchSpec): string | undefined {
  const [first] = ranges;
  return ranges.length === 1 && first?.rangeEnd === '' ? first.key : undefined;
}

/** Returns a map key that is equal for specs with the same ranges and options. */
function specKeyOf(spec: WatchSpec): string {
  const ranges = spec.ranges.map(
    ({ key, rangeEnd }) => `${key.length},${rangeEnd.length},${key}${rangeEnd}`,
  );
  return `${optionsKeyOf(spec)};${[...new Set(ranges)].sort().join('')}`;
}
