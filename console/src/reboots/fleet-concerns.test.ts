import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Fleet, FleetKeys, statusOf } from '@lockstep/reboot-coordinator/internal/policy';
import { cardBodyLines } from '../../../test/support/card-text.ts';
import { connectedAgent, soaked } from '../../../test/support/connected-agent.ts';
import { fleetConcerns } from './fleet-concerns.ts';
import { awaitedBy, viewModelOf } from './fleet-view-model.ts';

const now = Date.UTC(2026, 4, 4, 12);

const agent = JSON.stringify(connectedAgent);

function titlesFor(cause: string, ageMs: number): string[] {
  const fleet = new Fleet(new FleetKeys());
  const unknownNeed = { since: now - ageMs, why: 'it says so', cause };
  const host = {
    id: 'a',
    group: 'web',
    via: 'agent',
    state: 'idle',
    since: now,
    unknownNeed,
    ...soaked,
  };
  fleet.apply(fleet.keys.group('web'), '{"limit":{"count":1}}', 1);
  fleet.apply(fleet.keys.host('a'), JSON.stringify(host), 1);
  fleet.apply(fleet.keys.alive('a'), agent, 1);
  return fleetConcerns(viewModelOf(fleet, statusOf(fleet, { now }))).map(({ title }) => title);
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
    write(keys.host(id), {
      id,
      group,
      via: 'agent',
      state: 'idle',
      since: now,
      ...soaked,
      ...fields,
    });
    fleet.apply(keys.alive(id), agent, 1);
  };
  for (const [id, fields] of Object.entries(hosts)) writeHost(id, fields);
  return { keys, write, writeHost, picture: () => viewModelOf(fleet, statusOf(fleet, { now })) };
}

const request = { at: now, reason: 'kernel', isAsking: true, target: 'v2' };
const waiting = { state: 'waiting', request };
const holding = { request, grant: { id: '1', at: now, startBy: now } };

function cardsOf(picture) {
  return fleetConcerns(picture).map((card) =>
    [
      card.title,
      card.detail,
      ...cardBodyLines(card),
      ...card.actions.map((action) => `action: ${action.title}`),
      card.override && `override: ${card.override.action.title}`,
    ].filter(Boolean),
  );
}

const failure = { at: now, reason: 'HTTP 500', version: 'v2' };
const stopBy = (...failures) => ({ at: now, reason: '1', failures });
const blockBy = (...failures) => ({
  by: 'coordinator',
  at: now,
  reason: '1',
  stop: stopBy(...failures),
});
const ofDb1 = { ...failure, host: 'db-1', group: 'db' };

test('one bad update is one card, which moves on to the next step and then clears', () => {
  const { keys, write, writeHost, picture } = fleetWith({
    'db-1': { ...holding, state: 'failed', failure, version: 'v2', unfit: 'HTTP 500' },
    'db-2': waiting,
    'web-1': waiting,
    'web-2': { state: 'done', version: 'v2' },
  });
  write(keys.versionPause('v2'), blockBy(ofDb1));
  write(keys.halt('db'), stopBy(ofDb1));
  const atRisk = 'At risk: web-2 already runs v2, and may fail too.';
  assert.deepEqual(cardsOf(picture()), [
    [
      'Host db-1 has failed on v2',
      'HTTP 500',
      atRisk,
      'Next: Repair db-1 and publish a fixed version, which will roll out automatically. Then resume group db.',
      'Impact: Version v2 is blocked, so db-2 and web-1 are waiting. The rollout is halted in group db.',
      'override: Unblock version v2',
    ],
  ]);
  writeHost('db-1', {});
  assert.deepEqual(cardsOf(picture()), [
    [
      'Group db is halted',
      'db-1 failed on v2: HTTP 500',
      atRisk,
      'Next: Publish a fixed version, which will roll out automatically. Then resume group db.',
      'Impact: Version v2 is blocked, so db-2 and web-1 are waiting.',
      'action: Resume group db',
      'override: Unblock version v2',
    ],
  ]);
  write(keys.halt('db'));
  assert.deepEqual(cardsOf(picture()), [
    [
      'Version v2 is blocked',
      'db-1 failed on v2: HTTP 500',
      atRisk,
      'Next: Publish a fixed version, which will roll out automatically.',
      'Impact: db-2 and web-1 are waiting for a fix.',
      'override: Unblock version v2',
    ],
  ]);
  for (const id of ['db-2', 'web-1'])
    writeHost(id, { ...waiting, request: { ...request, target: 'v3' } });
  assert.deepEqual(cardsOf(picture()), []);
  assert.deepEqual(picture().riskNotes, ['At risk: web-2 still runs the blocked version v2.']);
});

test('a halt that outlasts the fix asks only for the group to be resumed', () => {
  const fixed = { ...waiting, request: { ...request, target: 'v3' } };
  const { keys, write, writeHost, picture } = fleetWith({ 'db-1': {} });
  write(keys.versionPause('v2'), blockBy(ofDb1));
  write(keys.halt('db'), stopBy(ofDb1));
  assert.equal(
    cardsOf(picture())[0][2],
    'Next: Once a fixed version is published, resume group db.',
  );
  writeHost('db-1', fixed);
  assert.deepEqual(cardsOf(picture())[0].slice(2), [
    'Next: Version v3 is available instead. Resume group db.',
    'Impact: Version v2 is blocked. db-1 is waiting for the rollout to be resumed.',
    'action: Resume group db',
  ]);
});

