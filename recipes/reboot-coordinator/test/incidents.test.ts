import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client } from '@lockstep/client';
import { connectedAgent, soaked } from '../../../test/support/connected-agent.ts';
import { AlertRecorder } from '../src/coordinator/alert-recorder.ts';
import { patchReport } from '../src/description/patch-report.ts';
import { statusOf } from '../src/policy/diagnosis/status.ts';
import { documentedStatus } from '../src/policy/documented/convert-status.ts';
import { Fleet } from '../src/policy/fleet/fleet.ts';
import { FleetKeys } from '../src/policy/records/keys.ts';
import { fleetMetrics } from '../src/server/metrics.ts';

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;
const now = Date.UTC(2026, 4, 4, 12);
const keys = new FleetKeys();

type Records = Readonly<Record<string, object>>;
/** The fields of a host's record, and under `alive` those of its agent's, or null for no agent. */
type Host = Readonly<Record<string, unknown>> & { readonly alive?: object | null };

/**
 * Returns a fleet whose hosts are h0, h1 and so on, by default in the group web with a limit of 1.
 */
function fleetOf(hosts: readonly Host[], ...others: readonly Records[]): Fleet {
  const fleet = new Fleet(keys);
  const write = (key: string, value: object) => fleet.apply(key, JSON.stringify(value), 1);
  for (const group of ['web', 'db']) write(keys.group(group), { limit: { count: 1 } });
  for (const [at, { alive, ...fields }] of hosts.entries()) {
    const id = `h${at}`;
    const usual = { id, group: 'web', via: 'agent', state: 'idle', since: now, ...soaked };
    write(keys.host(id), { ...usual, version: 'v1', ...fields });
    if (alive !== null) write(keys.alive(id), { ...connectedAgent, ...alive });
  }
  for (const [key, value] of others.flatMap((one) => Object.entries(one))) write(key, value);
  return fleet;
}

const request = { at: now, reason: 'kernel', isAsking: true };
const wants = (fields: object) => ({ state: 'waiting', request: { ...request, ...fields } });
const skips = (...skipped: string[]) => ({
  unknownNeed: { since: now, cause: 'outdated', why: 'it is old', skipped },
});
const failure = { at: now - minuteMs, reason: 'no network', version: 'v2' };
const failed = { state: 'failed', failure, request, grant: { id: '1', at: now, startBy: now } };
const unhealthy = (since: number) => ({ unfit: 'HTTP 500', unfitSince: since });
const inMaint = (ms: number) => ({ unfit: 'MAINT', unfitCause: 'balancer', unfitSince: now - ms });
const away = { alive: null };

const evidence = { ...failure, host: 'h0', group: 'web', packages: ['ssl=2'], isNewKernel: true };
const stop = { at: failure.at, reason: '1 failure', failures: [evidence] };
const pause = { by: 'ann', at: now, reason: '' };
const blocked = { [keys.versionPause('v2')]: { ...pause, stop } };
const halted = { [keys.halt('web')]: stop };
const followsWeb = { [keys.group('db')]: { limit: { count: 1 }, canary: 'web' } };
const canary = { version: 'v2', running: { version: 'v2', since: now - dayMs / 2 } };
const follower = { ...wants({ target: 'v2' }), group: 'db' };

