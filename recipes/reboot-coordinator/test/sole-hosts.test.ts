/** A group's only host leaves the first test of an update to a group with spare hosts. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectedAgent, soaked } from '../../../test/support/connected-agent.ts';
import { Fleet } from '../src/policy/fleet/fleet.ts';
import { FleetKeys } from '../src/policy/records/keys.ts';
import { whyNot } from '../src/policy/rules/decide-grants.ts';

const minuteMs = 60_000;
const now = Date.UTC(2027, 0, 4, 12);
const keys = new FleetKeys();
const own = (name, more) => ({
  limit: { count: 1 },
  canary: name,
  canaryForMs: 30 * minuteMs,
  ...more,
});
const request = { by: 'ann', reason: 'a sale', at: now };

const waiting = (update, minutes = 0) => ({
  state: 'waiting',
  request: { at: now - minutes * minuteMs, reason: 'an update', isAsking: true, ...update },
});
const kernel = { target: 'v2' };
const packages = (...names) => ({ packages: names });
const installed = (minutes, ...names) => ({
  running: { version: 'v1', since: 0 },
  installed: { at: now - minutes * minuteMs, packages: names },
});

/** Returns why db-1 is waiting, in a fleet with two web hosts. */
function reasonOf({ db, web = {}, records = {}, hosts = ['web-1', 'web-2'] }) {
  const fleet = new Fleet(keys);
  const all = { [keys.group('db')]: own('db'), [keys.group('web')]: own('web'), ...records };
  for (const [id, fields] of [['db-1', db], [hosts[0], web], ...hosts.slice(1).map((id) => [id])]) {
    const host = {
      id,
      group: id.split('-')[0],
      via: 'agent',
      state: 'idle',
      since: 0,
      version: 'v1',
    };
    all[keys.host(id)] = { ...host, ...soaked, ...fields };
    all[keys.alive(id)] = connectedAgent;
  }
  for (const [key, value] of Object.entries(all)) fleet.apply(key, JSON.stringify(value), 1);
  return whyNot(fleet, 'db-1', { now })[0].message;
}

const goes = /^it is next$/;
const mayGet = /only host, and a group with spare hosts may also get/;

for (const [what, fleet, expected] of [
  ['waits if it sees a kernel first', { db: waiting(kernel, 59) }, mayGet],
  ['waits if it sees a package first', { db: waiting(packages('libc=2'), 59) }, mayGet],
  ['goes ahead after an hour', { db: waiting(kernel, 60) }, goes],
  ['waits again for a newer kernel', { db: waiting({ ...kernel, changedAt: now }, 90) }, mayGet],
  ['goes ahead if no group has spare hosts', { db: waiting(kernel), hosts: ['web-1'] }, goes],
  ['goes ahead for an unnamed update', { db: waiting({ target: 'v1' }) }, goes],
  [
    'goes ahead if the group with spare hosts has no canary',
    { db: waiting(kernel), records: { [keys.group('web')]: { limit: { count: 1 } } } },
    goes,
  ],
  [
    'goes ahead if it is the canary for another group',
    { db: waiting(kernel), web: waiting(kernel), records: { [keys.group('web')]: own('db') } },
    goes,
  ],
  [
    "goes ahead at an operator's request if no other group has the update",
    { db: waiting(kernel), records: { [keys.now('db-1')]: request } },
    goes,
  ],
  [
    'keeps waiting for a group that has requested the kernel',
    { db: waiting(kernel, 90), web: waiting(kernel) },
    /only host, so group web tests v2 first$/,
  ],
  [
    'waits only for the packages that it shares',
    { db: waiting(packages('libc=2', 'redis=2'), 90), web: waiting(packages('libc=2', 'nginx=2')) },
    /group web tests libc=2 first$/,
  ],
  [
    'ignores other packages',
    { db: waiting(packages('redis=2'), 90), web: waiting(packages('nginx=2')) },
    goes,
  ],
  [
    'waits during the canary period of a shared package',
    { db: waiting(packages('libc=2'), 90), web: installed(29, 'libc=2') },
    /group web tests libc=2 first$/,
  ],
  [
    'follows as soon as the package has passed',
    { db: waiting(packages('libc=2')), web: installed(30, 'libc=2') },
    goes,
  ],
  [
    'names a pause in the other group',
    {
      db: waiting(kernel, 90),
      web: waiting(kernel),
      records: { [keys.groupPause('web')]: request },
    },
    /tests v2 first, but group "web" is paused by ann/,
  ],
  [
    'names a closed window in the other group',
    {
      db: waiting(kernel, 90),
      web: waiting(kernel),
      records: { [keys.group('web')]: own('web', { windows: ['Sun 02:00-04:00'] }) },
    },
    /tests v2 first, but .*window/,
  ],
]) {
  test(`a group's only host ${what}`, () => assert.match(reasonOf(fleet), expected));
}

