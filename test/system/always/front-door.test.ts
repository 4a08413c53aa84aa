import assert from 'node:assert/strict';
import { globSync, readdirSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { run } from '../../support/processes/installed-package.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const entries = ['client', 'locks', 'election', 'redis'].map((name) => `lockstep/${name}`);
/** Errors that a correct service has to handle, whether or not a guide names them. */
const handledErrors = [
  'ConflictError',
  'DeadlineError',
  'KeyExistsError',
  'LeaseLostError',
  'LockstepError',
  'MissedRunError',
  'OverdueRunError',
  'StaleTokenError',
  'UnavailableError',
];

/** Returns the names of `lockstep`, or fails if one is not the same object as in its entry. */
async function namesBy(load, flags) {
  const program = `(async () => {
    const [front, ...entries] = await Promise.all(${JSON.stringify(['lockstep', ...entries])}.map((name) => ${load}(name)));
    const others = Object.keys(front).filter((name) => !entries.some((entry) => entry[name] === front[name]));
    console.log(JSON.stringify({ names: Object.keys(front), others, all: entries.flatMap(Object.keys), version: require('lockstep/package.json').version }));
  })()`;
  const { stdout } = await run(process.execPath, [...flags, '--eval', program], { cwd: root });
  return JSON.parse(stdout);
}

for (const [how, load, flags] of [
  ['import', 'import', []],
  ['require', 'require', []],
  ['require without ECMAScript modules', 'require', ['--no-experimental-require-module']],
]) {
  test(`with ${how}, lockstep has the names that the guides use and the common errors, as its entries have them`, async () => {
    const { names, others, all, version } = await namesBy(load, flags);
    const guide = join(root, 'docs/guide');
    const text = [...readdirSync(guide), '../concepts.md']
      .map((page) => readFileSync(join(guide, page), 'utf8'))
      .join('\n');
    const imported = [...text.matchAll(/import \{(.*)\} from 'lockstep';/g)].flatMap(([, list]) =>
      list.replaceAll('type ', '').trim().split(', '),
    );
    const classes = [...text.matchAll(/`(?:new )?([A-Z]\w+)[`(]/g)]
      .map(([, name]) => name)
      .filter((name) => all.includes(name));
    assert.deepEqual(
      names.toSorted(),
      [...new Set([...imported, ...classes, ...handledErrors])].sort(),
    );
    assert.deepEqual(others, []);
    assert.match(version, /^\d+\.\d+\.\d+/);
  });
}

test('import and require give the same classes, under their own names', async () => {
  const program = `for (const name of ${JSON.stringify(['lockstep', ...entries])}) {
    for (const [key, value] of Object.entries(await import(name))) {
      if (require(name)[key] !== value) console.log(name, key, 'differs');
      if (/^class /.test(value?.toString?.()) && value.name !== key) console.log(key, value.name);
    }
  }`;
  const words = ['--eval', `(async () => { ${program} })()`];
  assert.equal((await run(process.execPath, words, { cwd: root })).stdout, '');
});

/** Bundles a program that uses `lockstep`. Returns the bundle and the files that were read. */
async function bundled(contents, options) {
  const { metafile, outputFiles } = await build({
    absWorkingDir: root,
    stdin: { contents, resolveDir: root },
    bundle: true,
    format: 'esm',
    write: false,
    metafile: true,
    ...options,
  });
  return { files: Object.keys(metafile.inputs), text: outputFiles[0].text };
}

test('lockstep loads neither the server nor the reboot recipe', async () => {
  const asNode = { platform: 'node', conditions: [] };
  const { files } = await bundled("export * from 'lockstep';", asNode);
  const own = files.filter((file) => file.startsWith('dist/'));
  assert.deepEqual(
    own.filter((file) => !file.startsWith('dist/node/')),
    [],
  );
  // A chunk names each of its sources in a comment.
  const text = own.map((file) => readFileSync(join(root, file), 'utf8')).join('\n');
  const folders = text.match(/(?<=^\/\/ )(recipes\/)?[\w-]+(?=\/\S+\.[jt]s$)/gm);
  assert.deepEqual([...new Set(folders)].sort(), [
    'client',
    'recipes/config',
    'recipes/election',
    'recipes/locks',
    'recipes/redis',
  ]);
});

test('a bundle is no larger with lockstep than with the standalone libraries', async () => {
  const sizeOf = async (name, from, platform) => {
    const program = `export { ${name} } from '${from}';`;
    const { text } = await bundled(program, { minify: true, platform });
    return gzipSync(text).length;
  };
  for (const [name, library, platform] of [
    ['Client', 'client', 'browser'],
    ['Mutex', 'locks', 'browser'],
    ['Client', 'client', 'node'],
  ]) {
    const size = await sizeOf(name, `lockstep/${library}`, platform);
    const standalone = await sizeOf(name, `@lockstep/${library}`, platform);
    // The minifier may choose other names.
    assert.ok(size < standalone * 1.005, `${name}: ${size} bytes instead of ${standalone}`);
  }
});

for (const [how, program, conditions] of [
  ['import', "export * from 'lockstep';", []],
  ['require', "console.log(require('lockstep'));", []],
  ['require with module-sync', "console.log(require('lockstep'));", ['module-sync']],
]) {
  test(`with ${how}, a page gets the browser's platform`, async () => {
    const { files } = await bundled(program, { platform: 'browser', conditions });
    assert.deepEqual(files.join('\n').match(/platform-\w+(?=\.js$)/gm), ['platform-browser']);
  });
}

for (const conditions of [[], ['--conditions=browser'], ['--no-experimental-require-module']]) {
  test(`a lock accepts the client of a test cluster in ${['node', ...conditions].join(' ')}`, async () => {
    const program = `(async () => {
      const { Client, Mutex } = require('lockstep');
      const cluster = await require('lockstep/server/testing').createTestCluster();
      const client = cluster.client();
      const held = await cluster.advanceUntil(new Mutex(client, 'a').run(() => true));
      console.log(held, client instanceof Client);
      await cluster.close();
    })()`;
    const { stdout } = await run(process.execPath, [...conditions, '-e', program], { cwd: root });
    assert.equal(stdout, 'true true\n');
  });
}

// In a clone, a package that is not declared would be found anyway.
test('lockstep imports exactly its dependencies, and no workspace', () => {
  const { dependencies, files } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const patterns = files.map((folder) => `${folder}/**/*.{js,cjs,ts,cts}`);
  const texts = globSync(patterns, { cwd: root }).map((file) =>
    readFileSync(join(root, file), 'utf8').replaceAll('\\\n', ''),
  );
  assert.deepEqual(
    texts.flatMap((text) => text.match(/(['"])@lockstep\/[\w/-]+\1/g) ?? []),
    [],
  );
  const imports =
    /^(?:import|export|\}).* from ['"]([\w@:/-]+)['"];$|(?<!['"`])\b(?:import|require)\("([\w@:/-]+)"\)/gm;
  const names = texts
    .flatMap((text) => [...text.matchAll(imports)].map(([, first, second]) => first ?? second))
    .filter((name) => !isBuiltin(name))
    .map((name) => /^(@[^/]+\/)?[^/]+/.exec(name)[0]);
  // The embedded script never runs its imports of "unused".
  assert.deepEqual(new Set(names), new Set([...Object.keys(dependencies), 'lockstep', 'unused']));
});

test('every entry point loads without ECMAScript modules, as in Jest', async () => {
  const files = globSync('**/*.cjs', { cwd: join(root, 'dist/cjs') });
  const names = files.map((file) => `lockstep/${file}`.replace(/(\/index)?\.cjs$/, ''));
  assert.ok(names.includes('lockstep/server'));
  const program = `for (const name of ${JSON.stringify(names)}) require(name);`;
  const flags = ['--no-experimental-require-module', '--input-type=commonjs'];
  const { stderr } = await run(process.execPath, [...flags, '--eval', program], { cwd: root });
  assert.equal(stderr, '');
});
