import { planOf } from '../plan.ts';
import { ruleOf } from '../runner/rule.ts';
import { OptionError } from '../runner/sim-options.ts';
import { SimWorker } from '../runner/sim-worker.ts';
import { allBugs, findBug } from './all-bugs.ts';
import { PatchError, type PlantedBug, patchedModules } from './planted-bug.ts';

export interface Finding {
  readonly bug: PlantedBug;
  /** The number of seeds that ran, including the failed one. */
  readonly seeds: number;
  readonly seconds: number;
  /** The violated rule; undefined if all checks passed. */
  readonly rule: string | undefined;
  /** Why there is no result: the edits do not match, or the worker crashed. */
  readonly fault: string | undefined;
}

/** These errors show that the patched code does not run; they are not treated as violations. */
const noFinding = new Set(['TypeError', 'ReferenceError', 'SyntaxError', 'RangeError']);

/** Plants a bug in a new process and runs seeds until the expected checks have failed. */
export async function findPlanted(bug: PlantedBug): Promise<Finding> {
  const began = performance.now();
  const worker = new SimWorker({
    imports: [new URL('plant.ts', import.meta.url).href],
    env: { LOCKSTEP_PLANTED: bug.name },
    program: new URL('planted-worker.ts', import.meta.url),
  });
  let seeds = 0;
  let unbroken = bug.breaks ?? [];
  const end = (result: { rule?: string; fault?: string }): Finding => {
    const seconds = (performance.now() - began) / 1_000;
    return { bug, seeds, seconds, rule: result.rule, fault: result.fault };
  };
  try {
    patchedModules(bug);
    while (seeds < bug.seeds) {
      const seed = (bug.firstSeed ?? 1) + seeds++;
      const plan = planOf(seed, { counterStart: bug.counterStart ?? 0 });
      const report = await worker.run({ plan, world: bug.world });
      if (report.type === 'lost') return end({ fault: `seed ${seed}: ${report.message}` });
      if (report.type === 'held') continue;
      // The checker exceeded its limits, which proves nothing.
      if (report.message.startsWith('the checker stopped')) continue;
      if (noFinding.has(report.kind)) return end({ fault: `seed ${seed}: ${report.stack}` });
      unbroken = unbroken.filter((rule) => !report.message.includes(rule));
      if (unbroken.length === 0)
        return end({ rule: bug.breaks?.join('; ') ?? ruleOf(report.message) });
    }
    return end({});
  } catch (error) {
    if (error instanceof PatchError) return end({ fault: error.message });
    throw error;
  } finally {
    await worker.close();
  }
}

/**
 * Plants all bugs or the named ones, and prints which rule each violated. The exit code is 0 if all
 * are detected.
 */
export async function runPlanted(command: {
  names: readonly string[];
  workers: number;
}): Promise<number> {
  const bugs = command.names.length === 0 ? allBugs : command.names.map(chosen);
  const waiting = [...bugs.entries()];
  const findings: Finding[] = [];
  const work = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const [at, bug] = next;
      const finding = await findPlanted(bug);
      findings[at] = finding;
      console.error(`${isFound(finding) ? 'found' : 'NOT FOUND'}: ${bug.name}`);
    }
  };
  await Promise.all(Array.from({ length: command.workers }, work));
  console.log(`\n${tableOf(findings)}\n`);
  const lost = findings.filter((finding) => !isFound(finding));
  for (const { bug, fault } of lost) {
    console.error(
      `${bug.name}: ${fault ?? `not detected within ${bug.seeds} seeds: ${bug.effect}`}`,
    );
  }
  console.log(`${findings.length - lost.length} of ${findings.length} planted bugs detected`);
  return lost.length === 0 ? 0 : 1;
}

function isFound({ rule }: Finding): boolean {
  return rule !== undefined;
}

function chosen(name: string): PlantedBug {
  try {
    return findBug(name);
  } catch (error) {
    throw new OptionError((error as Error).message);
  }
}

function tableOf(findings: readonly Finding[]): string {
  const width = Math.max(...findings.map(({ bug }) => bug.name.length));
  const row = (cells: readonly [string, string, string, string]): string =>
    `${cells[0].padEnd(width)}  ${cells[1].padStart(9)}  ${cells[2].padStart(7)}  ${cells[3]}`;
  const rows = findings.map(({ bug, seeds, seconds, rule, fault }) => {
    const found = rule === undefined ? '-' : String(seeds);
    const [why = ''] = (rule ?? fault ?? 'not detected').split('\n');
    return row([bug.name, `${found} of ${bug.seeds}`, seconds.toFixed(1), why]);
  });
  return [row(['planted bug', 'seeds', 'seconds', 'violated rule']), ...rows].join('\n');
}
