import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectedAgent, soaked } from '../../../../../test/support/connected-agent.ts';
import { Fleet } from '../fleet/fleet.ts';
import { availabilityOf } from '../fleet/fleet-host.ts';
import { FleetKeys } from '../records/keys.ts';
import { type Problem, problemText } from './host-problems.ts';
import { isDown } from './host-view.ts';
import { statusOf } from './status.ts';

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;
const now = Date.UTC(2026, 4, 4, 12);
const keys = new FleetKeys();

const request = { at: now, reason: 'kernel', isAsking: true };
const waiting = { state: 'waiting', request };
const holding = { request, grant: { id: '1', at: now, startBy: now } };
const failure = { at: now, reason: 'no network' };
const away = { alive: null };
const left = { ...away, leftAt: now };
const starting = { alive: { session: 'new' } };

/** The fields of a host's record, and under `alive` those of its agent's, or null for no agent. */
type Host = Readonly<Record<string, unknown>> & { readonly alive?: object | null };

/** Returns a fleet whose hosts are h0, h1 and so on, in the group web with a limit of 1. */
function fleetOf(hosts: readonly Host[], others: Readonly<Record<string, object>> = {}): Fleet {
  const fleet = new Fleet(keys);
  const write = (key: string, value: object) => fleet.apply(key, JSON.stringify(value), 1);
  write(keys.group('web'), { limit: { count: 1 } });
  for (const [at, { alive, ...fields }] of hosts.entries()) {
    const id = `h${at}`;
    const usual = { id, group: 'web', via: 'agent', state: 'idle', since: now, ...soaked };
    write(keys.host(id), { ...usual, ...fields });
    if (alive !== null) write(keys.alive(id), { ...connectedAgent, ...alive });
  }
  for (const [key, value] of Object.entries(others)) write(key, value);
  return fleet;
}

/** Lists the kinds. A `!` marks those that need an operator. */
function kindsOf(problems: readonly Problem[] = []): string {
  return problems.map(({ kind, needsPerson }) => kind + (needsPerson ? '!' : '')).join(' ');
}

function withUnknownNeed(cause: string | undefined, ageMs = 0): Host {
  return { unknownNeed: { since: now - ageMs, why: 'it says so', cause } };
}

function refused(clone?: object): Host {
  return { refusedAt: now, refused: [{ at: now, why: 'it differs', bootId: 'c', clone }] };
}

const twin = { name: 'twin', seenAt: now };
const fleetLock = { ...away, via: 'fleetlock' };

const ofHosts: readonly (readonly [string, Host, kinds: string, 'down'?])[] = [
  ['is idle', {}, ''],
  ['waits', waiting, ''],
  ['reboots', { ...holding, ...away, state: 'rebooting' }, 'absent'],
  [
    'is not healthy yet after its reboot',
    { ...holding, state: 'verifying', unfit: 'x' },
    'unhealthy',
  ],
  ['has failed with its slot', { ...holding, state: 'failed', failure }, 'failed!', 'down'],
  ['has failed and serves', { state: 'failed', failure }, 'failed!'],
  ['failed at an earlier reboot', { state: 'done', failure }, ''],
  ['is overdue', { ...holding, ...away, state: 'overdue', failure }, 'overdue! absent', 'down'],
  ['has lost its agent', away, 'absent!', 'down'],
  ['has left', left, 'left', 'down'],
  ['has left with a failing check', { ...left, ...waiting, unfit: 'x' }, 'left', 'down'],
  ['is about to leave', { leftAt: now }, ''],
  ['has a failing check', { unfit: 'x' }, 'unhealthy!', 'down'],
  ['has a new agent', starting, 'starting', 'down'],
  ['has no checks', { alive: { hasChecks: false } }, 'no-checks'],
  ['only checks a supervisor', { alive: { supervisor: 'docker.service' } }, 'no-checks'],
  ['reboots in a loop', { loop: { cause: 'kernel', boots: 3 } }, 'quarantined!'],
  ['has rebooted twice for one cause', { loop: { cause: 'kernel', boots: 2 } }, ''],
  ['has refused a machine', refused(), 'refused!'],
  ['has a clone', refused(twin), 'clone!'],
  ['had a clone', refused({ ...twin, seenAt: now - dayMs }), ''],
  ['is gone and has a clone', { ...refused(twin), ...away }, 'refused! absent!', 'down'],
  ['has a broken source', withUnknownNeed(undefined), 'cannot-tell!'],
  ['has begun to install', withUnknownNeed('installing', 59 * minuteMs), 'cannot-tell'],
  ['installs for an hour', withUnknownNeed('installing', 60 * minuteMs), 'cannot-tell!'],
  ['runs an old kernel', withUnknownNeed('outdated'), 'outdated!'],
  ['waits for its balancer', withUnknownNeed('no-balancer'), 'no-balancer'],
  ['gave its slot back', { ...waiting, request: { ...request, gaveBack: 'x' } }, 'gave-back!'],
  ['waits for a week', { ...waiting, request: { ...request, at: now - 7 * dayMs } }, 'long-wait!'],
  ['used FleetLock 60 days ago', { ...fleetLock, since: now - 60 * dayMs }, ''],
  ['used FleetLock 61 days ago', { ...fleetLock, since: now - 61 * dayMs }, 'silent!'],
];