const byDefault = (name, more) =>
  own(name, { canaryForMs: 60 * minuteMs, isDefaultCanary: true, isDefaultPeriod: true, ...more });
const closed = { windows: ['Sun 02:00-04:00'] };
const both = { db: waiting(kernel), web: waiting(kernel) };
const webFirst = /only host, so group web tests v2 first/;
const opened = (canaryForMs) => ({
  opened: { ...request, until: now + 90 * minuteMs, canaryForMs },
});

for (const [what, { ofDb, ofWeb = own('web'), records, ...fleet }, expected] of [
  ['lets a group with spare hosts go first', both, webFirst],
  ['waits if it sees an update first', { db: waiting(packages('libc=2'), 59) }, mayGet],
  ['goes ahead with its own update after an hour', { db: waiting(packages('redis=2'), 60) }, goes],
  ['goes ahead for an unnamed update', { db: waiting({ target: 'v1' }) }, goes],
  ['waits behind a pause', { ...both, records: { [keys.groupPause('web')]: request } }, /paused/],
  ['ignores a group whose window is closed', { ...both, ofWeb: own('web', closed) }, goes],
  ['does not wait for a closed group to ask', { db: both.db, ofWeb: own('web', closed) }, goes],
  [
    'waits for an opened group',
    { ...both, ofWeb: own('web', { ...closed, ...opened() }) },
    webFirst,
  ],
  [
    'waits for an open group beside a closed one',
    {
      ...both,
      hosts: ['app-1', 'app-2', 'web-1', 'web-2'],
      records: { [keys.group('app')]: own('app', closed) },
    },
    mayGet,
  ],
  [
    'waits while 46 minutes remain',
    { ...both, ofDb: { windows: ['daily 12:00-12:46'] } },
    webFirst,
  ],
  [
    'goes ahead in the last 45 minutes',
    { ...both, ofDb: { windows: ['daily 12:00-12:45'] } },
    goes,
  ],
  [
    'waits only as long as its opening says',
    { db: waiting(kernel, 5), ofDb: opened(5 * minuteMs) },
    goes,
  ],
  [
    "goes ahead at an operator's request",
    { ...both, records: { [keys.now('db-1')]: request } },
    goes,
  ],
  [
    'goes ahead in the last 45 minutes with a period of its own',
    {
      ...both,
      ofDb: { windows: ['daily 12:00-12:45'], canaryForMs: minuteMs, isDefaultPeriod: undefined },
    },
    goes,
  ],
  [
    'waits even if it is opened first, with a short period',
    { ...both, ofDb: opened(minuteMs) },
    webFirst,
  ],
  [
    'waits if both are opened with a short period',
    { ...both, ofDb: opened(minuteMs), ofWeb: own('web', opened(minuteMs)) },
    webFirst,
  ],
  [
    'waits only an hour for a group whose slot is taken by a host that is down',
    {
      db: waiting(kernel, 60),
      web: waiting(kernel),
      records: {
        [keys.host('web-0')]: { id: 'web-0', group: 'web', via: 'agent', state: 'idle', since: 0 },
      },
    },
    goes,
  ],
  ['lets another default canary go first', { ...both, ofWeb: byDefault('web') }, webFirst],
  [
    'follows once that canary has passed',
    {
      db: waiting(packages('libc=2')),
      web: installed(60, 'libc=2'),
      ofWeb: byDefault('web'),
    },
    goes,
  ],
]) {
  test(`with the default canary, a group's only host ${what}`, () => {
    const groups = { [keys.group('db')]: byDefault('db', ofDb), [keys.group('web')]: ofWeb };
    assert.match(reasonOf({ ...fleet, records: { ...groups, ...records } }), expected);
  });
}
