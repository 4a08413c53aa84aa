import { rmSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import { canBuildExecutable } from './executable.ts';
import { groupOf, isTimed } from './groups.ts';
import { type Report, runJob } from './job.ts';
import { inPool, type Task } from './pool.ts';
import { Queue } from './queue.ts';
import { createScratch } from './scratch.ts';
import { spareCpuMeter } from './spare-cpu.ts';
import { runScript } from './steps.ts';

/** Enough for the most demanding test file, with room to spare for the rest of the machine. */
const bytesPerProcess = 2 * 1024 ** 3;

/** Returns how many shared test processes to run: one per core, and beyond four if they fit. */
export function sharedProcessesFor(cores: number, memoryBytes: number): number {
  return Math.min(cores, Math.max(4, Math.floor(memoryBytes / bytesPerProcess)));
}

const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
const sharedProcesses = sharedProcessesFor(availableParallelism(), memoryBytes);
/** Capped, because the files of real clusters must fit into the scratch directory. */
const clusters = Math.min(4, availableParallelism());

/**
 * The phases run one after another, so that simulations never starve a cluster whose elections and
 * leases run in real time. A phase runs `width` processes, and up to `widthMax` while the CPUs have
 * time to spare.
 */
const phases = [
  { name: 'in-process', width: sharedProcesses, widthMax: sharedProcesses + 1 },
  { name: 'multi-process', width: clusters, widthMax: clusters + 4 },
  { name: 'timing-sensitive', width: 1, widthMax: 3 },
] as const;

/** Starting another shared process only pays off for this many files. */
const filesPerProcess = 4;

/** Files that run in the same processes. */
export interface Batch {
  readonly files: readonly string[];
  /** The number of processes that take files of the batch. */
  readonly processes: number;
  readonly needsBuild: boolean;
  readonly phase: (typeof phases)[number]['name'];
}

/** @param needsBuild whether the tests of a file start what the build makes. */
export function batchesOf(
  files: readonly string[],
  needsBuild: (file: string) => boolean,
): Batch[] {
  const batch = (own: readonly string[], phase: Batch['phase']): Batch => ({
    files: own,
    processes: Math.min(phases[0].widthMax, Math.ceil(own.length / filesPerProcess)),
    needsBuild: own.some(needsBuild),
    phase,
  });
  const [single, shared] = split(files, (file) => groupOf(file)?.ownProcesses === true);
  const [late, early] = split(shared, needsBuild);
  return [
    ...[early, late].filter((own) => own.length > 0).map((own) => batch(own, 'in-process')),
    ...single.map((file) => batch([file], isTimed(file) ? 'timing-sensitive' : 'multi-process')),
  ];
}

function usesExecutable({ files, needsBuild }: Batch): boolean {
  return needsBuild && files.some((file) => groupOf(file)?.usesExecutable === true);
}

function split<Item>(all: readonly Item[], test: (one: Item) => boolean): [Item[], Item[]] {
  return [all.filter(test), all.filter((one) => !test(one))];
}

export interface Run {
  readonly root: string;
  readonly report: Report;
  /** Scripts of package.json that run in the first phase. */
  readonly scripts: readonly string[];
}

/** Runs the scripts and tests, and returns the milliseconds that each phase took. */
export async function runBatches(
  batches: readonly Batch[],
  run: Run,
): Promise<Map<string, number>> {
  const scratch = createScratch();
  // Also if the user stops the run.
  process.once('exit', () => rmSync(scratch, { recursive: true, force: true }));
  const started = new Map<string, Promise<void>>();
  const script = (name: string): Promise<void> => {
    const step = started.get(name) ?? runStep(name, run);
    started.set(name, step);
    return step;
  };
  const hasExecutable = batches.some(usesExecutable) && canBuildExecutable();
  const built = hasExecutable ? join(run.root, 'dist/executable/lockstep') : undefined;
  const tasksOf = (batch: Batch): Task[] => {
    const queue = Queue.write(join(scratch, `${batches.indexOf(batch)}`), batch.files);
    const task = async () => {
      if (batch.needsBuild) await script('build');
      const executable = usesExecutable(batch) ? built : undefined;
      await runJob(queue, { ...run, scratch, executable });
    };
    return Array.from({ length: batch.processes }, () => task);
  };
  const scripts = new Set([
    ...(batches.some(({ needsBuild }) => needsBuild) ? ['build'] : []),
    ...run.scripts,
  ]);
  const steps = [...scripts].map((name) => async () => {
    await script(name);
    if (name === 'build' && hasExecutable) await script('build:executable');
  });
  const durations = new Map<string, number>();
  for (const { name, width, widthMax } of phases) {
    const began = performance.now();
    const tasks = batches.filter(({ phase }) => phase === name).map(tasksOf);
    await inPool({ width, overflow: { widthMax, hasSpareCpu: spareCpuMeter() } }, [
      ...(name === 'in-process' ? steps : []),
      // One process of each batch first, so that a small batch does not end up running alone.
      ...tasks.flatMap((own) => own.slice(0, 1)),
      ...tasks.flatMap((own) => own.slice(1)),
    ]);
    if (tasks.length > 0) durations.set(name, performance.now() - began);
  }
  return durations;
}

async function runStep(name: string, { root, report }: Run): Promise<void> {
  const began = performance.now();
  const fault = await runScript(root, name);
  if (fault === undefined) report.addStep(`npm run ${name}`, performance.now() - began);
  else report.addFault(`npm run ${name}`, fault);
}
