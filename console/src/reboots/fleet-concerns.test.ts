import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Fleet, FleetKeys, statusOf } from '@lockstep/reboot-coordinator/internal/policy';
import { fleetConcerns } from './fleet-concerns.ts';
import { limitOf, viewModelOf } from './fleet-view-model.ts';

const now = Date.UTC(2026, 4, 4, 12);

const agent = '{"bootId":"b","instance":"i","tellsFaults":true}';

function titlesFor(cause: string, ageMs: number): string[] {
  const fleet = new Fleet(new FleetKeys());
  const unknownNeed = { since: now - ageMs, why: 'it says so', cause };
  const host = { id: 'a', group: 'web', via: 'agent', state: 'idle', since: now, unknownNeed };
  fleet.apply(fleet.keys.group('web'), '{"limit":{"count":1}}', 1);
  fleet.apply(fleet.keys.host('a'), JSON.stringify(host), 1);
  fleet.apply(fleet.keys.alive('a'), agent, 1);
  return fleetConcerns(viewModelOf(statusOf(fleet, { now }))).map(({ title }) => title);
}

test('a host that cannot tell needs attention only when the webhook is told, too', () => {
  assert.deepEqual(titlesFor('unanswered', 0), []);
  assert.deepEqual(titlesFor('installing', 60_000), []);
  assert.deepEqual(titlesFor('installing', 3_600_000), [
    'Host a cannot tell whether it needs a reboot',
  ]);
});

test('an old kernel and a missing balancer have the same names as in the CLI', () => {
  assert.deepEqual(titlesFor('outdated', 0), ['Host a is not patched']);
  assert.deepEqual(titlesFor('no-balancer', 3_600_000), ['Host a cannot be drained']);
});

function fleetWith(hosts: Readonly<Record<string, object>>) {
  const fleet = new Fleet(new FleetKeys());
  const { keys } = fleet;
  const write = (key: string, value?: object) => fleet.apply(key, JSON.stringify(value), 1);
  const writeHost = (id: string, fields: object) => {
    const group = id.split('-')[0] ?? '';
    write(keys.group(group), { limit: { count: 1 } });
    write(keys.host(id), { id, group, via: 'agent', state: 'idle', since: now, ...fields });
    fleet.apply(keys.alive(id), agent, 1);
  };
  for (const [id, fields] of Object.entries(hosts)) writeHost(id, fields);
  return { keys, write, writeHost, picture: () => viewModelOf(statusOf(fleet, { now })) };
}

const request = { at: now, reason: 'kernel', isAsking: true, target: 'v2' };
const waiting = { state: 'waiting', request };
const holding = { request, grant: { id: '1', at: now, startBy: now } };

test('one bad update is one card, which moves on to the next step and then clears', () => {
  const failure = { at: now, reason: 'HTTP 500', version: 'v2' };
  const { keys, write, writeHost, picture } = fleetWith({
    'db-1': { ...holding, state: 'failed', failure },
    'db-2': waiting,
    'web-1': waiting,
  });
  const stop = { at: now, reason: '1', failures: [{ ...failure, host: 'db-1', group: 'db' }] };
  write(keys.versionPause('v2'), { by: 'coordinator', at: now, reason: '1', stop });
  write(keys.breaker('db'), stop);
  const cards = () =>
    fleetConcerns(picture()).map(({ title, detail, actions }) => [
      title,
      detail,
      actions[0]?.title,
    ]);
  assert.deepEqual(cards(), [
    [
      'Host db-1 has failed on v2',
      'HTTP 500. Version v2 is blocked. The rollout is halted in group db. This also affects db-2 and web-1.',
      undefined,
    ],
  ]);
  writeHost('db-1', {});
  assert.deepEqual(cards(), [
    [
      'Group db is halted',
      'The rollout in group "db" is halted: db-1 has failed on v2 (HTTP 500). Version v2 is blocked. This affects db-2 and web-1.',
      'Resume group db',
    ],
  ]);
  write(keys.breaker('db'));
  assert.deepEqual(cards(), [
    [
      'Version v2 is blocked',
      'db-1 has failed (HTTP 500). A newer version will roll out automatically. This affects db-2 and web-1.',
      'Unblock version v2',
    ],
  ]);
  for (const id of ['db-2', 'web-1'])
    writeHost(id, { ...waiting, request: { ...request, target: 'v3' } });
  assert.deepEqual(cards(), []);
});

test('a waiting host names its limit, and a group with a free slot says why it waits', () => {
  const { keys, write, picture } = fleetWith({
    'db-1': { ...holding, state: 'rebooting' },
    'db-2': waiting,
    'web-1': waiting,
  });
  write(keys.fleet, { limit: { count: 1 } });
  const { status, groups } = picture();
  assert.deepEqual(status.hosts.map(limitOf), [undefined, 'the group limit', 'the fleet limit']);
  assert.deepEqual(
    groups.map(({ slots }) => slots),
    ['1 of 1 slot in use', '0 of 1 slot in use; waiting because the fleet has 1 of 1 slots in use'],
  );
});
