import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCell } from './matrix.ts';
import { SimProxy } from './proxy.ts';

test('clients recover in time even if the proxy picks the frozen member whenever it may', async (t) => {
  const { pick } = SimProxy.prototype;
  t.mock.method(SimProxy.prototype, 'pick', function (...args) {
    const draws = Array.from({ length: 50 }, () => pick.apply(this, args));
    return draws.find(({ host }) => host.isPaused) ?? draws[0];
  });
  for (const platform of ['Node', 'browser']) {
    const cell = { platform, fault: 'frozen', role: 'leader', route: 'TCP proxy' };
    assert.deepEqual((await runCell(cell, 1)).violations, []);
  }
});
