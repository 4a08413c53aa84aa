import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groups, groupsForCi, isTimed, selectTests, sortTests } from '../runner/groups.ts';
import { guarantees, quickTests } from '../runner/quick.ts';
import { batchesOf } from '../runner/schedule.ts';
import { recordedSeconds, secondsOf } from '../runner/times.ts';
import { files, read } from './sources.ts';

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

test('a run without arguments has the main guarantees and every fast file that installs nothing', () => {
  const added = 'client/test/added.test.ts';
  const all = sortTests([...files, added]);
  const quick = new Set(quickTests(all));
  for (const file of [added, ...Object.values(guarantees).flat()]) assert.ok(quick.has(file), file);
  const skipped = [...groupsForCi(all).values()].flat().filter((file) => !quick.has(file));
  assert.ok(skipped.includes('test/simulation/swarm.test.ts'));
  assert.deepEqual(
    skipped.filter((file) => secondsOf(file) === 0 && !/^test\/(system|released)\//.test(file)),
    [],
  );
  const left = [...all.byGroup].filter(([, own]) => !own.some((file) => quick.has(file)));
  assert.deepEqual(
    left.map(([{ name }]) => name),
    ['released', 'system', 'release'],
  );
  assert.ok([...selectTests(all, ['system']).values()].flat().length > 0);
  const inCi = groupsForCi(all);
  assert.deepEqual(
    groups.filter((group) => !inCi.has(group)).map(({ name }) => name),
    ['release'],
  );
});

test('the quick run needs neither the Git history nor a registry to build a release', () => {
  const buildsRelease = /from '.*\/released\/(build|version|with-versions)\.ts'/;
  assert.match(read('recipes/reboot-coordinator/test/blocks-and-halts.test.ts'), buildsRelease);
  assert.deepEqual(
    quickTests(sortTests(files)).filter((file) => buildsRelease.test(read(file))),
    [],
  );
});

test('times.json names only existing files, so that a renamed slow file stays out of the quick run', () => {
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
