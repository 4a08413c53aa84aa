// Bundles the CLI into chunks that are loaded on demand. They are CommonJS, because only a script
// can be loaded from a code cache that the build has written.
import { basename, join } from 'node:path';
import { build, transform } from 'esbuild';
import { bundle } from './bundle.js';
import { root } from './libraries.js';

/**
 * Returns the `files`, each with a hash in its name, and for each entry point its specifier for the
 * chunk loader.
 * @param options of esbuild, with `outdir`. The entry point `main` is added.
 */
export async function cliChunks({ entryPoints, ...options }) {
  const all = { main: join(root, 'cli/src/main.ts'), ...entryPoints };
  const modules = await bundle({
    entryPoints: all,
    entryNames: 'entry-[name]-[hash]',
    outExtension: { '.js': '.cjs' },
    absWorkingDir: root,
    // Skips the search for the optional native addons of `ws`, which a single executable could not
    // load.
    define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' },
    ...options,
  });
  const files = await Promise.all(modules.map(toCommonJs));
  const specifierOf = (entry) =>
    `./${files.find(({ name }) => name.startsWith(`entry-${entry}-`)).name}`;
  const entries = Object.fromEntries(Object.keys(all).map((entry) => [entry, specifierOf(entry)]));
  return { files, entries };
}

/** esbuild splits only ES modules into chunks. */
async function toCommonJs({ path, text }) {
  // Keeps the comments that name the source files, for readers of a stack trace.
  const marked = text.replace(/^\/\/ (?=\S+\.[cm]?[jt]s$)/gm, '//! ');
  const { code } = await transform(withPlainExports(marked), {
    format: 'cjs',
    sourcefile: basename(path),
    supported: { 'dynamic-import': false },
    define: { 'import.meta.url': 'module.url' },
    logOverride: { 'assign-to-constant': 'error' },
    // Less text loads faster. Names stay as they are, for stack traces.
    minifyWhitespace: true,
    lineLimit: 120,
  });
  // The result of `import()` needs no conversion if it is a chunk.
  const contents = code.replace(/\b__toESM\d*\(\s*(require\(\s*"\.\/[^"]+"\s*\))\s*\)/g, ' $1');
  return { path, name: basename(path), contents };
}

/**
 * Exports values where esbuild would define getters, which slow down both startup and every call
 * between chunks. Other chunks would miss a later assignment to such a variable, so it becomes a
 * constant and an assignment fails the build.
 */
function withPlainExports(text) {
  const [clause, list] = /^export \{([^}]+)\};$/m.exec(text) ?? [];
  if (clause === undefined) return text;
  const pairs = list.split(',').map((item) => item.trim().split(' as '));
  const exported = new Set(pairs.map(([local]) => local));
  const constants = new Set();
  const declarations = /^(?:var ([\w$]+) =|(?:async )?function\*? ([\w$]+))/gm;
  const body = text.replace(declarations, (declaration, variable, name = variable) => {
    if (!exported.has(name)) return declaration;
    constants.add(name);
    return declaration.replace(/^var/, 'const');
  });
  const properties = pairs.map(([local, name = local]) =>
    constants.has(local) ? `${name}: ${local}` : `get ${name}() { return ${local}; }`,
  );
  return body.replace(clause, () => `module.exports = { ${properties.join(', ')} };`);
}

/**
 * Returns a CommonJS program that passes the CLI's entry chunk to the function `start` of
 * cli-launcher.js.
 */
export async function launcher(start, entry) {
  const { outputFiles } = await build({
    stdin: {
      contents: `import { ${start} } from './cli-launcher.js'; ${start}('${entry}', require);`,
      resolveDir: join(root, 'packaging'),
    },
    absWorkingDir: root,
    bundle: true,
    format: 'cjs',
    platform: 'node',
    write: false,
  });
  return outputFiles[0].text;
}
