// Bundles the console, which members serve, into server/dist/console. Written in plain JavaScript, because `npm ci`
// runs it before anything is compiled.
import { copyFile, mkdir, rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const from = new URL('./src/', import.meta.url);
const to = new URL('../server/dist/console/', import.meta.url);

await rm(to, { recursive: true, force: true });
await mkdir(to, { recursive: true });
await build({
  entryPoints: [
    { in: fileURLToPath(new URL('main.ts', from)), out: 'console' },
    { in: fileURLToPath(new URL('console.css', from)), out: 'console' },
  ],
  outdir: fileURLToPath(to),
  bundle: true,
  minify: true,
  format: 'esm',
  target: 'es2022',
  platform: 'browser',
  // on-demand.ts becomes a file of its own, and so does the code that it shares with main.ts.
  splitting: true,
  chunkNames: 'console-[name]',
  // Use the client's sources, so that the client need not be built first.
  conditions: ['lockstep-source'],
  // Keep license comments, as the licenses require.
  legalComments: 'eof',
  logLevel: 'warning',
});
for (const name of ['console.html', 'console.svg']) {
  await copyFile(new URL(name, from), new URL(name, to));
}
