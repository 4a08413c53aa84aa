import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newHistory, restoredHistory, withTerm } from '../core/cluster/store-lineage.ts';
import { ancestorsAmong, type Lineage, relationOf } from './compare-backups.ts';

const history = withTerm({ ...newHistory, id: 'h' }, 1, 2);
const older: Lineage = { clusterId: '1', revision: 10, history };

/** Returns a backup after elections, each of which began at the given revision. */
function after(elections: number, revision: number): Lineage {
  let later = history;
  for (let count = 0; count < elections; count++) later = withTerm(later, 2 + count, revision);
  return { ...older, revision: 50, history: later };
}

test('elections alone never look like lost writes', () => {
  assert.deepEqual(
    [0, 31, 32, 100].map((elections) => relationOf(after(elections, 11), older)),
    ['continues', 'continues', 'distant', 'distant'],
  );
});

test('a leader that began before the end of the older backup shows lost writes', () => {
  for (const elections of [1, 100])
    assert.equal(relationOf(after(elections, 10), older), 'setBack');
  assert.equal(relationOf({ ...older, history: { ...history, id: 'other' } }, older), 'foreign');
});

test('a backup is an ancestor only if the store is known to be restored from its store', () => {
  const restored = { clusterId: '2', revision: 99, history: restoredHistory('1', history) };
  const emptied = { ...older, history: { ...history, id: 'empty' } };
  const stranger = { ...older, clusterId: '3' };
  assert.deepEqual(ancestorsAmong(restored, [older, stranger]), [older]);
  assert.deepEqual(ancestorsAmong(restored, [older, emptied]), []);
  assert.deepEqual(ancestorsAmong(emptied, [older]), []);
});
