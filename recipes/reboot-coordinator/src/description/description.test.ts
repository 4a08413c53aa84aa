import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectedAgent } from '../../../../test/support/connected-agent.ts';
import { type FleetStatus, statusOf } from '../policy/diagnosis/status.ts';
import type { HostRecord } from '../policy/documented/records.ts';
import { Fleet } from '../policy/fleet/fleet.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import { openingText, unknownGroupText } from './format-group.ts';
import { historyLine, historySentence, logLine } from './format-history.ts';
import { reasonText, retryWaitOf, waitEndText } from './format-host.ts';
import { hostLines } from './format-host-details.ts';
import { durationOption, roundedDuration, utcTime } from './format-time.ts';
import { marksOf } from './host-badges.ts';
import { StatusChanges } from './status-changes.ts';

const now = Date.UTC(2026, 4, 4, 12);
const keys = new FleetKeys();
const request = { at: now, reason: 'kernel', isAsking: true };
const pause = JSON.stringify({ by: 'ann', reason: 'the sale', at: now });

function statusFrom(
  hosts: readonly Partial<HostRecord>[],
  others: Readonly<Record<string, string>> = {},
): FleetStatus {
  const fleet = new Fleet(keys);
  for (const host of hosts) {
    const record = { group: 'web', via: 'fleetlock', state: 'idle', since: now, ...host };
    fleet.apply(keys.host(host.id ?? ''), JSON.stringify(record), 1);
  }
  for (const [key, value] of Object.entries(others)) fleet.apply(key, value, 2);
  return statusOf(fleet, { now });
}

test('marksOf returns whether a host is absent, paused or quarantined', () => {
  const grant = { id: '1', at: now, startBy: now };
  const { hosts } = statusFrom(
    [
      { id: 'a', via: 'agent', state: 'waiting', request, loop: { cause: 'kernel', boots: 3 } },
      { id: 'b', via: 'agent', state: 'done' },
      { id: 'c' },
      { id: 'd', via: 'agent', state: 'rebooting', request, grant },
      { id: 'e', via: 'agent', state: 'overdue', request, grant },
    ],
    { [keys.hostPause('a')]: pause, [keys.alive('b')]: JSON.stringify(connectedAgent) },
  );
  assert.deepEqual(
    hosts.map((host) => [host.id, host.state, ...marksOf(host)]),
    [
      ['d', 'rebooting'],
      ['e', 'overdue', 'absent'],
      ['a', 'waiting', 'absent', 'paused', 'quarantined'],
      ['b', 'done'],
      ['c', 'idle'],
    ],
  );
});

test('hostLines includes the reason of a pause', () => {
  const [waiting, idle] = statusFrom(
    [{ id: 'a', name: 'web-1', state: 'waiting', request }, { id: 'b' }],
    {
      [keys.group('web')]: '{"limit":{"count":1}}',
      [keys.hostPause('a')]: pause,
      [keys.hostPause('b')]: pause,
    },
  ).hosts.map((host) => hostLines(host, now + 90_000));
  assert.deepEqual(waiting, [
    'web-1 (id a), group web: waiting for 1 min',
    '  reboot requested: kernel',
    'why it is not rebooting:',
    '  the host is paused by ann: the sale; to continue, run lockstep reboot resume --host web-1',
  ]);
  assert.deepEqual(idle, [
    'b, group web: idle for 1 min',
    'its FleetLock client has not requested a slot',
    'the host is paused by ann: the sale; to resume it, run: lockstep reboot resume --host b',
  ]);
});

test('StatusChanges returns new and changed lines, and removed hosts and groups', () => {
  const changes = new StatusChanges();
  const group = { [keys.group('web')]: '{"limit":{"count":1}}' };
  const idle = statusFrom([{ id: 'a' }, { id: 'b' }], group);
  assert.deepEqual(changes.linesOf(idle), [
    'the fleet: reboots are allowed',
    'web: 0 of 1 slots in use',
    'web/a: idle',
    'web/b: idle',
  ]);
  assert.deepEqual(changes.linesOf({ ...idle, at: now + 60_000 }), [], 'time is no change');
  const waiting = statusFrom([{ id: 'a', state: 'waiting', request }], group);
  assert.deepEqual(changes.linesOf(waiting), [
    'web/a: waiting for a slot, kernel',
    'web/b: removed',
  ]);
  assert.deepEqual(changes.linesOf(statusFrom([])), ['web: removed', 'web/a: removed']);
});

