/** Runs received plans one by one and sends a report for each. See sim-worker.ts. */
import { writeFileSync } from 'node:fs';
import { History } from '../../support/checkers/history.ts';
import { timelinePage } from '../../support/checkers/timeline.ts';
import { reachedIn } from '../checks/reached.ts';
import type { SimReport, SimTask } from '../cluster/sim-task.ts';
import { markFaults } from '../faults/fault-marks.ts';
import { simulate } from '../simulate.ts';
import { commandOf } from './sim-options.ts';

async function report({ plan, timeline, world }: SimTask): Promise<SimReport> {
  const history = new History();
  try {
    if (world !== undefined) {
      // Loaded on demand, because the simulator of the store does not need this module.
      const { runSeed } = await import('../worlds.ts');
      const reached = Object.keys(await runSeed(world, plan.seed, plan.counterStart));
      return { type: 'held', acknowledged: 0, events: 0, reached };
    }
    const listeners = timeline === undefined ? {} : { history, trace: markFaults(history) };
    const { acknowledged, events, coverage } = simulate(plan, listeners);
    return { type: 'held', acknowledged, events, reached: reachedIn(coverage) };
  } catch (thrown) {
    const error = thrown instanceof Error ? thrown : new Error(String(thrown));
    const { name: kind, message, stack = message } = error;
    const drawn =
      timeline === undefined ? {} : draw(history, { timeline, command: commandOf(plan), message });
    return { type: 'failed', kind, message, stack, ...drawn };
  }
}

function draw(
  history: History,
  run: { timeline: string; command: string; message: string },
): { timeline: string } | Record<string, never> {
  if (history.operations.length === 0) return {};
  history.close();
  writeFileSync(run.timeline, timelinePage(history, { title: run.command, note: run.message }));
  return { timeline: run.timeline };
}

process.on('message', async (task: SimTask) => process.send?.(await report(task)));
process.on('disconnect', () => process.exit(0));
