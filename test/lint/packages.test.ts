import assert from 'node:assert/strict';
import { posix } from 'node:path';
import { test } from 'node:test';
import { version } from '../../server/src/version.ts';
import { packageTable } from './documents.ts';
import { packageOf } from './import-check.ts';
import { importsOf } from './imports.ts';
import { isGenerated } from './shape.ts';
import { files, read } from './sources.ts';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly description?: string;
  readonly license?: string;
  readonly private?: boolean;
  readonly workspaces?: readonly string[];
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

const manifests = new Map(
  files
    .filter((file) => /(^|\/)package\.json$/.test(file))
    // The tools of other projects, for one test.
    .filter((file) => !file.startsWith('test/system/'))
    // These only make the launchers CommonJS.
    .filter((file) => !/(^|\/)bin\/package\.json$/.test(file))
    .map((file) => [file.replace(/\/?package\.json$/, ''), JSON.parse(read(file)) as Manifest]),
);

function dependenciesOf(manifest: Manifest): [string, string][] {
  return Object.entries({
    ...manifest.dependencies,
    ...manifest.devDependencies,
    ...manifest.peerDependencies,
    ...manifest.optionalDependencies,
  });
}

const npmPackages = new Set(
  [...manifests.values()]
    .flatMap((manifest) => dependenciesOf(manifest).map(([name]) => name))
    .filter((name) => !name.startsWith('@lockstep/')),
);

/** Dependencies declared before their first import. Remove an entry once the import exists. */
const declaredAhead: readonly string[] = [];

test('every package is a workspace and every workspace is a package', () => {
  const own = [...manifests.keys()].filter((folder) => folder !== '');
  assert.deepEqual(own.toSorted(), manifests.get('')?.workspaces?.toSorted());
  assert.ok(own.length >= 4, `${own.length} packages`);
});

test('all packages and the server report the same version', () => {
  const other = [...manifests].filter(([, manifest]) => manifest.version !== version);
  assert.deepEqual(
    other.map(([folder, manifest]) => `${folder}: ${manifest.version}`),
    [],
  );
  for (const [folder, manifest] of manifests) {
    for (const [name, range] of dependenciesOf(manifest)) {
      // Recipes accept later versions of the client that the application uses.
      const expected = name in (manifest.peerDependencies ?? {}) ? `^${version}` : version;
      if (name.startsWith('@lockstep/')) assert.equal(range, expected, `${folder}: ${name}`);
    }
  }
  const lock = JSON.parse(read('package-lock.json'));
  for (const folder of manifests.keys()) assert.equal(lock.packages[folder]?.version, version);
});

test('libraries need each other only as peers, which pnpm does not fetch by name', () => {
  for (const [folder, { name, dependencies = {}, ...manifest }] of manifests) {
    if (manifest.private || 'bin' in manifest) continue;
    const own = Object.keys(dependencies).filter((other) => other.startsWith('@lockstep/'));
    assert.deepEqual(own, [], `${name} in ${folder}`);
  }
});

test('the package lockstep asks for the same versions as the libraries in it', () => {
  const { dependencies = {} } = manifests.get('') ?? assert.fail();
  for (const [folder, manifest] of manifests) {
    for (const [name, range] of Object.entries(manifest.dependencies ?? {}))
      assert.equal(dependencies[name] ?? range, range, `${folder}: ${name}`);
  }
});

test('every package has a README, a description and, if published, the license text', () => {
  for (const [folder, manifest] of manifests) {
    const readme = folder === '' ? 'README.md' : `${folder}/README.md`;
    assert.ok(files.includes(readme), `${readme} is missing`);
    assert.ok((manifest.description ?? '').length >= 20, `${folder} has no description`);
    if (manifest.private) continue;
    assert.equal(manifest.license, 'Apache-2.0', folder);
    assert.equal(read(posix.join(folder, 'LICENSE')), read('LICENSE'), folder);
  }
});

test('the design decisions or the testing guide give a reason for each dependency', () => {
  const rows = ['docs/internals/decisions.md', 'docs/internals/testing.md'].flatMap((file) =>
    packageTable(read(file)),
  );
  const named = rows.flatMap(({ names }) => names);
  assert.ok(npmPackages.size >= 10, `${npmPackages.size} dependencies`);
  assert.deepEqual(named.toSorted(), [...npmPackages].toSorted());
  assert.deepEqual(
    rows.filter(({ reason }) => reason.length < 5),
    [],
    'rows without a reason',
  );
});

test('packageTable reads names and reasons from tables of packages only', () => {
  const text = [
    '| word | meaning |',
    '| --- | --- |',
    '| x | y |',
    '',
    '| Package | used by | why |',
    '|:---|---|---|',
    '| `ws` | client | sockets |',
    '| @types/ws, `@types/node` | all | |',
    'Text.',
    '| z | y |',
  ].join('\n');
  assert.deepEqual(packageTable(text), [
    { names: ['ws'], reason: 'sockets' },
    { names: ['@types/ws', '@types/node'], reason: '' },
  ]);
});

test('a package declares exactly the dependencies that it imports', () => {
  const faults: string[] = [];
  for (const [folder, manifest] of manifests) {
    if (folder === '') continue;
    const declared = Object.keys(manifest.dependencies ?? {});
    const imported = new Set(librariesOf(folder));
    assert.ok(imported.size > 0, `${folder} imports nothing`);
    for (const name of declared) {
      if (npmPackages.has(name) && !imported.has(name)) faults.push(`${folder}: ${name}`);
    }
    for (const name of imported) {
      // Dependencies of the root package are not installed with a standalone package, so only
      // private packages may use them.
      const known = [
        ...declared,
        ...Object.keys(manifest.peerDependencies ?? {}),
        manifest.name,
        // A private package cannot be installed, so it is bundled.
        ...Object.keys(manifest.devDependencies ?? {}).filter((one) =>
          one.startsWith('@lockstep/'),
        ),
        ...(manifest.private ? npmPackages : []),
      ];
      assert.ok(known.includes(name), `${folder} imports ${name}, which it does not declare`);
    }
  }
  assert.deepEqual(faults.toSorted(), declaredAhead.toSorted(), 'declared and not imported');
});

/** Skips tests and the build script, which are not published. */
function librariesOf(folder: string): string[] {
  const sources = files.filter(
    (file) =>
      packageOf(file) === folder &&
      /\.[cm]?[jt]s$/.test(file) &&
      (folder === 'test' || !/\.test\.ts$|\/test\//.test(file)) &&
      file !== `${folder}/build.js` &&
      !isGenerated(file),
  );
  const names = sources.flatMap((file) => importsOf(read(file)).map(({ specifier }) => specifier));
  return names.flatMap((name) => {
    if (name === undefined || /^(\.|#|node:)/.test(name)) return [];
    return [
      name
        .split('/')
        .slice(0, name.startsWith('@') ? 2 : 1)
        .join('/'),
    ];
  });
}
