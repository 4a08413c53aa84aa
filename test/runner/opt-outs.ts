/** Plain `npm test` runs every test file that doesn't opt out, by its folder or its name. */
import { groupOf, groups, isSlow } from './groups.ts';
import { count } from './summary.ts';

/** Returns the argument of `npm test` that runs the file, or undefined if it runs by default. */
export function optOutOf(file: string): string | undefined {
  const group = groupOf(file);
  if (group?.onRequest === true || group?.needsRegistry === true) return group.name;
  return isSlow(file) ? 'slow' : undefined;
}

/** Returns the lines that tell how many files a run has left out, and how to run them. */
export function describeLeftOut(files: readonly string[]): string[] {
  if (files.length === 0) return [];
  const rows = ['slow', ...groups.map(({ name }) => name)].flatMap((word) => {
    const { length } = files.filter((file) => optOutOf(file) === word);
    return length === 0 ? [] : [`  npm test -- ${word.padEnd(10)} # ${count(length, 'file')}`];
  });
  return [`Left out ${count(files.length, 'test file')}. To run them:`, ...rows];
}
