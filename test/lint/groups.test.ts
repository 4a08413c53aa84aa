import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groups, isTimed, selectTests, sortTests } from '../runner/groups.ts';
import { describeLeftOut, optOutOf } from '../runner/opt-outs.ts';
import { batchesOf } from '../runner/schedule.ts';
import { select } from '../runner/selection.ts';
import { recordedSeconds } from '../runner/times.ts';
import { files, read, root } from './sources.ts';

test('every test file belongs to a group and every group has tests', () => {
  const { byGroup, faults } = sortTests(files);
  assert.deepEqual(faults, []);
  const sorted = [...byGroup.values()].flat();
  assert.deepEqual(
    sorted.toSorted(),
    files.filter((file) => file.endsWith('.test.ts')),
  );
});

test('sortTests reports tests without a group, tests with another extension and empty groups', () => {
  const lost = ['test/lost.test.ts', 'scripts/a.test.ts', 'client/src/a.spec.ts', 'cli/a.test.js'];
  const { faults } = sortTests([...files, ...lost]);
  assert.equal(faults.length, lost.length);
  const none = sortTests(files.filter((file) => !file.startsWith('test/system/'))).faults;
  assert.match(none.join(), /always: no test/);
  assert.match(none.join(), /system: no file cluster\/leases\.test\.ts, which is listed as timed/);
});

test('isTimed matches the whole name of a file', () => {
  assert.equal(isTimed('test/system/cluster/leases.test.ts'), true);
  assert.equal(isTimed('test/system/locks/no-cli-lock.test.ts'), false);
  assert.equal(isTimed('test/system/always/cli-lock.test.ts'), false);
});

const tests = sortTests(files);
const chosenBy = (words, all = tests) => select(root, words, files, all).files;

test('a file runs by default unless its folder or name opts out', () => {
  const added = {
    'client/src/new.test.ts': true,
    'client/test/slow.test.ts': true,
    'client/test/new.slow.test.ts': false,
    'test/lint/new.test.ts': true,
    'test/simulation/new.test.ts': true,
    'test/system/always/new.test.ts': true,
    'test/system/locks/new.test.ts': false,
    'test/system/release/new.test.ts': false,
    'test/released/new.test.ts': false,
  };
  const chosen = chosenBy([], sortTests(Object.keys(added)));
  assert.deepEqual(
    Object.fromEntries(Object.keys(added).map((file) => [file, chosen.includes(file)])),
    added,
  );
});

test('recorded durations decide the order, but not which files run', (t) => {
  const [before, recorded] = [chosenBy([]), { ...recordedSeconds }];
  t.after(() => Object.assign(recordedSeconds, recorded));
  for (const file of Object.keys(recorded)) recordedSeconds[file] *= 2;
  assert.deepEqual(chosenBy([]), before);
  for (const file of Object.keys(recorded)) recordedSeconds[file] = 1_000 / recorded[file];
  assert.notDeepEqual(chosenBy([]), before);
  assert.deepEqual(chosenBy([]).toSorted(), before.toSorted());
});

test('no test of the conventions, the core, the log or recovery opts out', () => {
  const essential = /^(test\/lint|server\/src\/(core|storage)|server\/test\/(scripts|storage))\//;
  const own = [...tests.byGroup.values()].flat().filter((file) => essential.test(file));
  assert.ok(own.length > 60, `${own.length} files`);
  assert.deepEqual(own.filter(optOutOf), []);
});

test('CI runs every file outside the release group', () => {
  const inCi = chosenBy(['all']);
  assert.deepEqual(
    files.filter((file) => file.endsWith('.test.ts') && !inCi.includes(file)),
    files.filter((file) => /^test\/system\/release\/.*\.test\.ts$/.test(file)),
  );
});

test('the commands that a run prints select exactly the files that it left out', () => {
  const chosen = chosenBy([]);
  const leftOut = [...tests.byGroup.values()].flat().filter((file) => !chosen.includes(file));
  const [heading, ...rows] = describeLeftOut(leftOut);
  assert.equal(heading, `Left out ${leftOut.length} test files. To run them:`);
  const selected = rows.flatMap((row) => {
    const [, word, number] = /^ +npm test -- (\S+) +# (\d+) files$/.exec(row);
    assert.equal(chosenBy([word]).length, Number(number), row);
    return chosenBy([word]);
  });
  assert.deepEqual(selected.toSorted(), leftOut.toSorted());
});

test('the default run needs neither the Git history nor a registry to build a release', () => {
  const buildsRelease = /from '.*\/released\/(build|version|with-release)\.ts'/;
  assert.match(read('test/system/upgrades/held-version.test.ts'), buildsRelease);
  assert.deepEqual(
    chosenBy([]).filter((file) => buildsRelease.test(read(file))),
    [],
  );
});

test('times.json names only existing files', () => {
  assert.deepEqual(
    Object.keys(recordedSeconds).filter((file) => !files.includes(file)),
    [],
  );
});

test('simulations, real clusters and timing-sensitive files run in separate phases', () => {
  const own = ['simulation/a', 'system/cluster/a', 'system/cluster/leases'];
  const batches = batchesOf(
    own.map((name) => `test/${name}.test.ts`),
    () => false,
  );
  assert.deepEqual(
    batches.map(({ phase }) => phase),
    ['in-process', 'multi-process', 'timing-sensitive'],
  );
});

test('arguments select groups, files and folders, and any other argument is an error', () => {
  const all = sortTests(['client/a.test.ts', 'client/b/c.test.ts', 'test/lint/d.test.ts']);
  const selected = (...words: string[]) => [...selectTests(all, words).values()].flat();
  assert.deepEqual(selected('unit'), ['client/a.test.ts', 'client/b/c.test.ts']);
  assert.deepEqual(selected('client/b/', './test/lint/d.test.ts').length, 2);
  assert.deepEqual(selected('client', 'client/a.test.ts').length, 2);
  for (const word of ['always', 'client/a', 'nothing']) {
    assert.throws(() => selected(word), new RegExp(`"${word}".*${groups[0]?.name}`));
  }
});