test('a card names all of its failed hosts', () => {
  const failed = { ...holding, state: 'failed', failure };
  const { keys, write, picture } = fleetWith({ 'db-1': failed, 'web-1': failed });
  write(keys.versionPause('v2'), blockBy(ofDb1));
  assert.equal(cardsOf(picture())[0][0], 'Hosts db-1 and web-1 have failed on v2');
});

test('paused groups get one card while hosts wait for someone to resume them', () => {
  const { keys, write, picture } = fleetWith({ 'api-1': {}, 'db-1': waiting, 'web-1': waiting });
  const pause = { by: 'ann', reason: 'sale', at: now };
  write(keys.groupPause('api'), pause);
  write(keys.groupPause('db'), { ...pause, until: now + 60_000 });
  assert.deepEqual(cardsOf(picture()), []);
  for (const group of ['db', 'web']) write(keys.groupPause(group), pause);
  assert.deepEqual(cardsOf(picture()), [
    ['Groups db and web are paused', '2 hosts are waiting to reboot.'],
  ]);
});

test('a host that is back and soaking needs no repair', () => {
  const overdue = { ...holding, state: 'overdue', overdueIn: 'verifying', failure, version: 'v2' };
  const { keys, write, writeHost, picture } = fleetWith({ 'db-1': overdue, 'db-2': waiting });
  write(keys.versionPause('v2'), blockBy(ofDb1));
  const nextStep = () => cardsOf(picture())[0].find((line) => line.startsWith('Next'));
  assert.match(nextStep(), /^Next: It is back up, .* soak period\. Publish a fixed version/);
  writeHost('db-1', { ...overdue, unfit: 'HTTP 500' });
  assert.match(nextStep(), /^Next: Repair db-1 and publish/);
});

test('unrelated failures get a card each, and the newest comes first', () => {
  const earlier = { ...holding, state: 'failed', since: now - 1 };
  const { keys, write, picture } = fleetWith({
    'api-1': { ...earlier, failure: { at: now - 1, reason: 'no disk' } },
    'db-1': { ...holding, state: 'failed', failure },
    'web-1': { state: 'done', version: 'v2' },
  });
  write(keys.versionPause('v2'), blockBy(ofDb1));
  const [first, second, ...rest] = cardsOf(picture());
  assert.equal(first[0], 'Host db-1 has failed on v2');
  assert.deepEqual(second, [
    'Host api-1 has failed',
    'no disk',
    'Next: Fix the host or the check.',
  ]);
  assert.deepEqual(rest, []);
});

test('a halt without a block suggests pausing the version, and states each output once', () => {
  const { keys, write, picture } = fleetWith({ 'db-1': {}, 'db-2': {}, 'db-3': {} });
  const ofDb3 = { ...ofDb1, host: 'db-3', reason: 'timeout' };
  write(keys.halt('db'), stopBy(ofDb1, { ...ofDb1, host: 'db-2' }, ofDb3));
  assert.deepEqual(cardsOf(picture()), [
    [
      'Group db is halted',
      'db-1 and db-2 failed on v2: HTTP 500',
      'db-3 failed on v2: timeout',
      'Next: Fix the cause on db-1, db-2 and db-3. Then resume group db. If the update is the cause, run: lockstep reboot pause --os-version v2',
      'action: Resume group db',
    ],
  ]);
});

test('an update that only full disks have blocked needs space, not a fix', () => {
  const { keys, write, picture } = fleetWith({ 'db-1': waiting, 'db-2': waiting });
  const full = ['db-1', 'db-2'].map((host) => ({ ...ofDb1, host, isLocal: true }));
  const nextStep = () => cardsOf(picture())[0].find((line) => line.startsWith('Next'));
  write(keys.versionPause('v2'), blockBy(...full));
  assert.equal(nextStep(), 'Next: Free up disk space on db-1 and db-2, and unblock the update.');
  write(keys.versionPause('v2'), blockBy(full[0], { ...ofDb1, host: 'db-2' }));
  assert.match(nextStep(), /^Next: Publish a fixed version/);
});

test('a group with hosts at risk leads the healthy ones, and those hosts are not done', () => {
  const { keys, write, picture } = fleetWith({
    'api-1': { state: 'done', version: 'v1' },
    'web-1': { state: 'done', version: 'v1' },
    'web-2': { state: 'done', version: 'v2' },
  });
  const order = () => picture().groups.flatMap(({ hosts }) => hosts.map(({ id }) => id));
  assert.deepEqual(order(), ['api-1', 'web-1', 'web-2']);
  write(keys.versionPause('v2'), blockBy(ofDb1));
  assert.deepEqual(order(), ['web-1', 'web-2', 'api-1']);
  assert.deepEqual(Object.fromEntries(picture().counts), { done: 2, 'at-risk': 1 });
});

test('a waiting host names its limit, and a group with a free slot says why it waits', () => {
  const { keys, write, picture } = fleetWith({
    'db-1': { ...holding, state: 'rebooting' },
    'db-2': waiting,
    'web-1': waiting,
  });
  write(keys.fleet, { limit: { count: 1 } });
  const { status, groups } = picture();
  assert.deepEqual(status.hosts.map(awaitedBy), [undefined, 'the group limit', 'the fleet limit']);
  assert.deepEqual(
    groups.map(({ slots }) => slots),
    ['1 of 1 slot in use', '0 of 1 slot in use; waiting because the fleet has 1 of 1 slots in use'],
  );
});
