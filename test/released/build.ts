/** Bundles the `lockstep` command and the libraries of the latest release from its sources, without the compiler. */
import { readFileSync } from 'node:fs';
import { cp, mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { cached } from './cache.ts';
import { checkoutRecipe, extract, install } from './checkout.ts';
import { releasedCommit } from './history.ts';
import { latestRelease } from './releases.ts';

const esbuildManifest = createRequire(import.meta.url).resolve('esbuild/package.json');

const commandFile = 'lockstep.mjs';

/**
 * Exports each library as a namespace, along with the internals that tests use, and runs the CLI if the file is started as
 * a program.
 */
const commandEntry = `
  import { realpathSync } from 'node:fs';
  import { fileURLToPath } from 'node:url';
  import { runProcess } from './cli/src/main.ts';
  export * as backup from '@lockstep/server/backup';
  export * as client from '@lockstep/client';
  export * as config from '@lockstep/config';
  export * as election from '@lockstep/election';
  export * as locks from '@lockstep/locks';
  export * as rebootCoordinator from '@lockstep/reboot-coordinator';
  export * as rebootNode from '@lockstep/reboot-coordinator/node';
  export * as redis from '@lockstep/redis';
  export * as rendezvous from '@lockstep/rendezvous';
  export { announceStop, simulateThread } from '@lockstep/client/internal';
  export { Coordinator } from './recipes/reboot-coordinator/src/coordinator/coordinator.ts';
  export { FleetLock } from './recipes/reboot-coordinator/src/fleetlock/fleet-lock.ts';
  export { Notifier } from './recipes/reboot-coordinator/src/webhooks/notifier.ts';
  const program = process.argv[1];
  if (program && realpathSync(program) === fileURLToPath(import.meta.url)) await runProcess();
`;

/** A member checks schemas in a thread. */
const schemaThread = 'server/src/service/schemas/schema-thread.ts';
const threadFile = 'schema-thread.mjs';

/** A member finds the code of its threads through the name of its package. */
const manifest = {
  name: '@lockstep/server',
  exports: { '.': `./${commandFile}`, './internal': `./${threadFile}` },
};

/** Bundled CommonJS packages load Node's modules with `require`. */
const banner = `import { createRequire as requireFrom } from 'node:module';
const require = requireFrom(import.meta.url);`;

/** No bundle contains these workspaces, so their dependencies are not installed. */
const unused = /^(console|test|examples\/.*)$/;

/**
 * Returns the file with the latest release's CLI and libraries. The first call on a machine builds it.
 *
 * @throws {Error} if the history lacks the commit; see `noHistory`.
 */
export async function releasedCommand(): Promise<string> {
  const recipe = readFileSync(new URL(import.meta.url), 'utf8');
  const esbuild: string = JSON.parse(readFileSync(esbuildManifest, 'utf8')).version;
  const folder = await cached({
    name: `command-${latestRelease}`,
    inputs: [releasedCommit(), recipe, checkoutRecipe, esbuild],
    make: build,
  });
  return join(folder, commandFile);
}

async function build(folder: string): Promise<void> {
  const tree = join(folder, 'sources');
  await mkdir(tree);
  await extract(releasedCommit(), tree);
  const workspaces: readonly string[] = JSON.parse(
    readFileSync(join(tree, 'package.json'), 'utf8'),
  ).workspaces;
  const used = workspaces.filter((name) => !unused.test(name));
  await install(tree, ['--omit=dev', ...used.map((name) => `--workspace=${name}`)]);
  // The release's plugin needs this development dependency.
  await symlink(dirname(esbuildManifest), join(tree, 'node_modules/esbuild'));

  await bundle(tree, commandEntry, join(folder, commandFile));
  const entry = `export { answerSchemaJobs } from './${schemaThread}';`;
  await bundle(tree, entry, join(folder, threadFile));
  // The thread that hashes passwords loads this package.
  const bcrypt = 'node_modules/bcryptjs';
  await cp(join(tree, bcrypt), join(folder, bcrypt), { recursive: true });
  await writeFile(join(folder, 'package.json'), JSON.stringify(manifest));
  await rm(tree, { recursive: true });
}

async function bundle(tree: string, entry: string, outfile: string): Promise<void> {
  const esbuild = await import('esbuild');
  // Without the embedded script, the client would have no thread that renews its locks.
  const { embedScript } = await import(
    pathToFileURL(join(tree, 'packaging/embedded-script.js')).href
  );
  await esbuild.build({
    stdin: { contents: entry, resolveDir: tree, loader: 'js' },
    absWorkingDir: tree,
    outfile,
    bundle: true,
    conditions: ['lockstep-source'],
    // The entry for CommonJS of this package loads its parts in a way that a bundle cannot follow.
    alias: { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' },
    plugins: [embedScript],
    platform: 'node',
    format: 'esm',
    target: 'node26',
    minifyWhitespace: true,
    banner: { js: banner },
    logLevel: 'silent',
  });
}
