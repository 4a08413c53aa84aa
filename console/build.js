// Bundles the console, which members serve, into server/dist/console. Written in plain JavaScript,
// because `npm ci` runs it before anything is compiled.
import { copyFile, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { withDirectImports } from './direct-imports.js';

const from = new URL('./src/', import.meta.url);
const to = new URL('../server/dist/console/', import.meta.url);

const prepareSources = {
  name: 'prepare-sources',
  setup(builder) {
    builder.onLoad({ filter: /\.ts$/ }, async ({ path }) => {
      const source = withDirectImports(await readFile(path, 'utf8'));
      // esbuild does not minify template literals, so the indentation of the HTML would ship with
      // the page.
      const isConsole = path.startsWith(fileURLToPath(from));
      return { contents: isConsole ? source.replace(/^ +/gm, '') : source, loader: 'ts' };
    });
  },
};

// esbuild makes a file for each set of entry points that share code, which would split the first
// load into twenty that compress badly. If every lazy module imports the page, there is one set.
const keepFirstLoadWhole = {
  name: 'keep-first-load-whole',
  setup(builder) {
    builder.onResolve({ filter: /./ }, async ({ kind, path, resolveDir }) => {
      if (kind !== 'dynamic-import') return undefined;
      const resolved = await builder.resolve(path, { kind: 'import-statement', resolveDir });
      return { path: resolved.path, namespace: 'lazy', errors: resolved.errors };
    });
    builder.onLoad({ filter: /./, namespace: 'lazy' }, ({ path }) => ({
      contents: `import './main.ts'; export * from ${JSON.stringify(path)};`,
      resolveDir: fileURLToPath(from),
    }));
  },
};

function bundle(entries, options) {
  return build({
    entryPoints: Object.entries(entries).map(([source, out]) => ({
      in: fileURLToPath(new URL(source, from)),
      out,
    })),
    outdir: fileURLToPath(to),
    bundle: true,
    minify: true,
    plugins: [prepareSources],
    target: 'es2022',
    platform: 'browser',
    // Use the client's sources, so that the client need not be built first.
    conditions: ['lockstep-source'],
    // Keep license comments, as the licenses require.
    legalComments: 'eof',
    logLevel: 'warning',
    ...options,
  });
}

await rm(to, { recursive: true, force: true });
await mkdir(to, { recursive: true });
const { metafile } = await bundle(
  { 'main.ts': 'console', 'console.css': 'console' },
  // Each module that is imported with `import()` becomes a file of its own, and so does the code
  // that several share.
  {
    format: 'esm',
    splitting: true,
    chunkNames: 'console-[name]-[hash]',
    metafile: true,
    plugins: [keepFirstLoadWhole, prepareSources],
  },
);
await bundle(
  { 'start.ts': 'console-start', 'editor/schema-worker.ts': 'console-schema-worker' },
  { format: 'iife' },
);

// The page names the files of the first load, so that the browser requests them all at once.
const [, main] = Object.entries(metafile.outputs).find(([path]) => basename(path) === 'console.js');
const links = main.imports
  .filter(({ kind }) => kind === 'import-statement')
  .map(({ path }) => `  <link rel="modulepreload" href="${basename(path)}">\n  `);
const page = await readFile(new URL('console.html', from), 'utf8');
await writeFile(new URL('console.html', to), page.replace('</head>', `${links.join('')}</head>`));
await copyFile(new URL('console.svg', from), new URL('console.svg', to));

const list = 'console-files.json';
await writeFile(new URL(list, to), JSON.stringify([...(await readdir(to)).sort(), list]));
