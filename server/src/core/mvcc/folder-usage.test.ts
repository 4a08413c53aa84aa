import assert from 'node:assert/strict';
import { test } from 'node:test';
import { write } from '../../../test/support/store-requests.ts';
import { Random } from '../base/random.ts';
import { Archive } from './archive.ts';
import { measureUsage } from './folder-usage.ts';
import { MvccStore } from './store.ts';
import { YieldBudget } from './yield-budget.ts';

const everyKey = [{ key: '\0', rangeEnd: '\0' }];

function open() {
  const [store, archive] = [new MvccStore(), new Archive()];
  const put = (key, value = '') => write(store, (txn) => txn.put({ key, value, lease: '0' }));
  const remove = (key) => write(store, (txn) => txn.deleteRange({ key, rangeEnd: '' }));
  const archiveAll = () => {
    const request = { revision: store.revision, stepsMax: Infinity, bytesMax: 2 ** 30 };
    Array.from(archive.run(store, request, new YieldBudget(1_000)));
    while (store.hasGarbage) store.sweep(1_000);
  };
  const measure = (prefix = '', ranges = everyKey, paused = () => {}) => {
    const steps = measureUsage({ store, archive }, prefix, ranges);
    for (let pauses = 0; ; pauses++) {
      const step = steps.next();
      if (step.done) return { pauses, ...step.value };
      paused();
    }
  };
  return { store, archive, put, remove, archiveAll, measure };
}

const sizeOf = ({ bytes, historyBytes }) => bytes + historyBytes;

test('the sums are what the quota counts, and each folder has its own share', () => {
  const random = new Random(1);
  const { store, archive, put, remove, archiveAll, measure } = open();
  for (let round = 0; round < 4; round++) {
    if (round > 0) archiveAll();
    for (let left = 2_000; left > 0; left--) {
      const key = `f${random.below(70)}${random.oneIn(9) ? '-' : '/'}${random.below(30)}`;
      if (random.oneIn(3)) remove(key);
      else put(key, 'x'.repeat(random.below(500)));
    }
    const { total, folders, otherFolderCount } = measure();
    assert.deepEqual(
      [total.keys, total.bytes, sizeOf(total)],
      [store.keys, store.liveBytes, store.stateBytes + archive.bytes],
    );
    const largest = Array.from({ length: 70 }, (_, at) => `f${at}/`)
      .toSorted()
      .map((key) => [key, sizeOf(measure(key, [{ key, rangeEnd: key.replace('/', '0') }]).total)])
      .toSorted((left, right) => right[1] - left[1]);
    assert.deepEqual(
      folders.map(({ folder, usage }) => [folder, sizeOf(usage)]),
      largest.slice(0, 50),
    );
    assert.equal(otherFolderCount, 20);
  }
  assert.ok(archive.bytes > 0);
});

test('the newest key reveals a leak of small folders, or of keys without a folder', () => {
  const { put, measure } = open();
  for (let at = 0; at < 60; at++) put(`service-${at}/settings`, 'x'.repeat(1_000));
  for (let at = 300; at > 0; at--) for (const key of [`job-${at}/state`, `token:${at}`]) put(key);
  for (let at = 0; at < 60; at++) put(`service-${at}/settings`, 'only changed');
  const { otherFolders, directKeys } = measure();
  assert.deepEqual([otherFolders.keys, otherFolders.newestKey], [310, 'job-1/state']);
  assert.deepEqual([directKeys.keys, directKeys.newestKey], [300, 'token:1']);
});

for (const [shape, count, keyAt] of [
  ['folders', 10_000, (at) => `${at}/key`],
  ['keys in one folder', 10_000, (at) => `a/${at}`],
  ['versions of one key', 10_000, () => 'counter'],
  ['long keys', 50, (at) => `${'k'.repeat(60_000)}${at}`],
]) {
  test(`counting many ${shape} pauses often`, () => {
    const { put, measure } = open();
    for (let at = 0; at < count; at++) put(keyAt(at));
    const { pauses } = measure();
    assert.ok(pauses >= 9, `${pauses} pauses`);
  });
}

test('writes and compactions during the pauses neither repeat nor hide an untouched key', () => {
  const { put, remove, archiveAll, measure } = open();
  for (let at = 0; at < 3_000; at++) for (const folder of 'abc') put(`${folder}/${at}`);
  let next = 0;
  const { folders } = measure('', everyKey, () => {
    for (const end = next + 200; next < end; next++) {
      remove(`a/${next}`);
      put(`c/${next}`, 'new');
    }
    archiveAll();
  });
  const keys = Object.fromEntries(folders.map(({ folder, usage }) => [folder, usage.keys]));
  assert.deepEqual([folders.length, keys['b/'], keys['c/']], [3, 3_000, 3_000]);
});
