/**
 * Prints the public surface of this version, one fact per line. `--write` replaces the list of the latest release.
 */
import { writeFileSync } from 'node:fs';
import { subjects, surfaceFile } from './surface.ts';

const facts = new Set<string>();
for (const { list } of subjects) for (const fact of await list()) facts.add(fact);
const text = `${[...facts].sort().join('\n')}\n`;
if (process.argv.includes('--write')) writeFileSync(surfaceFile, text);
else process.stdout.write(text);
