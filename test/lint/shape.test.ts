import assert from 'node:assert/strict';
import { test } from 'node:test';
import { badName, bannedTexts, isGenerated } from './shape.ts';
import { files, read } from './sources.ts';

test('files and folders have descriptive names in kebab-case', () => {
  assert.ok(files.length >= 250, `${files.length} files`);
  assert.deepEqual(
    files.flatMap((file) => (isGenerated(file) ? [] : (badName(file) ?? []))),
    [],
  );
});

test('badName reports names that are vague or not in kebab-case', () => {
  const bad = ['src/someFile.ts', 'src/Some/a.ts', 'src/a_b.ts', 'src/a.spec.ts', 'a/readme.MD'];
  const vague = ['src/utils.ts', 'helpers/a.ts', 'src/key-util.test.ts'];
  for (const file of [...bad, ...vague]) assert.notEqual(badName(file), undefined, file);
  for (const file of [
    'a/wal-2.test.ts',
    '1.5.0/a.slow.test.ts',
    '.ci/run',
    'test/README.md',
    'client/LICENSE',
  ]) {
    assert.equal(badName(file), undefined, file);
  }
});

test('no file contains a machine path, a registry host or an unexplained TODO', () => {
  const texts = files.filter((file) => !isGenerated(file) && !file.startsWith('test/lint/shape.'));
  assert.ok(texts.includes('package-lock.json') && texts.includes('README.md'));
  assert.deepEqual(
    texts.flatMap((file) => bannedTexts(file, read(file))),
    [],
  );
});

interface Locked {
  readonly resolved?: string;
  readonly integrity?: string;
  readonly link?: boolean;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

test('the lock file has checksums, no registry URLs and the packages of every platform', () => {
  const { packages } = JSON.parse(read('package-lock.json'));
  const entries = Object.entries<Locked>(packages);
  assert.ok(entries.length >= 40, `${entries.length} packages`);
  for (const [name, { resolved, integrity, link, optionalDependencies }] of entries) {
    assert.doesNotMatch(resolved ?? '', /:/, name);
    if (name.includes('node_modules/') && !link) assert.ok(integrity, `${name} has no checksum`);
    // `npm ci` rejects a lock file without an optional dependency, even one for another platform.
    const missing = Object.keys(optionalDependencies ?? {}).filter(
      (optional) => packages[`node_modules/${optional}`] === undefined,
    );
    assert.deepEqual(missing, [], `${name}: "npm ci" will not run without them`);
  }
});

test('bannedTexts reports each banned text', () => {
  const planted = [
    '// TODO',
    '// TODO: later',
    '// FIXME: it breaks when the disk is full',
    'cd /home/someone/project',
    'const file = "/root/a";',
    'see /work/example.',
    '"resolved": "https://registry.npmjs.org/ws/-/ws-8.tgz"',
    'registry=http://npm.example.internal:4873/',
  ];
  for (const line of planted) assert.equal(bannedTexts('a', line).length, 1, line);
  const fine = [
    '// TODO: count the bytes of the reply table too',
    'test/work/a.ts',
    './home/a',
    'await registry.get(name);',
    'npm ci && npm test',
  ];
  for (const line of fine) assert.deepEqual(bannedTexts('a', line), [], line);
});
