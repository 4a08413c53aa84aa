import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Fleet, FleetKeys, statusOf } from '@lockstep/reboot-coordinator/internal/policy';
import pc from 'picocolors';
import { statusLines } from './status-lines.ts';

const now = Date.UTC(2026, 4, 4, 12);
const keys = new FleetKeys();

/** Returns the status of the group web, whose hosts all wait, outside of its windows. */
function linesOf(hosts: readonly string[], others: Readonly<Record<string, unknown>> = {}) {
  const fleet = new Fleet(keys);
  const request = { at: now, reason: 'kernel', isAsking: true };
  const records = Object.fromEntries(
    hosts.map((id) => [
      keys.host(id),
      { id, group: 'web', via: 'fleetlock', state: 'waiting', since: now, request },
    ]),
  );
  const policy = { [keys.group('web')]: { limit: { count: 1 }, windows: ['daily 18:00-20:00'] } };
  for (const [key, value] of Object.entries({ ...policy, ...records, ...others })) {
    fleet.apply(key, JSON.stringify(value), 1);
  }
  return statusLines(statusOf(fleet, { now }), { colors: pc.createColors(false), shownMax: 10 });
}

test('a group that waits for its window names the command that opens it', () => {
  const remedy = '  for an urgent update: lockstep reboot groups open web --reason WHY';
  assert.ok(linesOf(['a']).includes(remedy));
  assert.ok(!linesOf([]).includes(remedy), 'no host waits');
});

test('only hosts that wait for the reason of their group refer to it', () => {
  const order = { by: 'ann', reason: 'urgent', at: now, ignoresWindows: true };
  const lines = linesOf(['a', 'b'], { [keys.now('b')]: order });
  assert.ok(
    lines.some((line) => /^ {2}\d\. +a .*see above$/.test(line)),
    lines.join('\n'),
  );
  assert.ok(
    lines.some((line) => /^ {2}\d\. +b .*: +it is next$/.test(line)),
    lines.join('\n'),
  );
});

test('a host that failed, or that waits with a failing check, has the reason stated once, at the top', () => {
  const host = { group: 'web', via: 'fleetlock', since: now };
  const failure = { at: now, reason: 'it runs v1 instead of v2' };
  const request = { at: now, reason: 'kernel', isAsking: true };
  const lines = linesOf([], {
    [keys.host('a')]: { ...host, id: 'a', state: 'failed', version: 'v1', failure },
    [keys.host('b')]: { ...host, id: 'b', state: 'waiting', request, unfit: 'nginx is down' },
  });
  assert.deepEqual(lines.slice(1, 3), [
    '  needs action: b (web): a check is failing: nginx is down; fix the host or the check',
    '  needs action: a (web): it runs v1 instead of v2',
  ]);
  assert.doesNotMatch(lines.slice(3).join('\n'), /nginx is down|instead of v2/);
});

test('superseded blocks share one short line', () => {
  const stop = { at: now, reason: '1 failure (a: a long story)' };
  const block = { ...stop, by: 'coordinator', stop };
  const lines = linesOf([], { [keys.versionPause('v2')]: block, [keys.versionPause('v3')]: block });
  assert.deepEqual(lines.slice(1, 3), ['  blocked, but no host is waiting for: v2, v3', '']);
});

test('a block from full disks shows its remedy for as long as those hosts are stuck', () => {
  const failed = { at: now, reason: 'no space', version: 'a=2', group: 'web', isLocal: true };
  const stop = { at: now, reason: '2', failures: ['x', 'y'].map((host) => ({ ...failed, host })) };
  const textWith = (id: string) => {
    const unknownNeed = { since: now, why: 'unfinished', cause: 'half-installed' };
    const host = { id, group: 'web', via: 'fleetlock', state: 'idle', since: now, unknownNeed };
    const block = { by: 'coordinator', at: now, reason: '2', stop };
    return linesOf([], { [keys.host(id)]: host, [keys.versionPause('a=2')]: block }).join('\n');
  };
  assert.match(textWith('x'), /free up space on x and y, then run: lockstep reboot resume /);
  assert.match(textWith('other'), /blocked, but no host is waiting for: a=2/);
});

test('a host that runs a blocked version is listed as such, even in a large group', () => {
  const hosts = Array.from({ length: 12 }, (_, at) => {
    const [id, version] = [`h${at}`, at === 0 ? 'v2' : 'v1'];
    return [
      keys.host(id),
      { id, group: 'web', via: 'fleetlock', state: 'done', since: now, version },
    ];
  });
  const failures = [{ at: now, reason: 'HTTP 500', version: 'v2', host: 'x', group: 'web' }];
  const stop = { at: now, reason: '1', failures };
  const lines = linesOf([], {
    ...Object.fromEntries(hosts),
    [keys.versionPause('v2')]: { by: 'coordinator', at: now, reason: '1', stop },
  });
  assert.deepEqual(
    lines.filter((line) => line.startsWith('  done')),
    ['  done  h0  v2  runs a blocked version'],
  );
});
