import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hostSigns } from '@lockstep/reboot-coordinator/internal/description';
import { Fleet, FleetKeys, statusOf } from '@lockstep/reboot-coordinator/internal/policy';
import { connectedAgent, soaked } from '../../../test/support/connected-agent.ts';
import { hostIconPaths, viewModelOf } from './fleet-view-model.ts';

const now = Date.UTC(2026, 4, 4, 12);

test('viewModelOf() sorts the hosts of a group by name, with numbers by value, and counts each state', () => {
  const fleet = new Fleet(new FleetKeys());
  const request = { at: now, reason: 'kernel', isAsking: true };
  for (const record of [
    { id: 'web-10' },
    { id: 'x', name: 'web-9', state: 'waiting', request },
    { id: 'web-2' },
    { id: 'db-1', group: 'db' },
  ]) {
    const whole = { group: 'web', via: 'agent', state: 'idle', since: now, ...soaked, ...record };
    if (record.id !== 'db-1')
      fleet.apply(fleet.keys.alive(record.id), JSON.stringify(connectedAgent), 1);
    fleet.apply(fleet.keys.host(record.id), JSON.stringify(whole), 1);
  }
  fleet.apply(fleet.keys.group('empty'), '{"limit":{"count":1}}', 2);
  const { groups, counts } = viewModelOf(fleet, statusOf(fleet, { now }));
  assert.deepEqual(
    groups.map(({ status, hosts }) => [status.name, ...hosts.map(({ id }) => id)]),
    [['db', 'db-1'], ['empty'], ['web', 'web-2', 'x', 'web-10']],
  );
  assert.deepEqual(Object.fromEntries(counts), { idle: 2, waiting: 1, down: 1, absent: 1 });
});

test('host signs have unique symbols', () => {
  assert.equal(
    new Set(Object.values(hostIconPaths)).size,
    hostSigns.length + ['at-risk', 'down'].length,
  );
});
