import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { extname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import type { ConsoleFile } from '../api/console/static-files.ts';
import { embeddedFile } from '../io/embedded-files.ts';

/** Lists all the files that console/build.js generated. */
const manifestName = 'console-files.json';
const pageName = 'console.html';

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.json': 'application/json',
};

/**
 * The build output folder relative to the main module, when run as ESM, as CommonJS, from source or
 * from the package `lockstep`.
 */
const folders = [
  '../console/',
  '../../console/',
  '../dist/console/',
  '../lib/server/dist/console/',
];

/**
 * Reads the console's static files. Returns undefined if the console was not built, or if the
 * server runs in a bundle without its package.
 * @param label written into the page, so that it shows before login.
 */
export async function readConsole(label = ''): Promise<readonly ConsoleFile[] | undefined> {
  if (embeddedFile(manifestName) !== undefined) {
    return readAll(async (name) => embeddedFile(name) ?? Buffer.of(), label);
  }
  for (const folder of folders) {
    try {
      // Resolved by package name, because this file may be bundled elsewhere.
      const main = createRequire(import.meta.url).resolve('@lockstep/server');
      const folderUrl = new URL(folder, pathToFileURL(main));
      return await readAll((name) => readFile(new URL(name, folderUrl)), label);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT' && code !== 'MODULE_NOT_FOUND') throw error;
    }
  }
  return undefined;
}

async function readAll(
  read: (name: string) => Promise<Buffer>,
  label: string,
): Promise<readonly ConsoleFile[]> {
  const names: readonly string[] = JSON.parse(String(await read(manifestName)));
  return Promise.all(
    names.map(async (name) => {
      const body = await read(name);
      return toConsoleFile(name, name === pageName ? withLabel(body, label) : body);
    }),
  );
}

function withLabel(page: Buffer, label: string): Buffer {
  const escaped = label.replace(/[&<>"]/g, (one) => `&#${one.charCodeAt(0)};`);
  return Buffer.from(String(page).replace('data-label=""', () => `data-label="${escaped}"`));
}

function toConsoleFile(name: string, body: Buffer): ConsoleFile {
  const digest = createHash('sha256').update(body).digest('base64url').slice(0, 22);
  let compressed: Uint8Array | undefined;
  const gzipped = (): Uint8Array => {
    compressed ??= gzipSync(body);
    return compressed;
  };
  const path = name === pageName ? '/' : `/${name}`;
  const contentType = contentTypes[extname(name)] ?? 'application/octet-stream';
  return { path, contentType, body, gzipped, etag: `"${digest}"` };
}