test('openingText says when the window of a group ends or the next one begins', () => {
  const later = now + 3 * 3_600_000;
  const opening = (opening: Parameters<typeof openingText>[0]['opening']) =>
    openingText({ timeZone: 'Europe/Berlin', ...(opening && { opening }) }, now);
  assert.equal(opening(undefined), 'not declared');
  assert.equal(opening({ isOpen: true, until: undefined }), 'open');
  assert.equal(
    opening({ isOpen: true, until: later }),
    'open for 3 h, closes at Mon 2026-05-04 17:00 Europe/Berlin',
  );
  const closed = { isOpen: false, text: '' } as const;
  assert.equal(
    opening({ ...closed, because: 'window', opensAt: later }),
    'closed for 3 h, opens at Mon 2026-05-04 17:00 Europe/Berlin',
  );
  assert.equal(
    opening({ ...closed, because: 'blackout', opensAt: undefined }),
    'closed by a blackout, never opens',
  );
  assert.equal(
    unknownGroupText('wbe', ['db', 'web']),
    'unknown group "wbe"; declared groups are db, web',
  );
  assert.equal(unknownGroupText('wbe', []), 'unknown group "wbe"; no groups are declared');
});

test('a closed window says when it opens, in the time zone of the group, and how long that takes', () => {
  const windows = ['daily 18:00-20:00 Europe/Berlin'];
  const { groups, hosts } = statusFrom([{ id: 'a', state: 'waiting', request }], {
    [keys.group('web')]: JSON.stringify({ limit: { count: 1 }, windows }),
  });
  const [block] = hosts[0]?.whyNot ?? [];
  assert.equal(
    block && reasonText(block, now),
    'the maintenance window is closed (daily 18:00-20:00 Europe/Berlin); the group opens at Mon 2026-05-04 18:00 Europe/Berlin, in 4 h',
  );
  assert.equal(groups[0]?.timeZone, 'Europe/Berlin');
});

test('hostLines suggests only the command that helps a waiting host', () => {
  const linesOf = (host: Partial<HostRecord>, others: Readonly<Record<string, string>>) => {
    const [first] = statusFrom([{ id: 'a', state: 'waiting', request, ...host }], others).hosts;
    return first === undefined ? [] : hostLines(first, now);
  };
  const urgent = 'for an urgent update: lockstep reboot now a --ignore-windows --reason WHY';
  const retry = 'to retry immediately: lockstep reboot now a';
  const policy = { limit: { count: 1 }, windows: ['daily 18:00-20:00'] };
  const closed = { [keys.group('web')]: JSON.stringify(policy) };
  assert.equal(linesOf({}, closed).at(-1), urgent);
  const open = { [keys.group('web')]: '{"limit":{"count":1}}' };
  const later = { ...request, notBefore: now + 600_000 };
  assert.equal(linesOf({ request: later }, open).at(-1), retry);
  const started = { [keys.alive('a')]: JSON.stringify(connectedAgent) };
  const lines = linesOf({ via: 'agent' }, { ...open, ...started });
  assert.match(lines.join('\n'), /its agent has just started/);
  assert.ok(!lines.includes(retry), 'it has not tried');
});

test('hostLines describes a host that is late, and one whose agent has just started', () => {
  const alive = { ...connectedAgent, bootId: '2' };
  const grant = { id: '7', at: now, startBy: now, rebootBy: now + 60_000 };
  const linesOf = (host: Partial<HostRecord>) => {
    const others = { [keys.alive('a')]: JSON.stringify(alive) };
    const [only] = statusFrom([{ id: 'a', via: 'agent', ...host }], others).hosts;
    return only === undefined ? [] : hostLines(only, now);
  };
  const late = { grant, state: 'overdue', overdueIn: 'verifying' } as const;
  assert.deepEqual(linesOf(late).slice(1), [
    '  has held slot 7 for 0 s',
    'it keeps its slot until it is back in service; it is back up, but its checks must keep passing for the soak period',
  ]);
  assert.match(linesOf({ ...late, unfit: 'red' }).at(-1) ?? '', /fix the host or the check$/);
  assert.match(
    linesOf({ grant, state: 'draining' })[1] ?? '',
    /, must start rebooting by Mon 2026-05-04/,
  );
  assert.deepEqual(linesOf({}).slice(1), [
    'it has just entered service; it will count as up once its checks have passed for the soak period',
  ]);
  assert.match(linesOf({ provenIn: 'earlier' })[1] ?? '', /^its agent has just connected; /);
  assert.match(linesOf({ isDrained: true }).at(-1) ?? '', /^it is still drained; /);
});

