// Compiles a library to CommonJS modules.
import { transform } from 'esbuild';
import { bundle } from './bundle.js';
import { bundleInputsOf } from './libraries.js';

/**
 * Returns the name and text of each module. Bundles the library first, because esbuild shares code
 * between entry points only in ECMAScript modules.
 * @type {(library: { folder: string, manifest: object }, copy: string, options?: { minify?: boolean }) => Promise<string[][]>}
 */
export async function commonJsModulesOf(library, copy, { minify = false } = {}) {
  const fileOf = (target) => (target.require ?? target).default.replace(/^\.\/dist\/(cjs\/)?/, '');
  // Stack traces show the names, and other copies of the package recognize errors by them.
  const options = { outdir: copy, minify, keepNames: minify };
  const files = await bundle({ ...bundleInputsOf(library, fileOf), ...options });
  return Promise.all(
    files.map(async ({ path, contents }) => {
      const { code } = await transform(contents, {
        // With this extension, the default import of a CommonJS package is its `module.exports`, as in Node.
        sourcefile: 'module.mjs',
        format: 'cjs',
        platform: 'node',
        target: 'node20',
        // Jest does not support `import()` in CommonJS modules.
        supported: { 'dynamic-import': false },
        define: { 'import.meta.url': 'moduleUrl' },
        ...(minify && { minify, lineLimit: 120 }),
        logLevel: 'warning',
      });
      return [path.slice(copy.length + 1), withModuleUrl(code)];
    }),
  );
}

/** Defines `moduleUrl` in a module that uses it. The others may run in a browser. */
function withModuleUrl(text) {
  if (!text.includes('moduleUrl')) return text;
  return `const moduleUrl = require('node:url').pathToFileURL(__filename).href;\n${text}`;
}
