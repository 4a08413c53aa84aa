import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasLabels, parseLabels, showLabels } from './labels.ts';

test('labels are parsed at the first =, and a host needs all of them', () => {
  const labels = parseLabels(['rack=r7', 'app.example/role=db=main']);
  assert.equal(showLabels(labels), 'rack=r7, app.example/role=db=main');
  assert.ok(hasLabels({ labels }, { rack: 'r7' }));
  assert.ok(!hasLabels({ labels }, { rack: 'r7', floor: '2' }));
  assert.ok(!hasLabels({}, { rack: 'r7' }));
});

test('a label without a value, a label with spaces in its name and a repeated label are refused', () => {
  for (const text of ['rack', 'rack=', '=r7', 'a rack=r7']) {
    assert.throws(() => parseLabels([text]), /is not a valid label; use NAME=VALUE/, text);
  }
  assert.throws(
    () => parseLabels(['rack=r7', 'rack=r8']),
    /label rack is specified more than once/,
  );
});
