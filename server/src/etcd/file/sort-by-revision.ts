import type { Steps } from '../../core/base/pausable-work.ts';
import type { KeyValue } from '../../core/model.ts';

const listLength = 4_096;

/**
 * Key versions sorted by revision and split into short lists, since growing one array of millions
 * would block the event loop.
 */
export type SortedVersions = readonly (readonly KeyValue[])[];

/** Sorts key versions by revision with a stable, incremental merge sort. */
export function* sortVersions(versions: Iterable<KeyValue>): Steps<SortedVersions> {
  let runs: SortedVersions[] = [];
  let list: KeyValue[] = [];
  for (const kv of versions) {
    if (list.push(kv) < listLength) continue;
    runs.push([list.sort(byRevision)]);
    list = [];
    yield;
  }
  runs.push([list.sort(byRevision)]);
  while (runs.length > 1) {
    const longer: SortedVersions[] = [];
    for (let at = 0; at < runs.length; at += 2) {
      longer.push(yield* merge(runs[at] ?? [], runs[at + 1] ?? []));
    }
    runs = longer;
  }
  return runs[0] ?? [];
}

function byRevision(left: KeyValue, right: KeyValue): number {
  return left.modRevision - right.modRevision;
}

function* merge(left: SortedVersions, right: SortedVersions): Steps<SortedVersions> {
  const lists: KeyValue[][] = [];
  let list: KeyValue[] = [];
  const [leftCursor, rightCursor] = [new Cursor(left), new Cursor(right)];
  for (;;) {
    const [l, r] = [leftCursor.present, rightCursor.present];
    const takesLeft = r === undefined || (l !== undefined && l.modRevision <= r.modRevision);
    const next = takesLeft ? l : r;
    if (next === undefined) break;
    (takesLeft ? leftCursor : rightCursor).advance();
    if (list.push(next) < listLength) continue;
    lists.push(list);
    list = [];
    yield;
  }
  lists.push(list);
  return lists;
}

class Cursor {
  readonly #lists: SortedVersions;
  #list = 0;
  #at = 0;

  constructor(lists: SortedVersions) {
    this.#lists = lists;
  }

  get present(): KeyValue | undefined {
    return this.#lists[this.#list]?.[this.#at];
  }

  advance(): void {
    if (++this.#at < (this.#lists[this.#list]?.length ?? 0)) return;
    this.#list++;
    this.#at = 0;
  }
}
