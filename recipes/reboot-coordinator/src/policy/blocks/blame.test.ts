import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blame } from './blame.ts';

const dayMs = 24 * 3_600_000;
const at = 100 * dayMs;
const idle = {
  id: 'a',
  group: 'web',
  via: 'agent',
  version: 'v2',
  earlier: [{ version: 'v1', ms: 0 }],
  phase: { kind: 'done', since: 0 },
  health: { kind: 'healthy', session: 's' },
};
const afterKernel = { ...idle, updatedAt: at - dayMs, kernelChangedAt: at - dayMs };
const afterLibc = { ...afterKernel, kernelChangedAt: at - 3 * dayMs };
const longAgo = { ...idle, updatedAt: at - 8 * dayMs };
const canary = { ...idle, canaryPeriod: { version: 'v2', isNewKernel: true, forMs: 1 } };
const unhealthyCanary = {
  ...idle,
  canaryPeriod: { ...canary.canaryPeriod, unhealthySince: at - 1 },
};
const suspect = { ...idle, canaryPeriod: { ...canary.canaryPeriod, isSuspect: true } };
const verifying = (slot, origin = 'source') => ({
  ...idle,
  phase: { kind: 'verifying', since: at, request: { origin }, slot: { id: '1', ...slot } },
});

const started = (reboot, booted = 'v2') => ({ kind: 'started', reboot, booted });
const failed = { kind: 'slot-failed', reason: 'red' };
const unhealthy = { kind: 'unhealthy', reason: 'red' };
const removed = (isAlive) => ({ kind: 'removed', isAlive });

/** The last two columns: what is blamed, and whether a pause of the host excuses it. */
const cases = [
  ['a failure on a new kernel', verifying({ version: 'v1' }), failed, 'new kernel v2', true],
  ['a failure after a library', verifying({ version: 'v2' }), failed, 'v2', true],
  [
    'a failure after packages',
    verifying({ version: 'v2', installed: ['a=1'] }),
    failed,
    'a=1',
    true,
  ],
  [
    'a failure after a requested reboot',
    verifying({ version: 'v2' }, 'operator'),
    failed,
    'the group',
    true,
  ],
  [
    'a host that was failing before',
    verifying({ version: 'v1', wasUnhealthy: true }),
    failed,
    'nothing',
    true,
  ],
  [
    'a failed trial boot',
    verifying({ version: 'v1' }),
    { ...failed, kind: 'trial-failed' },
    'new kernel v2',
    false,
  ],
  ['a failing canary', unhealthyCanary, unhealthy, 'new kernel v2', true],
  ['a failing host after its canary period', afterKernel, unhealthy, 'nothing', true],
  ['a crash after a kernel', afterKernel, started('unexplained'), 'new kernel v2', true],
  ['a crash after a library', afterLibc, started('unexplained'), 'v2', true],
  ['a crash after more than a week', longAgo, started('unexplained'), 'nothing', true],
  ['a manual reboot', afterKernel, started('manual'), 'nothing', true],
  ['a boot into a new version', afterKernel, started('unexplained', 'v3'), 'nothing', true],
  ['a rollback', afterKernel, started('manual', 'v1'), 'new kernel v2', false],
  ['a downgrade', idle, { kind: 'downgraded', packages: ['a=1'] }, 'a=1', false],
  ['the removal of a healthy canary', canary, removed(true), 'nothing', true],
  [
    'the removal of a stopped canary',
    { ...canary, stoppedAt: at },
    removed(false),
    'nothing',
    true,
  ],
  ['the removal of a frozen canary', canary, removed(false), 'new kernel v2', true],
  ['the removal of a failing canary', unhealthyCanary, removed(true), 'new kernel v2', true],
  ['the removal of a canary that needed a reboot', suspect, removed(true), 'new kernel v2', true],
  [
    'the release of a lost host',
    verifying({ version: 'v1' }),
    { kind: 'released', isAlive: false },
    'new kernel v2',
    true,
  ],
];

function blamed(failure): string {
  if (failure === undefined) return 'nothing';
  return `${failure.isNewKernel ? 'new kernel ' : ''}${failure.version ?? 'the group'}`;
}

for (const [what, host, event, expected, isExcused] of cases) {
  test(`${what} blames ${expected}`, () => {
    assert.equal(blamed(blame(host, event, { at })), expected);
    const ifPaused = blamed(blame(host, event, { at, isPaused: true }));
    assert.equal(ifPaused, isExcused ? 'nothing' : expected);
  });
}