/** Each incident as its kind and its problems, then the webhook's messages within two minutes. */
const cases: readonly (readonly [string, Fleet, incidents: string[], messages: string[]])[] = [
  ['a block that holds nobody back', fleetOf([{}, {}], blocked), [], ['version blocked']],
  [
    'a block, while a host waits for a newer version',
    fleetOf([{}, wants({ target: 'v3' })], blocked),
    [],
    ['version blocked'],
  ],
  [
    'a block that spares a host which already runs the kernel',
    fleetOf([{}, { ...wants({ target: 'v2' }), version: 'v2' }], blocked),
    [],
    ['version blocked'],
  ],
  [
    'a host that has waited for a blocked version for over a week',
    fleetOf([{}, wants({ target: 'v2', at: now - 8 * dayMs })], blocked),
    ['version-stopped: version-stopped stands-still long-wait'],
    ['version blocked', 'long wait'],
  ],
  [
    'a host that waits for a blocked package',
    fleetOf([{}, wants({ packages: ['ssl=2'] })], blocked),
    ['version-stopped: version-stopped stands-still'],
    ['version blocked'],
  ],
  [
    'hosts that skip a blocked kernel or package',
    fleetOf([skips('v2'), skips('ssl=2')], blocked),
    ['version-stopped: version-stopped outdated outdated'],
    ['version blocked'],
  ],
  [
    'a host that is outdated for another reason',
    fleetOf([{ unknownNeed: { since: now, cause: 'outdated', why: 'it is pinned' } }], blocked),
    ['outdated: outdated'],
    ['cannot tell', 'version blocked'],
  ],
  [
    'a host that was rolled back, and asks for the blocked version again',
    fleetOf([wants({ target: 'v2', gaveBack: 'it failed' })], blocked),
    ['version-stopped: version-stopped stands-still gave-back'],
    ['version blocked'],
  ],
  [
    'a host that was rolled back, and asks for a newer version',
    fleetOf([wants({ target: 'v3', gaveBack: 'it failed' })], blocked),
    [],
    ['version blocked'],
  ],
  [
    'a host that was rolled back, and then fails to drain for a newer version',
    fleetOf([wants({ target: 'v3', gaveBack: 'no drain', at: now - minuteMs })], blocked),
    ['gave-back: gave-back'],
    ['version blocked'],
  ],
  [
    'a repaired host in the group that it has halted',
    fleetOf([wants({ target: 'v3', gaveBack: 'it failed' })], halted),
    ['breaker-open: breaker-open stands-still gave-back'],
    [],
  ],
  [
    'a quarantined host',
    fleetOf([{ ...wants({}), loop: { cause: 'kernel', boots: 3 } }]),
    ['quarantined: quarantined stands-still'],
    ['quarantined'],
  ],
  [
    'hosts that wait in an undeclared group',
    fleetOf([
      { ...wants({}), group: 'wbe' },
      { ...wants({}), group: 'wbe' },
    ]),
    ['undeclared: undeclared stands-still'],
    ['unknown group'],
  ],
  [
    'a reboot that was canceled without a retry delay',
    fleetOf([wants({ gaveBack: 'paused', notBefore: now })]),
    [],
    [],
  ],
  [
    'a stuck canary that is down at the moment',
    fleetOf([{ ...unhealthy(now), trying: { version: 'v2', forMs: 1, deadline: { at: now } } }]),
    ['stands-still: stuck-canary red'],
    ['stands still'],
  ],
  [
    'a canary that was paused before its deadline',
    fleetOf([{ trying: { version: 'v2', forMs: 1, deadline: { at: now, pausedAt: now - 1 } } }]),
    [],
    [],
  ],
  ['a host that has not noticed the resume yet', fleetOf([skips('v2')]), [], []],
  [
    'hosts that skip a paused version',
    fleetOf([skips('v2'), skips('v2')], { [keys.versionPause('v2')]: pause }),
    ['outdated: outdated outdated'],
    [],
  ],
  [
    'a failed host, its block, a halted group, a waiting host and a skipping host',
    fleetOf([failed, wants({ target: 'v3' }), skips('v2')], blocked, halted),
    ['version-stopped: failed breaker-open version-stopped stands-still outdated'],
    ['version blocked'],
  ],
  [
    'a canary that is still failing its checks, and a host behind it',
    fleetOf([unhealthy(failure.at - minuteMs), wants({ target: 'v3' })], blocked),
    ['version-stopped: red version-stopped stands-still'],
    ['version blocked'],
  ],
  [
    'a repaired canary that fails again later',
    fleetOf([unhealthy(now), wants({ target: 'v3' })], blocked),
    ['stands-still: red stands-still'],
    ['version blocked', 'stands still'],
  ],
  [
    'a failed host that uses up the limit of the fleet',
    fleetOf([failed, wants({}), { ...wants({}), group: 'db' }], {
      [keys.fleet]: { limit: { count: 1 } },
    }),
    ['failed: failed stands-still stands-still stands-still'],
    [],
  ],
  [
    'a failed host that has halted its group',
    fleetOf([failed, wants({})], halted),
    ['breaker-open: failed breaker-open stands-still'],
    [],
  ],
  [
    'a failed host, and an unrelated outage in another group',
    fleetOf([failed, { ...away, group: 'db' }, { ...wants({}), group: 'db' }]),
    ['failed: failed', 'stands-still: absent stands-still'],
    ['stands still'],
  ],
  [
    'a paused host that is switched off',
    fleetOf([away], { [keys.hostPause('h0')]: pause }),
    [],
    [],
  ],
  [
    'a paused host that holds up its group',
    fleetOf([away, wants({})], { [keys.hostPause('h0')]: pause }),
    ['stands-still: stands-still'],
    ['stands still'],
  ],
  [
    'an unreadable record that holds up two groups',
    fleetOf([wants({}), { ...wants({}), group: 'db' }], { [keys.hostPause('odd')]: {} }),
    ['unreadable: stands-still stands-still stands-still'],
    ['stands still'],
  ],
  [
    'a lost host whose source was failing',
    fleetOf([{ ...away, unknownNeed: { since: now, why: 'exit 7' } }]),
    ['absent: absent cannot-tell'],
    [],
  ],
  ['a deploy while a host waits', fleetOf([inMaint(minuteMs), wants({})]), [], []],
  ['a deploy to the waiting host', fleetOf([{ ...inMaint(minuteMs), ...wants({}) }]), [], []],
  [
    'a deploy to the canary of another group',
    fleetOf([{ ...canary, ...inMaint(minuteMs) }, follower], followsWeb),
    [],
    [],
  ],
  [
    'a deploy with a long soak period',
    fleetOf([inMaint(20 * minuteMs), wants({})], {
      [keys.group('web')]: { limit: { count: 1 }, soakMs: 20 * minuteMs },
    }),
    [],
    [],
  ],
  [
    'a host that dies during a deploy',
    fleetOf([{ ...inMaint(minuteMs), ...away }, wants({})]),
    ['stands-still: absent stands-still'],
    ['stands still'],
  ],
  ['a forgotten maint', fleetOf([inMaint(11 * minuteMs)]), ['red: red'], ['cannot tell']],
  [
    'a forgotten maint on the canary of another group',
    fleetOf([{ ...canary, ...inMaint(11 * minuteMs) }, follower], followsWeb),
    ['stands-still: red stands-still'],
    ['stands still'],
  ],
];

