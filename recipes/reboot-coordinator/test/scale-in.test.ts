import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client } from '@lockstep/client';
import { connectedAgent, soaked } from '../../../test/support/connected-agent.ts';
import { AlertRecorder } from '../src/coordinator/alert-recorder.ts';
import { hostLines, patchReport } from '../src/description/index.ts';
import { Fleet, FleetKeys, statusOf } from '../src/policy/internal.ts';
import { decide } from '../src/policy/rules/decide-grants.ts';
import { fleetMetrics } from '../src/server/metrics.ts';

const minuteMs = 60_000;
const now = Date.UTC(2026, 4, 4, 12);
const waiting = { state: 'waiting', request: { at: now, reason: 'kernel', isAsking: true } };

/** Returns a fleet of the host `gone`, whose agent is away, and the connected host `next`. */
function fleetOf(gone: object, next: object = waiting): Fleet {
  const keys = new FleetKeys();
  const fleet = new Fleet(keys);
  const write = (key: string, value: object) => fleet.apply(key, JSON.stringify(value), 1);
  const host = { group: 'web', via: 'agent', state: 'idle', since: now };
  write(keys.group('web'), { limit: { count: 1 }, overdueAfterMs: 20 * minuteMs });
  write(keys.host('gone'), { ...host, id: 'gone', ...gone });
  write(keys.host('next'), { ...host, id: 'next', ...soaked, ...next });
  write(keys.alive('next'), connectedAgent);
  return fleet;
}

/** Returns the number of messages within a quarter of an hour, and the metrics that alert. */
async function alarmsOf(fleet: Fleet): Promise<[messages: number, metrics: string[]]> {
  const rows = new AlertRecorder({ txn: async () => ({ succeeded: true }) } as unknown as Client);
  let messages = 0;
  for (const at of [now, now + 15 * minuteMs])
    messages += await rows.write(fleet, { now: at }, new AbortController().signal);
  const raised = /(?<=reboot_)(hosts_disconnected|stands_still)(?=\{.*\} 1)/g;
  return [messages, [...(fleetMetrics({ fleet, now }).match(raised) ?? [])]];
}

test('a host that has left holds the next one back, and calls nobody, unlike a lost host', async () => {
  assert.deepEqual(decide(fleetOf({ leftAt: now }), { now }).grants, []);
  assert.deepEqual(await alarmsOf(fleetOf({ leftAt: now })), [0, []]);
  assert.deepEqual(await alarmsOf(fleetOf({ leftAt: now, ...waiting })), [0, []]);
  assert.deepEqual(await alarmsOf(fleetOf({})), [1, ['hosts_disconnected', 'stands_still']]);
});

test('the status says when a host that has left is removed, and the report of patches omits it', () => {
  for (const phase of [{}, waiting]) {
    const status = statusOf(fleetOf({ leftAt: now, ...phase }, {}), { now });
    const gone = status.hosts.find(({ id }) => id === 'gone') ?? assert.fail();
    assert.match(
      hostLines(gone, now).join('\n'),
      /its agent has stopped; the host will be removed at Mon 2026-05-04 12:20 UTC/,
    );
    const { isPatched, hosts } = patchReport(status);
    assert.deepEqual([isPatched, hosts], [true, 1]);
  }
});
