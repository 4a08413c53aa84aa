/**
 * Prints the public surface of this version, one fact per line. `--write` replaces the list of the latest release.
 */
import { subjects, writeReleasedSurface } from './surface.ts';

const facts = new Set<string>();
for (const { list } of subjects) for (const fact of await list()) facts.add(fact);
const sorted = [...facts].sort();
if (process.argv.includes('--write')) writeReleasedSurface(sorted);
else process.stdout.write(`${sorted.join('\n')}\n`);
