/**
 * Bundles a version of Lockstep, the `lockstep` command and the libraries, from a commit into one file:
 *
 *     npm run released:build -- a5d7deb
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { alias } from '../../packaging/bundle.js';

/** Exports each library as a namespace, and runs the command if the file is started as a program. */
const entry = `
  import { realpathSync } from 'node:fs';
  import { fileURLToPath } from 'node:url';
  import { runProcess } from './cli/src/main.ts';
  export * as backup from '@lockstep/server/backup';
  export * as client from '@lockstep/client';
  export * as election from '@lockstep/election';
  export * as locks from '@lockstep/locks';
  export * as queueing from '@lockstep/locks/queueing';
  export * as rebootCoordinator from '@lockstep/reboot-coordinator';
  export * as rebootNode from '@lockstep/reboot-coordinator/node';
  export * as rebootPolicy from '@lockstep/reboot-coordinator/policy';
  export * as redis from '@lockstep/redis';
  export * as rendezvous from '@lockstep/rendezvous';
  const program = process.argv[1];
  if (program && realpathSync(program) === fileURLToPath(import.meta.url)) await runProcess();
`;

/** Bundled CommonJS packages load Node's modules with `require`. */
const banner = `import { createRequire as requireFrom } from 'node:module';
const require = requireFrom(import.meta.url);`;

const root = fileURLToPath(new URL('../..', import.meta.url));
const [commit] = process.argv.slice(2);
if (commit === undefined) throw new Error('pass a commit: npm run released:build -- COMMIT');
const id = execFileSync('git', ['rev-parse', '--short=7', commit], { cwd: root }).toString().trim();
const tree = mkdtempSync(join(tmpdir(), 'lockstep-version-'));
try {
  const sources = execFileSync('git', ['archive', id], { cwd: root, maxBuffer: 2 ** 30 });
  execFileSync('tar', ['-x', '-C', tree], { input: sources });
  execFileSync('npm', ['ci'], { cwd: tree, stdio: ['ignore', 'ignore', 'inherit'] });
  const outfile = fileURLToPath(new URL(`${id}.mjs`, import.meta.url));
  await build({
    stdin: { contents: entry, resolveDir: tree, loader: 'js' },
    absWorkingDir: tree,
    outfile,
    bundle: true,
    alias,
    platform: 'node',
    format: 'esm',
    target: 'node20',
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'eof',
    banner: { js: banner },
    logLevel: 'warning',
  });
  console.log(`${outfile}: ${Math.round(statSync(outfile).size / 1024)} kB`);
} finally {
  rmSync(tree, { recursive: true, force: true });
}