async function messagesOf(fleet: Fleet): Promise<string[]> {
  const kinds: string[] = [];
  const txn = async (request: object) => {
    kinds.push(/\\"kind\\":\\"([a-z ]+)/.exec(JSON.stringify(request))?.[1] ?? '');
    return { succeeded: true };
  };
  const rows = new AlertRecorder({ txn } as unknown as Client);
  for (const at of [now, now + 2 * minuteMs])
    await rows.write(fleet, { now: at }, new AbortController().signal);
  return kinds;
}

for (const [what, fleet, expected, messages] of cases) {
  test(`incidents: ${what}`, async () => {
    const { incidents = [] } = documentedStatus(statusOf(fleet, { now }));
    assert.deepEqual(
      incidents
        .map(({ kind, problems }) => `${kind}: ${problems.map((one) => one.kind).join(' ')}`)
        .sort(),
      expected,
    );
    const gauges = fleetMetrics({ fleet, now }).match(/(?<=incidents\{kind=")[a-z-]+(?=.* 1$)/gm);
    assert.deepEqual(
      [...(gauges ?? [])].sort(),
      expected.map((one) => one.split(':')[0]),
    );
    assert.deepEqual(await messagesOf(fleet), messages);
  });
}

test('a block needs an operator only while it holds a host back, but is always counted', () => {
  for (const [host, isHeld] of [
    [{}, false],
    [skips('v2'), true],
  ] as const) {
    const fleet = fleetOf([host], blocked);
    const status = statusOf(fleet, { now });
    assert.equal(status.problems?.[0]?.needsPerson, isHeld);
    assert.equal(patchReport(status).outdated?.length, Number(isHeld));
    assert.equal(patchReport(status).isPatched, !isHeld);
    assert.match(fleetMetrics({ fleet, now }), /^lockstep_reboot_versions_blocked 1$/m);
  }
});
