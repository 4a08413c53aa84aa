import { isCi } from './ci.ts';
import { groupOf, sortTests } from './groups.ts';
import { type Report, stopJobs } from './job.ts';
import { References } from './references.ts';
import { batchesOf, processesAtOnce, runBatches } from './schedule.ts';
import { isWhole, type Selection, select } from './selection.ts';
import { count, Summary } from './summary.ts';
import { Times } from './times.ts';
import { projectFiles } from './tree.ts';

/** Tests that import this file start the built command. */
const builtCommand = 'test/support/built-command.ts';

/**
 * Builds, lints and tests the project, except for groups that run on request; with "all", also the end-to-end tests. With
 * other arguments, runs only the groups, files and folders that they name, or the tests that a change can reach.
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
  const times = new Times(root);
  print(announce(selection.files, times));
  const references = new References(files);
  const batches = batchesOf(whole ? times.longestFirst(selection.files) : selection.files, (file) =>
    references.imports(file, builtCommand),
  );
  const cpuMs = new Map<string, number>();
  const report = remember(times, cpuMs, summary);
  await runBatches(batches, { root, report, scripts: selection.scripts });
  times.save();
  const spent = [...cpuMs].map(([group, ms]) => `${group} ${Math.round(ms / 1000)} s`);
  if (whole) print(`\nCPU time: ${spent.join(', ')}`);
  return summary.end();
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

function announce(files: readonly string[], times: Times): string {
  const ms = times.sum(files, processesAtOnce);
  const long =
    ms === undefined
      ? ''
      : `, about ${ms < 90_000 ? `${Math.ceil(ms / 1000)} s` : `${Math.round(ms / 60_000)} minutes`}`;
  return `${count(files.length, 'test file')}${long}`;
}

/** Adds the times of files that passed to those of earlier runs, and the CPU time of each file to that of its group. */
function remember(times: Times, cpuMs: Map<string, number>, summary: Summary): Report {
  return {
    addFile(result, trace) {
      if (result.failures.length === 0 && result.stopped !== true)
        times.set(result.file, result.ms);
      const group = groupOf(result.file)?.name ?? '';
      cpuMs.set(group, (cpuMs.get(group) ?? 0) + trace.cpuMs);
      summary.addFile(result, trace);
    },
    addFault: (what, why) => summary.addFault(what, why),
    addStep: (what, ms) => summary.addStep(what, ms),
  };
}
