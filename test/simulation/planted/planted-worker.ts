/** The simulator's worker in a process with a planted bug. */
import '../runner/worker.ts';
import { findBug } from './all-bugs.ts';
import { patchedModules } from './planted-bug.ts';

const bug = findBug(process.env.LOCKSTEP_PLANTED ?? '');
if (bug.world !== undefined) await import('../worlds.ts');
const { plantedModules = [] } = globalThis as { plantedModules?: readonly string[] };
for (const { url } of patchedModules(bug)) {
  if (plantedModules.includes(url)) continue;
  console.error(`the bug was not planted: ${url} was loaded unpatched or not at all`);
  process.exit(1);
}
