// Builds the npm packages from the built project. `npm run build:npm` builds the project first.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { buildPackage } from './build-package.js';
import { npmCommand } from './npm-command.js';
import { addDependencies, copyParts, copyRoot } from './npm-contents.js';

await buildPackage(
  async (folder, { output, repository }) => {
    const whole = join(folder, 'lockstep');
    await copyRoot(whole, repository);
    const parts = await copyParts(whole, repository);
    await addDependencies(whole, parts);
    return [whole, ...parts.map(({ copy }) => copy)].map((copy) => pack(copy, output)).join('\n');
  },
  { needsExecutable: false },
);

function pack(folder, output) {
  const flags = ['--ignore-scripts', '--loglevel=error', '--pack-destination', output];
  const name = execFileSync(...npmCommand(['pack', ...flags]), { cwd: folder, encoding: 'utf8' });
  return join(output, name.trim());
}
