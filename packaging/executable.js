// Builds the command as a single executable for hosts without Node: `npm run build:executable [--
// --node PATH --output PATH]`. The executable contains the given Node, by default the one that runs
// this script.
import { execFileSync } from 'node:child_process';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { build } from 'esbuild';
import { alias } from './bundle.js';
import { cliChunks, launcher } from './cli-chunks.js';
import { writeCodeCaches } from './code-caches.js';
import { officialBuilds, versionOfContainedNode, whyUnmaintained } from './contained-node.js';
import { root } from './libraries.js';
import { licenses } from './licenses.js';

const { values } = parseArgs({
  options: {
    node: { type: 'string', default: process.execPath },
    output: { type: 'string', default: join(root, 'dist/executable/lockstep') },
  },
});
try {
  const version = versionOfContainedNode(values.node);
  if (Number.parseInt(version, 10) < 26)
    throw new Error(`Lockstep requires Node 26 or newer, but ${values.node} is ${version}`);
  // Only `npm run release` rejects an unmaintained Node.
  const unmaintained = whyUnmaintained(version);
  if (unmaintained !== undefined) {
    console.error(
      `Warning: ${unmaintained}, so don't use this build in production.\n${officialBuilds}`,
    );
  }
} catch (error) {
  console.error(error.message);
  process.exit(1);
}
const output = resolve(values.output);
const parts = join(root, 'dist/executable/parts');
await mkdir(parts, { recursive: true });
await mkdir(dirname(output), { recursive: true });

const shared = {
  bundle: true,
  minify: true,
  // Names of classes appear in errors.
  keepNames: true,
  platform: 'node',
  target: 'node26',
  conditions: ['lockstep-source'],
  alias,
  logLevel: 'warning',
  absWorkingDir: root,
};
const { files, entries } = await cliChunks({
  outdir: parts,
  entryPoints: { server: join(root, 'server/src/main.ts') },
});
const chunks = join(parts, 'chunks');
const caches = join(parts, 'code-cache');
await rm(chunks, { recursive: true, force: true });
await mkdir(chunks);
for (const { name, contents } of files) await writeFile(join(chunks, name), contents);
await writeCodeCaches({ node: values.node, chunks, caches, files, entries });
const main = join(parts, 'main.cjs');
await writeFile(main, await launcher('runFromExecutable', entries.main));
const bcrypt = join(parts, 'bcrypt.js');
await build({
  ...shared,
  stdin: { contents: "export * from 'bcryptjs';", resolveDir: join(root, 'server') },
  outfile: bcrypt,
  format: 'iife',
  globalName: 'bcrypt',
});
const schemaThread = join(parts, 'schema-thread.js');
await build({
  ...shared,
  stdin: {
    contents: "import { answerSchemaJobs } from './server/src/internal.ts'; answerSchemaJobs();",
    resolveDir: root,
  },
  outfile: schemaThread,
  format: 'cjs',
  supported: { 'dynamic-import': false },
  define: { 'import.meta.url': '""' },
});

const assets = { 'bcrypt.js': bcrypt, 'schema-thread.js': schemaThread };
for (const folder of [join(root, 'server/dist/console'), chunks, caches]) {
  for (const name of await readdir(folder)) assets[name] = join(folder, name);
}
const config = {
  main,
  output,
  disableExperimentalSEAWarning: true,
  useCodeCache: true,
  assets,
};
const configFile = join(parts, 'config.json');
await writeFile(configFile, JSON.stringify(config));
execFileSync(values.node, ['--build-sea', configFile], { stdio: 'pipe' });
await writeFile(`${output}.licenses`, await licenses(values.node));
console.log(output);
