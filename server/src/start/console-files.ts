import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import type { ConsoleFile } from '../api/console/page.ts';
import { embeddedFile } from '../io/embedded-files.ts';

/** The files created by console/build.js, and their URL paths. */
const files = [
  { path: '/', name: 'console.html', contentType: 'text/html; charset=utf-8' },
  ...['console.js', 'console-chunk.js', 'console-on-demand.js'].map((name) => ({
    path: `/${name}`,
    name,
    contentType: 'text/javascript; charset=utf-8',
  })),
  { path: '/console.css', name: 'console.css', contentType: 'text/css; charset=utf-8' },
  { path: '/console.svg', name: 'console.svg', contentType: 'image/svg+xml' },
];

/** The output folder of the build, relative to the main module: as ECMAScript module, as CommonJS module, as source. */
const folders = ['../console/', '../../console/', '../dist/console/'];

/** Returns undefined if the console was not built, or if the server runs in a bundle without its package. */
export async function readConsole(): Promise<readonly ConsoleFile[] | undefined> {
  const embedded = files.map((file) => ({ file, body: embeddedFile(file.name) }));
  if (embedded.every(({ body }) => body !== undefined)) {
    return embedded.map(({ file, body = Buffer.of() }) => served(file, body));
  }
  for (const folder of folders) {
    try {
      // Resolved by package name, because this file may be bundled elsewhere.
      const main = createRequire(import.meta.url).resolve('@lockstep/server');
      const place = new URL(folder, pathToFileURL(main));
      return await Promise.all(files.map((file) => read(file, place)));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT' && code !== 'MODULE_NOT_FOUND') throw error;
    }
  }
  return undefined;
}

async function read(file: (typeof files)[number], folder: URL): Promise<ConsoleFile> {
  return served(file, await readFile(new URL(file.name, folder)));
}

function served({ path, contentType }: (typeof files)[number], body: Buffer): ConsoleFile {
  const digest = createHash('sha256').update(body).digest('base64url').slice(0, 22);
  let compressed: Uint8Array | undefined;
  const gzipped = (): Uint8Array => {
    compressed ??= gzipSync(body);
    return compressed;
  };
  return { path, contentType, body, gzipped, etag: `"${digest}"` };
}