for (const [what, host, kinds, down] of ofHosts) {
  test(`a host that ${what} has the problems [${kinds}], and is ${down ?? 'not down'}`, () => {
    const fleet = fleetOf([host]);
    const status = statusOf(fleet, { now }).hosts[0] ?? assert.fail();
    assert.equal(kindsOf(status.problems), kinds);
    assert.equal(isDown(status), down !== undefined);
    assert.equal(
      availabilityOf(fleet.hosts.get('h0') ?? assert.fail()) === 'lost',
      down !== undefined,
    );
  });
}

const ofGroups: readonly (readonly [string, Fleet, kinds: string])[] = [
  ['moves', fleetOf([waiting, {}]), ''],
  ['has a host down, and none that waits', fleetOf([away, {}]), ''],
  ['waits for a host that is down', fleetOf([away, waiting]), 'stands-still!'],
  ['waits for a new agent', fleetOf([starting, waiting]), 'stands-still'],
  ['waits for a host that has left', fleetOf([left, waiting]), ''],
  ['has lost the only host that waited', fleetOf([{ ...left, ...waiting, unfit: 'x' }]), ''],
  [
    'has one host left and one down',
    fleetOf([{ ...left, ...waiting }, away, waiting]),
    'stands-still!',
  ],
  ['has one host left and one new', fleetOf([left, starting, waiting]), 'stands-still'],
  ['is halted', fleetOf([{}], { [keys.halt('web')]: {} }), 'halted!'],
  ['is not declared', fleetOf([{ group: 'db' }]), 'undeclared!'],
];

for (const [what, fleet, kinds] of ofGroups) {
  test(`a group that ${what} has the problems [${kinds}]`, () => {
    assert.equal(kindsOf(statusOf(fleet, { now }).groups[0]?.problems), kinds);
  });
}

test('a fleet reports a problem for a blocked version and for an unreadable record', () => {
  const fallback = { ...failure, host: 'h0', group: 'web', version: 'v2', isFallback: true };
  const fleet = fleetOf([{}], { [keys.failure('web', '1')]: fallback, [keys.host('odd')]: {} });
  assert.equal(kindsOf(statusOf(fleet, { now }).problems), 'version-blocked stands-still!');
});

test('a block lists its hosts by name, and suggests a newer update before resume', () => {
  const failed = { ...failure, host: 'h0', group: 'web', version: 'v2', packages: ['ssl=2'] };
  const stop = { at: now, reason: '1 failure (h0: no network)', failures: [failed] };
  const hold = { by: 'coordinator', at: now, reason: stop.reason, stop };
  const installing = { ...waiting, request: { ...request, packages: failed.packages } };
  const fleet = fleetOf([{ name: 'web-1' }, installing], {
    [keys.versionPause('v2')]: hold,
    [keys.halt('web')]: stop,
  });
  const { problems = [], versionWaitReasons, groups, hosts } = statusOf(fleet, { now });
  const text =
    'web-1 has failed (no network); a newer version will roll out automatically; ' +
    'to retry this one, run: lockstep reboot resume --os-version v2';
  assert.deepEqual(problems.map(problemText), [text]);
  assert.equal(versionWaitReasons?.[0]?.message, `version v2 is blocked: ${text}`);
  assert.equal(hosts[0]?.whyNot?.[0]?.message, `the update to ssl=2 is blocked: ${text}`);
  assert.match(
    groups[0]?.problems?.[0]?.why ?? '',
    /halted: web-1 has failed on v2 \(no network\)/,
  );
});

test('the problems of a host read the same a minute later', () => {
  const fleet = fleetOf(ofHosts.map(([, host]) => host));
  const wordsAt = (at: number) =>
    statusOf(fleet, { now: at }).hosts.map(({ problems = [] }) =>
      problems.map(({ why, remedy, since }) => [why, remedy, since]),
    );
  assert.deepEqual(wordsAt(now + 2 * minuteMs), wordsAt(now + minuteMs));
});