test('reasonText says when a host that returned its slot tries again', () => {
  const gaveBack = 'draining failed: a pod is protected';
  const later = { ...request, notBefore: now + 600_000, gaveBack };
  const { hosts } = statusFrom([{ id: 'a', state: 'waiting', request: later }]);
  const block = hosts[0]?.whyNot?.find(({ kind }) => kind === 'later');
  assert.equal(
    block && reasonText(block, now),
    `on the last attempt, ${gaveBack}; retrying in 10 min`,
  );
  const retry = retryWaitOf(hosts[0]);
  assert.equal(retry && waitEndText(retry, utcTime), 'retrying at 2026-05-04T12:10:00Z');
});

test("waitEndText gives the end of a wait, but not a closed window's time twice", () => {
  const textOf = (kind) => waitEndText({ kind, message: '', until: now }, () => '12:00');
  assert.deepEqual(['gap', 'condition', 'window_closed'].map(textOf), [
    'until 12:00',
    'rechecking at 12:00',
    undefined,
  ]);
});

test('reasonText says how long a reason lasts', () => {
  const until = now + 240_000;
  const gap = { kind: 'gap', message: 'group "web" keeps a gap', until } as const;
  assert.equal(reasonText(gap, now), 'group "web" keeps a gap; 4 min remaining');
  const raised = {
    kind: 'full',
    message: 'to let the others start immediately, run: --yes',
    until,
  } as const;
  assert.equal(
    reasonText(raised, now),
    'to let the others start immediately, run: --yes, or wait 4 min',
  );
  assert.equal(reasonText(raised, until), raised.message);
});

test('a history entry is formatted as a line, as a log line and as a sentence', () => {
  const host = { host: 'a', name: 'web-1', group: 'web', grant: '3' };
  const granted = {
    kind: 'granted',
    at: now,
    by: 'coordinator',
    ...host,
    reason: 'kernel',
  } as const;
  assert.equal(
    historyLine(granted),
    '2026-05-04T12:00:00Z  granted  web/web-1  (slot 3, by coordinator): kernel',
  );
  assert.equal(
    logLine(granted),
    '2026-05-04T12:00:00.000Z granted web-1 in web, slot 3, by coordinator: kernel',
  );
  assert.equal(historySentence(granted), 'web-1 (web) acquired a slot: kernel');
  const paused = { kind: 'paused', at: now, by: 'ann', group: 'web', reason: '' } as const;
  assert.equal(historyLine(paused), '2026-05-04T12:00:00Z  paused  web  (by ann)');
  assert.equal(logLine(paused), '2026-05-04T12:00:00.000Z paused group web, by ann');
});

test('a history entry of a policy lists its settings', () => {
  const policy = { limit: { percent: 25 }, gapMs: 60_000, past: { by: 'ann' } };
  const set = { kind: 'group set', at: now, by: 'ann', group: 'web' } as const;
  assert.match(historyLine({ ...set, reason: JSON.stringify(policy) }), /: limit 25%; gap 1m$/);
  const imported = 'imported from airlock: {"limit":{"count":1}}';
  assert.ok(historyLine({ ...set, reason: imported }).endsWith(imported));
  const fleet = { kind: 'fleet set', at: now, by: 'ann', reason: '{"breakAfter":0}' } as const;
  assert.match(logLine(fleet), /: break after never$/);
});

test('durations are rounded for display, and exact as options', () => {
  const spans = [-1, 45_900, 12.9 * 60_000, 185 * 60_000, 52.5 * 3_600_000];
  assert.deepEqual(spans.map(roundedDuration), ['0 s', '45 s', '12 min', '3 h 5 min', '2 d 4 h']);
  const options = [0, 250, 90_000, 300_000, 7_200_000];
  assert.deepEqual(options.map(durationOption), ['0s', '250ms', '90s', '5m', '2h']);
  assert.equal(utcTime(now + 999), '2026-05-04T12:00:00Z');
});
