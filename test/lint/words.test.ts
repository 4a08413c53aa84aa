import assert from 'node:assert/strict';
import { test } from 'node:test';
import { files, read } from './sources.ts';
import { disabledTests, impureWords, relativeImports, timers } from './words.ts';

const core = files.filter(
  (file) => file.startsWith('server/src/core/') && /(?<!\.test)\.ts$/.test(file),
);

/** Tests that use the real clock. The runner kills them if they hang. */
const realClockTests = /^test\/(system|bench|runner)\//;

/** Only tests of real processes may import these files. */
const processHelpers = ['test/support/processes/processes.ts', 'test/support/network/network.ts'];

const testFiles = files.filter((file) => /^test\/.*\.ts$|\.test\.ts$/.test(file));
const tests = testFiles.filter((file) => file.endsWith('.test.ts'));

test('the core uses no timers, randomness, clocks, logging or locales', () => {
  assert.ok(core.length >= 25, `${core.length} files`);
  assert.deepEqual(
    core.flatMap((file) => impureWords(file, read(file))).map((use) => use.replace(/:\d+/, '')),
    // The one exception: these conversions are pure, and ten times faster than JavaScript.
    ['server/src/core/base/latin1.ts: node:buffer'],
  );
});

test('the product combines signals and limits their time only with LinkedController', () => {
  const sources = files.filter((file) => /\/src\/.*(?<!\.test)\.ts$/.test(file));
  assert.ok(sources.includes('client/src/base/linked-controller.ts'));
  assert.deepEqual(
    sources.filter((file) => /AbortSignal\.(any|timeout)\(/.test(read(file))),
    [],
  );
});

test('impureWords reports each impure word', () => {
  const planted = [
    'const now = Date.now();',
    'let at: Date;',
    'const x = Math.random();',
    'async () => {};',
    'await x;',
    'new Promise(() => {});',
    'setTimeout(f, 1);',
    "console.log('x');",
    'process.exit(1);',
    'a.sort((x, y) => x.localeCompare(y));',
    'new Intl.Collator();',
    "import { readFileSync } from 'node:fs';",
    "import type { Socket } from 'node:net';",
  ];
  for (const source of planted) assert.equal(impureWords('x.ts', source).length, 1, source);
  const fine = [
    '// Date.now() and await are words here.',
    "const text = 'async Promise';",
    'class A { process(x: number) { return this.process(x); } }',
    'const x = Math.max(1, 2);',
  ];
  for (const source of fine) assert.deepEqual(impureWords('x.ts', source), [], source);
});

test('only tests of real processes use timers', () => {
  const fakeClockFiles = testFiles.filter(
    (file) => !realClockTests.test(file) && !processHelpers.includes(file),
  );
  assert.ok(fakeClockFiles.length >= 60, `${fakeClockFiles.length} files`);
  assert.deepEqual(
    fakeClockFiles.flatMap((file) => timers(file, read(file))),
    [],
  );
});

test('only tests of real processes import helpers that use timers', () => {
  const imports = new Map(testFiles.map((file) => [file, relativeImports(file, read(file))]));
  const reached = (file: string, seen = new Set<string>()): Set<string> => {
    if (seen.has(file)) return seen;
    seen.add(file);
    for (const next of imports.get(file) ?? []) reached(next, seen);
    return seen;
  };
  const idle = processHelpers.filter((file) => timers(file, read(file)).length === 0);
  assert.deepEqual(idle, [], 'helpers without a timer');
  for (const file of tests.filter((path) => !realClockTests.test(path))) {
    const slow = processHelpers.filter((path) => reached(file).has(path));
    assert.deepEqual(slow, [], `${file} imports helpers that use timers`);
  }
});

test('timers reports each kind of timer', () => {
  const planted = [
    'await new Promise((done) => setTimeout(done, 10));',
    'setInterval(look, 5);',
    "import { setTimeout as sleep } from 'node:timers/promises';",
    "const { scheduler } = await import('timers/promises');",
    'const signal = AbortSignal.timeout(100);',
    'Atomics.wait(cell, 0, 0, 50);',
  ];
  for (const source of planted) assert.notDeepEqual(timers('x.ts', source), [], source);
  const fine = ['setImmediate(f);', "test('x', { timeout: 5 }, f);", "run('setTimeout(f, 1)');"];
  for (const source of fine) assert.deepEqual(timers('x.ts', source), [], source);
});

test('no test uses only, todo or an unconditional skip', () => {
  assert.ok(tests.length >= 40, `${tests.length} tests`);
  assert.deepEqual(
    tests.flatMap((file) => disabledTests(file, read(file))),
    [],
  );
});

test('disabledTests reports each way to disable a test', () => {
  const planted = [
    "test.only('x', f);",
    "describe.skip('x', f);",
    "it.todo('x');",
    "test('x', { only: true }, f);",
    "test('x', { skip: true }, f);",
    "test('x', { todo: 'later' }, f);",
  ];
  for (const source of planted) assert.equal(disabledTests('x.ts', source).length, 1, source);
  const fine = ["test('x', { skip: noEtcd }, f);", "t.skip('no etcd here');", 'bytes.skip(4);'];
  for (const source of fine) assert.deepEqual(disabledTests('x.ts', source), [], source);
});
