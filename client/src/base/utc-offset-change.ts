/** Returns the first millisecond with a new UTC offset, between two times whose offsets differ. */
export function findOffsetChange(
  offsetAt: (ms: number) => number,
  from: number,
  to: number,
): number {
  const before = offsetAt(from);
  let [early, late] = [from, to];
  while (late - early > 1) {
    const middle = Math.floor((early + late) / 2);
    if (offsetAt(middle) === before) early = middle;
    else late = middle;
  }
  return late;
}
