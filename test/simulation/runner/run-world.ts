import type { SimCommand } from './sim-options.ts';

const progressMs = 10_000;
/** So many seeds must reach all situations that the reports name. */
const seedsForCoverage = 200;

/**
 * Runs seeds of locks, elections or reboots, and prints the counters of their reports. Returns the
 * exit code.
 */
export async function runWorld(command: SimCommand & { type: 'world' }): Promise<number> {
  const { world, first, seeds, minutes } = command;
  // Loaded on demand, because the simulator of the store does not need this module.
  const { runSeed } = await import('../worlds.ts');
  const began = performance.now();
  const reached = new Map<string, number>();
  let printedAt = began;
  let done = 0;
  const line = (): string => {
    const perMinute = Math.round((done / (performance.now() - began)) * 60_000);
    return `${world}: ${done} seeds from ${first}, ${perMinute} a minute`;
  };
  for (; done < seeds && performance.now() < began + minutes * 60_000; done++) {
    const seed = first + done;
    try {
      for (const [what, count] of Object.entries(await runSeed(world, seed))) {
        reached.set(what, (reached.get(what) ?? 0) + count);
      }
    } catch (error) {
      console.error(error);
      console.error(
        `\nseed ${seed} failed; replay with: npm run sim -- --world ${world} --seeds 1 --from ${seed}`,
      );
      return 1;
    }
    if (performance.now() - printedAt < progressMs) continue;
    printedAt = performance.now();
    console.log(line());
  }
  const rows = [...reached].sort(([one], [other]) => (one < other ? -1 : 1));
  for (const [what, count] of rows) console.log(`${String(count).padStart(9)}  ${what}`);
  console.log(`${line()}, all checks passed`);
  const missing = rows.filter(([, count]) => count === 0).map(([what]) => what);
  if (done < seedsForCoverage || missing.length === 0) return 0;
  console.error(`never reached: ${missing.join('; ')}`);
  return 1;
}
