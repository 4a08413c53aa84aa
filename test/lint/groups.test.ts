import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  defaultGroups,
  type Group,
  groups,
  groupsForCi,
  isListed,
  selectTests,
  sortTests,
} from '../runner/groups.ts';
import { files } from './sources.ts';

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

test('isListed matches the whole name of a file', () => {
  assert.equal(isListed('test/system/cluster/leases.test.ts', 'timed'), true);
  assert.equal(isListed('test/system/no-leases.test.ts', 'timed'), false);
  assert.equal(isListed('test/system/always/leases.test.ts', 'timed'), false);
});

test('a run without arguments skips only slow files and the groups that run on request', () => {
  const all = sortTests(files);
  const quick = new Set([...defaultGroups(all).values()].flat());
  const skipped = [...groupsForCi(all).values()].flat().filter((file) => !quick.has(file));
  assert.ok(skipped.includes('test/simulation/swarm.test.ts'));
  assert.deepEqual(
    skipped.filter((file) => !isListed(file, 'slow') && !file.startsWith('test/system/')),
    [],
  );
  const left = [...all.byGroup.keys()].filter((group) => !defaultGroups(all).has(group));
  assert.deepEqual(
    left.map(({ name }) => name),
    ['system', 'release'],
  );
  assert.ok(selectTests(all, ['system']).get(left[0] as Group)?.length);
  const inCi = groupsForCi(all);
  assert.deepEqual(
    left.filter((group) => !inCi.has(group)).map(({ name }) => name),
    ['release'],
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
