import { rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { groupOf, isListed } from './groups.ts';
import { type Report, runJob } from './job.ts';
import { inPool } from './pool.ts';
import { Queue } from './queue.ts';
import { createScratch } from './scratch.ts';
import { runScript } from './steps.ts';

/** With more processes, tests exceed their timeouts because the machine is overloaded. */
const processesMax = 4;
/** Processes in addition to one per core, because tests of real processes often wait. */
const extraProcesses = 2;

export const processesAtOnce = Math.min(processesMax, availableParallelism() + extraProcesses);

/** Tests in shared processes compute most of the time. */
const sharedMax = Math.min(processesMax - 1, availableParallelism());

/** Files that share a process have no use for another one before there are so many. */
const filesPerProcess = 4;

/** Files that run in the same processes. */
export interface Batch {
  readonly files: readonly string[];
  /** The number of processes that take files of the batch. */
  readonly processes: number;
  readonly needsBuild: boolean;
  /** Whether nothing else may run beside the batch. */
  readonly alone: boolean;
}

/** @param needsBuild whether the tests of a file start what the build makes. */
export function batchesOf(
  files: readonly string[],
  needsBuild: (file: string) => boolean,
): Batch[] {
  const single = (file: string) => groupOf(file)?.ownProcesses === true;
  const batch = (own: readonly string[], alone = false): Batch => ({
    files: own,
    processes: Math.min(sharedMax, Math.ceil(own.length / filesPerProcess)),
    needsBuild: own.some(needsBuild),
    alone,
  });
  const shared = files.filter((file) => !single(file));
  const [timed, others] = split(files.filter(single), (file) => isListed(file, 'timed'));
  const [long, short] = split(others, (file) => isListed(file, 'long'));
  const [late, early] = split(shared, needsBuild);
  return [
    ...[early, late].filter((own) => own.length > 0).map((own) => batch(own)),
    ...[...long, ...short].map((file) => batch([file])),
    ...timed.map((file) => batch([file], true)),
  ];
}

function split<Item>(all: readonly Item[], test: (one: Item) => boolean): [Item[], Item[]] {
  return [all.filter(test), all.filter((one) => !test(one))];
}

export interface Run {
  readonly root: string;
  readonly report: Report;
  /** Scripts of package.json that run beside the tests. */
  readonly scripts: readonly string[];
}

type Task = () => Promise<void>;

/** Runs scripts and tests beside each other. Only batches that need the build wait for it. */
export async function runBatches(batches: readonly Batch[], run: Run): Promise<void> {
  const scratch = createScratch();
  // Also if the user stops the run.
  process.once('exit', () => rmSync(scratch, { recursive: true, force: true }));
  const started = new Map<string, Promise<void>>();
  const script = (name: string): Promise<void> => {
    const step = started.get(name) ?? runStep(name, run);
    started.set(name, step);
    return step;
  };
  const tasksOf = (batch: Batch): Task[] => {
    const queue = Queue.write(join(scratch, `${batches.indexOf(batch)}`), batch.files);
    const task = async () => {
      if (batch.needsBuild) await script('build');
      await runJob(queue, { ...run, scratch });
    };
    return Array.from({ length: batch.processes }, () => task);
  };
  const scripts = new Set([
    ...(batches.some(({ needsBuild }) => needsBuild) ? ['build'] : []),
    ...run.scripts,
  ]);
  const [alone, beside] = split(batches, (batch) => batch.alone);
  const tasks = beside.map(tasksOf);
  await inPool(processesAtOnce, [
    ...[...scripts].map((name) => () => script(name)),
    // One process of each batch first, so that tests which wait overlap with tests which compute.
    ...tasks.flatMap((own) => own.slice(0, 1)),
    ...tasks.flatMap((own) => own.slice(1)),
  ]);
  await inPool(1, alone.flatMap(tasksOf));
}

async function runStep(name: string, { root, report }: Run): Promise<void> {
  const began = performance.now();
  const fault = await runScript(root, name);
  if (fault === undefined) report.addStep(`npm run ${name}`, performance.now() - began);
  else report.addFault(`npm run ${name}`, fault);
}
