import { changeIn, testsReached } from './changed.ts';
import { groupOf, groups, groupsForCi, type Sorted, selectTests } from './groups.ts';
import { optOutOf } from './opt-outs.ts';
import { References } from './references.ts';
import { count } from './summary.ts';
import { longestFirst } from './times.ts';

/** The tests of a run. */
export interface Selection {
  /** In the order in which they should start. */
  readonly files: readonly string[];
  /** Why these tests run, if the arguments do not say it. */
  readonly reasons: readonly string[];
  /** Scripts of package.json that run beside the tests. The build finds errors of types. */
  readonly scripts: readonly string[];
}

/** Whether the arguments of `npm test` select the whole project, as no argument and "all" do. */
export function isWhole(words: readonly string[]): boolean {
  return words.length === 0 || (words.length === 1 && words[0] === 'all');
}

/**
 * Returns the tests that the arguments of `npm test` select.
 *
 * @throws {Error} if an argument selects nothing that exists.
 */
export function select(
  root: string,
  words: readonly string[],
  files: readonly string[],
  tests: Sorted,
): Selection {
  const [first, reference, ...more] = words;
  if (isWhole(words)) {
    const inCi = [...groupsForCi(tests).values()].flat();
    const chosen = inCi.filter((file) => first === 'all' || optOutOf(file) === undefined);
    return { files: longestFirst(chosen), reasons: [], scripts: ['build', 'lint'] };
  }
  if (first !== 'changed') {
    const chosen = [...selectTests(tests, words).values()].flat();
    return { files: longestFirst(chosen), reasons: [], scripts: [] };
  }
  if (more.length > 0) throw new Error('"changed" takes one commit, such as "changed HEAD~3"');
  return selectChanged(root, reference, files, tests);
}

function selectChanged(
  root: string,
  reference: string | undefined,
  files: readonly string[],
  { byGroup }: Sorted,
): Selection {
  const change = changeIn(root, reference);
  const deleted = change.files.filter((file) => !files.includes(file));
  const all = [...byGroup.values()].flat();
  const reached = testsReached(change.files, all, new References(files, deleted));
  const hasProcesses = (file: string) => {
    const group = groupOf(file);
    return group?.onRequest === true || group?.notForChanges === true;
  };
  const chosen = reached.tests.filter((file) => !hasProcesses(file) || change.files.includes(file));
  const left = new Set(reached.tests.filter((file) => !chosen.includes(file)).map(groupOf));
  const commands = groups
    .filter((group) => left.has(group))
    .map(({ name }) => `npm test -- ${name}`);
  const reasons = [
    `${count(change.files.length, 'file')} changed since ${change.since}`,
    ...reached.guesses,
    `the change reaches ${chosen.length} of ${all.filter((file) => !hasProcesses(file)).length} test files`,
    ...(left.size === 0 ? [] : [`and slow tests, which this run skips: ${commands.join(', ')}`]),
  ];
  const compiled = change.files.some((file) => /^(?!test\/).*(?<!\.test)\.ts$/.test(file));
  return { files: chosen, reasons, scripts: compiled ? ['build'] : [] };
}
