/**
 * Long-running work that can pause at each `yield` to free the event loop. Each step takes a few
 * milliseconds at most.
 */
export type Steps<Result> = Generator<undefined, Result, undefined>;

/** Runs the remaining steps without pausing. */
export function finish<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** The number of items in a step: sorting them takes about a millisecond. */
const runLength = 4_096;

/** Sorts the items like `Array.sort`, which is stable. */
export function* sort<Item>(
  items: Item[],
  compare: (left: Item, right: Item) => number,
): Steps<Item[]> {
  let runs: Item[][] = [];
  for (let at = 0; at < items.length; at += runLength) {
    if (at > 0) yield;
    runs.push(items.slice(at, at + runLength).sort(compare));
  }
  while (runs.length > 1) {
    const longer: Item[][] = [];
    for (let at = 0; at < runs.length; at += 2) {
      longer.push(yield* merge(runs[at] as Item[], runs[at + 1] ?? [], compare));
    }
    runs = longer;
  }
  return runs[0] ?? [];
}

export function* map<Item, Changed>(
  items: readonly Item[],
  change: (item: Item) => Changed,
): Steps<Changed[]> {
  const changed: Changed[] = [];
  for (const item of items) {
    if (changed.push(change(item)) % runLength === 0) yield;
  }
  return changed;
}

function* merge<Item>(
  left: readonly Item[],
  right: readonly Item[],
  compare: (left: Item, right: Item) => number,
): Steps<Item[]> {
  const merged: Item[] = [];
  let [l, r] = [0, 0];
  while (l < left.length || r < right.length) {
    const takesLeft =
      r === right.length || (l < left.length && compare(left[l] as Item, right[r] as Item) <= 0);
    merged.push((takesLeft ? left[l++] : right[r++]) as Item);
    if (merged.length % runLength === 0) yield;
  }
  return merged;
}
