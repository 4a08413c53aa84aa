import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cellWidths } from './column-widths.ts';

test('cellWidths truncates the widest columns first, and counts East Asian characters as two columns', () => {
  assert.equal(cellWidths([['ab', 'cd']], 11), undefined);
  assert.deepEqual(cellWidths([['ab', 'c'.repeat(30), 'd'.repeat(40)]], 10 + 2 + 24), [4, 14, 14]);
  assert.equal(cellWidths([['ab', 'c'.repeat(30), 'd'.repeat(40)]], 10 + 2 + 18), 'vertical');
  assert.equal(cellWidths([['配置', '']], 11), undefined);
  assert.deepEqual(cellWidths([['配置配置配置']], 14), [12]);
});
