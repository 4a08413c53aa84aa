// Builds the script from which the client starts its renewal thread and its guardian.
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';
import { manifestIn, root } from './libraries.js';

const client = join(root, 'client');
let script;

/** The script's client starts no thread or guardian of its own, and parses no requests. */
const omitUnusedParts = {
  name: 'omit-unused-parts',
  setup({ onResolve, onLoad }) {
    onLoad({ filter: /protocol.(params|parse-request)\.ts$/ }, () => ({ contents: 'export {};' }));
    onResolve(
      { filter: /(guardian-node\.ts|renewal-thread-node\.ts|#embedded-script)$/ },
      ({ kind }) => (kind === 'dynamic-import' ? { path: 'unused', external: true } : undefined),
    );
  },
};

/**
 * Embeds only the client half of `ws`. Bun replaces that package with a built-in module, which the
 * script must use too, because the real one can't connect before Bun 1.4.
 */
const webSocketClient = {
  name: 'websocket-client',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^built-in-ws$/ }, () => ({ path: 'ws', external: true }));
    onLoad({ filter: /ws.wrapper\.mjs$/ }, () => ({
      contents: `export const WebSocket = process.versions.bun
        ? require('built-in-ws').WebSocket
        : require('./lib/websocket.js');`,
    }));
  },
};

export function buildEmbeddedScript() {
  script ??= build({
    entryPoints: [join(client, 'src/embedded/entry-node.ts')],
    absWorkingDir: root,
    bundle: true,
    format: 'iife',
    globalName: 'lockstep',
    platform: 'node',
    target: 'node26',
    conditions: ['lockstep-source'],
    // Names of classes appear in errors, and names of functions in stack traces.
    keepNames: true,
    minify: true,
    lineLimit: 200,
    // Skips the search for the optional native addons of `ws`.
    define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' },
    plugins: [omitUnusedParts, webSocketClient],
    logLevel: 'warning',
    // Only `embedded-script-node.ts` uses it, and nothing in the script calls that.
    logOverride: { 'empty-import-meta': 'silent' },
    write: false,
  }).then(({ outputFiles }) => `${outputFiles[0].text}//# sourceURL=lockstep-embedded.js\n`);
  return script;
}

/** Returns the built module `#embedded-script`. Bundlers keep its notice. */
export async function scriptModule() {
  const ws = dirname(createRequire(join(client, 'package.json')).resolve('ws/package.json'));
  const license = await readFile(join(ws, 'LICENSE'), 'utf8');
  return `/*! This script includes ws ${(await manifestIn(ws)).version}, under the MIT license:

${license}*/
export async function embeddedScript() {
  return ${JSON.stringify(await buildEmbeddedScript())};
}
`;
}

/** An esbuild plugin for bundles that are built from the sources. */
export const embedScript = {
  name: 'embed-script',
  setup({ onLoad }) {
    onLoad({ filter: /embedded-script-node\.ts$/ }, async () => ({
      contents: await scriptModule(),
    }));
  },
};
