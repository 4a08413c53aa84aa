/**
 * `npm run sim`: replays a seed, runs a swarm of seeds, or tests the checks with planted bugs. See
 * sim-options.ts.
 */
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { History } from '../support/checkers/history.ts';
import { timelinePage } from '../support/checkers/timeline.ts';
import type { SimReport } from './cluster/sim-task.ts';
import { markFaults } from './faults/fault-marks.ts';
import type { SimPlan } from './plan.ts';
import { runPlanted } from './planted/run-planted.ts';
import { ruleOf } from './runner/rule.ts';
import { runMatrix } from './runner/run-matrix.ts';
import { runWorld } from './runner/run-world.ts';
import { swarm } from './runner/seed-swarm.ts';
import { shrink, triesMax } from './runner/shrink.ts';
import {
  commandOf,
  OptionError,
  parseSimOptions,
  type SimCommand,
  usage,
} from './runner/sim-options.ts';
import { SimWorker } from './runner/sim-worker.ts';
import { simulate } from './simulate.ts';

/** A swarm of this size must reach all situations in the coverage table. */
const seedsForCoverage = 2_000;
const progressMs = 10_000;

function replay(plan: SimPlan, timeline: string | undefined): number {
  const history = new History();
  const mark = markFaults(history);
  let failure: unknown;
  try {
    const { acknowledged, events } = simulate(plan, {
      trace: (line) => {
        console.log(line);
        mark(line);
      },
      history,
    });
    const counts = `${acknowledged} writes acknowledged, ${events} events`;
    console.log(`seed ${plan.seed}: ${counts}, all checks hold`);
  } catch (error) {
    failure = error;
    console.error(error);
    console.error(`\nseed ${plan.seed} fails`);
  }
  if (timeline !== undefined) {
    history.close();
    const note = failure instanceof Error ? failure.message : '';
    writeFileSync(timeline, timelinePage(history, { title: commandOf(plan), note }));
    console.log(`the timeline is in ${timeline}`);
  }
  return failure === undefined ? 0 : 1;
}

async function runSwarm(command: SimCommand & { type: 'swarm' }): Promise<number> {
  const { first, changes, workers } = command;
  const began = performance.now();
  let printedAt = began;
  const line = ({ done, acknowledged }: { done: number; acknowledged: number }): string => {
    const perMinute = Math.round((done / (performance.now() - began)) * 60_000);
    return `${done} seeds from ${first}, ${perMinute} a minute, ${acknowledged} writes`;
  };
  const result = await swarm({
    ...command,
    untilMs: began + command.minutes * 60_000,
    makeWorker: () => new SimWorker(),
    now: () => performance.now(),
    progress: (now) => {
      if (performance.now() - printedAt < progressMs) return;
      printedAt = performance.now();
      console.log(line(now));
    },
  });
  console.log(`${line(result)}, ${workers} workers`);
  if (result.failure !== undefined) return reportFailure(result.failure);
  console.log(`\n${result.reached.table()}\n`);
  const { missing } = result.reached;
  if (result.done < seedsForCoverage || Object.keys(changes).length > 0) return 0;
  if (missing.length > 0) console.error(`never reached: ${missing.join('; ')}`);
  return missing.length > 0 ? 1 : 0;
}

/** Shrinks a failing plan and prints the command that replays the result. */
async function reportFailure({
  plan,
  report,
}: {
  plan: SimPlan;
  report: SimReport;
}): Promise<number> {
  if (report.type === 'failed') console.error(report.stack);
  else if (report.type === 'lost') console.error(`seed ${plan.seed}: ${report.message}`);
  console.error(`\nseed ${plan.seed} fails: ${commandOf(plan)}`);
  // The worker crashed in this run and would crash in each attempt, so the plan is not shrunk.
  if (report.type !== 'failed') return 1;
  const rule = ruleOf(report.message);
  console.error(`shrinking the plan, in at most ${triesMax} runs ...`);
  const worker = new SimWorker();
  try {
    const { plan: small, tries } = await shrink(plan, async (candidate) => {
      const other = await worker.run({ plan: candidate });
      return other.type === 'failed' && ruleOf(other.message) === rule;
    });
    const timeline = join(tmpdir(), `lockstep-sim-${small.seed}.html`);
    const last = await worker.run({ plan: small, timeline });
    if (last.type === 'failed') {
      console.error(last.message);
      if (last.timeline !== undefined)
        console.error(`the timeline of the failed run is in ${last.timeline}`);
    }
    console.error(`\nshrunk after ${tries} runs; replay with:\n${commandOf(small)}`);
  } finally {
    await worker.close();
  }
  return 1;
}

async function main(words: readonly string[]): Promise<number> {
  try {
    const command = parseSimOptions(words);
    if (command.type === 'replay') return replay(command.plan, command.timeline);
    // Exit on signals, because workers are killed only on exit. A replay has no workers, and its
    // busy loop cannot handle signals.
    for (const signal of ['SIGINT', 'SIGTERM'] as const) {
      process.once(signal, () => process.exit(130));
    }
    if (command.type === 'swarm') return await runSwarm(command);
    if (command.type === 'world') return await runWorld(command);
    if (command.type === 'planted') return await runPlanted(command);
    const { matrix } = await import(`./${command.type}/matrix.ts`);
    return await runMatrix(matrix, command);
  } catch (error) {
    if (!(error instanceof OptionError)) throw error;
    console.error(`${error.message}\n\n${usage}`);
    return 2;
  }
}

// Exit quietly if the reader of the trace closes the pipe.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  process.exit(1);
});
process.exitCode = await main(process.argv.slice(2));
