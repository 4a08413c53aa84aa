/** How long test files take in CI. The committed durations only decide which files start first. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Faster files are omitted, which keeps the record short. */
const recordedMsMin = 1_000;

export const recordedSeconds: Readonly<Record<string, number>> = JSON.parse(
  readFileSync(new URL('times.json', import.meta.url), 'utf8'),
);

/** Returns 0 for a new or fast file. */
function secondsOf(file: string): number {
  return recordedSeconds[file] ?? 0;
}

export function longestFirst(files: readonly string[]): string[] {
  return files.toSorted((a, b) => secondsOf(b) - secondsOf(a));
}

/** Writes a candidate for times.json to a folder that Git ignores. */
export function saveTimes(root: string, msByFile: ReadonlyMap<string, number>): void {
  const rows = [...msByFile]
    .filter(([, ms]) => ms >= recordedMsMin)
    .map(([file, ms]) => [file, Math.round(ms / 100) / 10])
    .sort();
  const path = join(root, 'node_modules/.cache/lockstep/times.json');
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${JSON.stringify(Object.fromEntries(rows), undefined, 2)}\n`);
}
