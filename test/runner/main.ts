import { isCi } from './ci.ts';
import { groupOf, sortTests } from './groups.ts';
import { type Report, stopJobs } from './job.ts';
import { describeLeftOut } from './opt-outs.ts';
import { References } from './references.ts';
import { batchesOf, runBatches } from './schedule.ts';
import { isWhole, type Selection, select } from './selection.ts';
import { count, Summary } from './summary.ts';
import { saveTimes } from './times.ts';
import { projectFiles } from './tree.ts';

/** Tests that import this file start the built command. */
const builtCommand = 'test/support/processes/built-command.ts';

/**
 * Builds, lints and tests the project, except for the files that opt out. "all" adds those that CI
 * runs. Other arguments select groups, files and folders, or the tests that a change can reach.
 *
 * @returns the exit code.
 */
export async function main(root: string, words: readonly string[]): Promise<number> {
  const print = (line: string) => console.log(line);
  const summary = new Summary({ ci: isCi, print });
  const files = projectFiles(root);
  const tests = sortTests(files);
  const whole = isWhole(words);
  let selection: Selection;
  try {
    selection = select(root, words, files, tests);
  } catch (error) {
    summary.addFault('the command line', (error as Error).message);
    return summary.end();
  }
  endWith(summary);
  if (whole) for (const fault of tests.faults) summary.addFault('test files', fault);
  if (isCi && process.env.UPDATE !== undefined) {
    summary.addFault(
      'UPDATE',
      'unset UPDATE: CI compares golden scripts and does not rewrite them',
    );
  }
  for (const reason of selection.reasons) print(reason);
  if (selection.files.length === 0) return summary.endWithoutTests();
  print(count(selection.files.length, 'test file'));
  const references = new References(files);
  const batches = batchesOf(selection.files, (file) => references.imports(file, builtCommand));
  const times = new Map<string, number>();
  const cpuMs = new Map<string, number>();
  const report = remember(times, cpuMs, summary);
  const phaseMs = await runBatches(batches, { root, report, scripts: selection.scripts });
  if (whole && words[0] === 'all') saveTimes(root, times);
  if (whole) print(`\nElapsed time: ${listSeconds(phaseMs)}\nCPU time: ${listSeconds(cpuMs)}`);
  const leftOut = [...tests.byGroup.values()]
    .flat()
    .filter((file) => !selection.files.includes(file));
  return summary.end(whole ? describeLeftOut(leftOut) : []);
}

/** Ends the test processes with this process, and counts what had passed before a signal. */
function endWith(summary: Summary): void {
  process.once('exit', () => stopJobs());
  // The program that reads the output has ended, such as `head`.
  process.stdout.once('error', () => process.exit(1));
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      stopJobs();
      summary.addFault('the run', `stopped by ${signal}`);
      process.exit(summary.end());
    });
  }
}

function listSeconds(msByName: ReadonlyMap<string, number>): string {
  return [...msByName].map(([name, ms]) => `${name} ${Math.round(ms / 1000)} s`).join(', ');
}

/** Records the duration of each file and the CPU time of each group. */
function remember(
  times: Map<string, number>,
  cpuMs: Map<string, number>,
  summary: Summary,
): Report {
  return {
    addFile(result, trace) {
      times.set(result.file, result.ms);
      const group = groupOf(result.file)?.name ?? '';
      cpuMs.set(group, (cpuMs.get(group) ?? 0) + trace.cpuMs);
      summary.addFile(result, trace);
    },
    addFault: (what, why) => summary.addFault(what, why),
    addStep: (what, ms) => summary.addStep(what, ms),
  };
}
