import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextAgentStep } from './next-step.ts';

const slot = { id: '1', at: 0, startBy: 0, bootId: 'first' };

for (const [phase, inSameBoot, afterReboot] of [
  [{ kind: 'granted' }, 'begin', 'verify'],
  [{ kind: 'draining' }, 'drain', 'verify'],
  [{ kind: 'drained' }, 'drain', 'verify'],
  [{ kind: 'canceled' }, 'drain', 'verify'],
  [{ kind: 'rechecked' }, 'drain', 'verify'],
  [{ kind: 'installing' }, 'install', 'install'],
  [{ kind: 'installed' }, 'drain', 'verify'],
  [{ kind: 'rebooting' }, 'reboot', 'verify'],
  [{ kind: 'verifying' }, 'verify', 'verify'],
  [{ kind: 'broken' }, 'verify', 'verify'],
  [{ kind: 'overdue', step: 'draining' }, 'awaitShutdown', 'verify'],
  [{ kind: 'overdue', step: 'installing' }, 'install', 'install'],
  [{ kind: 'overdue', step: 'rebooting' }, 'awaitShutdown', 'verify'],
  [{ kind: 'overdue', step: 'verifying' }, 'verify', 'verify'],
]) {
  const name = Object.values(phase).join(' while ');
  test(`a host that is ${name} continues with "${inSameBoot}", and after a reboot with "${afterReboot}"`, () => {
    const stepIn = (bootId) => nextAgentStep({ ...phase, slot }, { bootId });
    assert.deepEqual([stepIn('first'), stepIn('second')], [inSameBoot, afterReboot]);
  });
}

test('a host falls back as long as it may, and is verified afterwards', () => {
  const phase = { kind: 'fallingBack', slot };
  assert.equal(nextAgentStep(phase, { bootId: 'second', mayFallBack: true }), 'fallBack');
  assert.equal(nextAgentStep(phase, { bootId: 'third', mayFallBack: false }), 'verify');
});
