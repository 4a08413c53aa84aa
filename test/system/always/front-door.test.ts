import assert from 'node:assert/strict';
import { globSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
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

test('lockstep loads neither the server nor the reboot recipe', async () => {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['dist/index.js'],
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
    metafile: true,
  });
  const folders = Object.keys(metafile.inputs).map((file) => /^(recipes\/)?[^/]+/.exec(file)[0]);
  assert.deepEqual([...new Set(folders)].sort(), [
    'client',
    'dist',
    'node_modules',
    'recipes/config',
    'recipes/election',
    'recipes/locks',
    'recipes/redis',
  ]);
});

test('every entry point loads without ECMAScript modules, as in Jest', async () => {
  // The single executable's parts aren't in the package.
  const files = globSync('**/*.cjs', { cwd: join(root, 'dist'), exclude: ['executable/**'] });
  const names = files.map((file) => `lockstep/${file}`.replace(/(\/index)?\.cjs$/, ''));
  assert.ok(names.includes('lockstep/server'));
  const program = `for (const name of ${JSON.stringify(names)}) require(name);`;
  const flags = ['--no-experimental-require-module', '--input-type=commonjs'];
  const { stderr } = await run(process.execPath, [...flags, '--eval', program], { cwd: root });
  assert.equal(stderr, '');
});
