// Builds the command as a single executable for hosts without Node: `npm run build:executable [-- --node PATH --output PATH]`.
// The executable contains the given Node, by default the one that runs this script.
import { execFileSync } from 'node:child_process';
import { chmod, copyFile, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { build } from 'esbuild';
import { inject } from 'postject';
import { alias } from './bundle.js';
import { sentinelFuse, versionOfContainedNode, whyUnmaintained } from './contained-node.js';
import { root } from './libraries.js';
import { licenses } from './licenses.js';

const { values } = parseArgs({
  options: {
    node: { type: 'string', default: process.execPath },
    output: { type: 'string', default: join(root, 'dist/executable/lockstep') },
  },
});
try {
  // A release refuses such a Node. Tests and trials may use it.
  const unmaintained = whyUnmaintained(versionOfContainedNode(values.node));
  if (unmaintained !== undefined) console.error(unmaintained);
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
  target: 'node20',
  conditions: ['lockstep-source'],
  alias,
  logLevel: 'warning',
  absWorkingDir: root,
};
const main = join(parts, 'main.cjs');
await build({
  ...shared,
  stdin: {
    contents: "import { runProcess } from './cli/src/main.ts'; runProcess();",
    resolveDir: root,
  },
  outfile: main,
  format: 'cjs',
  // A single executable supports neither `import()` nor `import.meta`.
  supported: { 'dynamic-import': false },
  define: {
    'import.meta.url': 'moduleUrl',
    // Disable the optional native addons of `ws`: a single executable cannot contain them.
    'process.env.WS_NO_BUFFER_UTIL': 'true',
    'process.env.WS_NO_UTF_8_VALIDATE': 'true',
  },
  banner: { js: "const moduleUrl = require('node:url').pathToFileURL(process.execPath).href;" },
});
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

const blob = join(parts, 'blob');
const page = join(root, 'server/dist/console');
const assets = (await readdir(page)).map((name) => [name, join(page, name)]);
const config = {
  main,
  output: blob,
  disableExperimentalSEAWarning: true,
  useCodeCache: true,
  assets: { ...Object.fromEntries(assets), 'bcrypt.js': bcrypt, 'schema-thread.js': schemaThread },
};
const configFile = join(parts, 'config.json');
await writeFile(configFile, JSON.stringify(config));
execFileSync(values.node, ['--experimental-sea-config', configFile], { stdio: 'pipe' });
await copyFile(values.node, output);
await chmod(output, 0o755);
await inject(output, 'NODE_SEA_BLOB', await readFile(blob), { sentinelFuse });
await writeFile(`${output}.licenses`, await licenses(values.node));
console.log(output);
