import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { connectedAgent, soaked } from '../../../../../test/support/connected-agent.ts';
import { statusOf } from '../diagnosis/status.ts';
import { FleetKeys } from '../records/keys.ts';
import { Fleet } from './fleet.ts';

const now = Date.UTC(2026, 4, 4, 12);

test('a fleet has the same state for every order in which its records are read', async () => {
  const keys = new FleetKeys();
  const order = JSON.stringify({ by: 'ann', reason: 'holiday', at: now });
  const host = (id: string, group: string): string =>
    JSON.stringify({
      id,
      group,
      via: 'agent',
      state: 'waiting',
      since: now,
      request: { at: now, reason: 'kernel', isAsking: true },
      ...soaked,
    });
  const records: [string, string][] = [
    [keys.alive('a'), JSON.stringify(connectedAgent)],
    [keys.halt('web'), '{}'],
    [keys.failure('web', 'g1'), JSON.stringify({ host: 'b', group: 'web', at: now, reason: 'x' })],
    [keys.group('db'), '{"limit":{"count":1},"gapMs":60000}'],
    [keys.group('web'), '{"limit":{"count":1}}'],
    [keys.host('a'), host('a', 'web')],
    [keys.host('b'), host('b', 'web')],
    [keys.host('c'), host('c', 'nowhere')],
    [keys.groupPause('db'), order],
    [keys.groupPause('gone'), order],
    [keys.hostPause('b'), order],
    [keys.pace('db'), JSON.stringify({ grantedAt: now })],
  ];
  const statusIn = (read: readonly [string, string][]) => {
    const fleet = new Fleet(keys);
    for (const [key, value] of read)
      fleet.apply(
        key,
        value,
        records.findIndex(([k]) => k === key),
      );
    return statusOf(fleet, { now });
  };
  const one = statusIn(records);
  const named = one.groups.map(({ name, isHalted, paused, waitReasons }) => [
    name,
    isHalted,
    paused?.by,
    ...waitReasons.map(({ kind }) => kind),
  ]);
  assert.deepEqual(named, [
    ['db', false, 'ann', 'paused', 'gap'],
    ['nowhere', false, undefined, 'undeclared_group'],
    ['web', true, undefined, 'halted', 'full'],
  ]);
  await fc.assert(
    fc.property(fc.shuffledSubarray(records, { minLength: records.length }), (read) => {
      assert.deepEqual(statusIn(read), one);
    }),
  );
});
