import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RowLayout } from './row-layout.ts';

test('a tall row moves the rows below it, until it shrinks again', () => {
  const layout = new RowLayout(() => 40);
  layout.setHeight(1, 100);
  assert.deepEqual(
    [0, 1, 2, 3].map((at) => layout.topOf(at)),
    [0, 40, 140, 180],
  );
  assert.deepEqual(
    [0, 39, 40, 139, 140, 180].map((top) => layout.indexAt(top)),
    [0, 0, 1, 1, 2, 3],
  );
  layout.setHeight(1, 40);
  assert.deepEqual([layout.topOf(3), layout.indexAt(139)], [120, 3]);
});
