import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatWide } from './report.ts';

test('the worst ratio comes first, however short its operation', () => {
  const common = { through: 'Go', baseline: 'etcd' };
  const table = formatWide([
    { ...common, operation: 'backup', ms: 3_456.7, baselineMs: 4_000 },
    { ...common, operation: 'put', ms: 0.5, baselineMs: 0.2 },
  ]);
  const cells = table.split('\n').map((line) => line.split('|').map((cell) => cell.trim()));
  assert.deepEqual(
    cells.slice(3).map((line) => line.slice(1, -1)),
    [
      ['put', 'Go', '0.5', 'etcd', '0.2', '2.5'],
      ['backup', 'Go', '3,460', 'etcd', '4,000', '0.864'],
    ],
  );
});
