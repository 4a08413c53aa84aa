/** One record that cannot be read ends no process, and hides no other record. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Agent, coordinate, Operator } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { Messenger } from '@lockstep/reboot-coordinator/node';
import { createTestCluster } from '@lockstep/server/testing';
import * as fc from 'fast-check';
import { damage, runs } from '../../../test/support/damage.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { historyLine, logLine } from '../src/description/format-history.ts';
import { hostLines } from '../src/description/format-host-details.ts';
import { patchLines, patchReport } from '../src/description/patch-report.ts';
import { StatusChanges } from '../src/description/status-changes.ts';
import { conditionsIn } from '../src/policy/alerts/alert-conditions.ts';
import { noticesIn } from '../src/policy/alerts/notices.ts';
import { diagnoseGroups, fleetProblems } from '../src/policy/diagnosis/group-and-fleet-problems.ts';
import { statusOf } from '../src/policy/diagnosis/status.ts';
import { Fleet } from '../src/policy/fleet/fleet.ts';
import { decide } from '../src/policy/rules/decide-grants.ts';
import { expiredSlots } from '../src/policy/steps/slot-deadlines.ts';
import { fleetMetrics } from '../src/server/metrics.ts';
import { parseEntry } from '../src/store/reboot-history.ts';
import { notificationOf } from '../src/webhooks/notification.ts';

const keys = new FleetKeys();
const done = { isDone: true } as const;

/**
 * Three hosts with their processes. `a` has failed on v2, `b` is draining for a manual reboot, and
 * `c` is waiting.
 */
async function startFleet() {
  const cluster = await createTestCluster({
    members: 1,
    settings: { heartbeatMs: 1_000, electionMs: 5_000 },
  });
  const client = cluster.client();
  const operator = new Operator(client, { by: 'ann' });
  const run = (promise) => cluster.advanceUntil(promise);
  const over = new AbortController();
  const ended: unknown[] = [];
  const start = (promise) =>
    promise.then(() => 'returned', String).then((why) => over.signal.aborted || ended.push(why));
  const policy = { limit: { count: 2 }, soakMs: 0, breakAfter: 5, windows: ['daily 00:00-24:00'] };
  await run(operator.setGroup('web', policy));
  await run(operator.setGroup('db', { limit: { percent: 50 }, canary: 'web' }));
  await run(operator.setFleet({ limit: { count: 3 }, breakAfter: 1 }));
  await run(operator.setWebhooks(['https://chat.example/hook']));
  const post = async () => ({ why: 'status 404', isPermanent: true });
  const processes = [
    start(coordinate(client, { signal: over.signal, messenger: new Messenger(client, { post }) })),
  ];
  for (const id of ['a', 'b', 'c']) {
    let boots = 1;
    const host = {
      bootId: async () => `boot-${boots}`,
      version: async () => `v${boots}`,
      needsReboot: async () =>
        id === 'a' && boots === 1
          ? { needed: 'yes', reason: 'v2', target: 'v2' }
          : { needed: 'no' },
      drain: (_facts, signal) =>
        id === 'a' ? done : new Promise((end) => signal.addEventListener('abort', () => end(done))),
      undrain: async () => done,
      check: async () => (boots === 1 ? { isGreen: true } : { isGreen: false, why: 'no network' }),
      reboot: async () => {
        boots++;
        return done;
      },
    };
    const times = { leaveWithinMs: 1_000, verifyWithinMs: 1_000, pollMs: 5_000 };
    processes.push(start(new Agent(client, { host, id, group: 'web', ...times }).run(over.signal)));
  }
  await cluster.advance(12_000);
  for (const id of ['b', 'c']) await run(operator.now(id, 'a test'));
  await run(operator.pause({ group: 'db' }, 'a sale', { forMs: 3_600_000 }));
  await cluster.advance(3_000);
  const { kvs } = await run(client.range({ prefix: 'reboot' }));
  const close = async () => {
    over.abort();
    await run(Promise.all(processes));
    await cluster.close();
  };
  return { cluster, client, operator, run, kvs, ended, close };
}

test('decisions and descriptions survive any damaged record, and no host reboots while one is unreadable', async () => {
  const { kvs, operator, run, close } = await startFleet();
  const { at: now, hosts } = await run(operator.status());
  await close();
  assert.deepEqual(hosts.map(({ state }) => state).sort(), ['draining', 'failed', 'waiting']);
  const records = kvs.filter(({ key }) => keys.read(key) !== undefined);
  const property = fc.property(damage, ({ which, apply }) => {
    const damaged = records[which % records.length];
    const fleet = new Fleet(keys);
    const value = String(apply(damaged.value));
    for (const kv of records)
      fleet.apply(kv.key, kv === damaged ? value : kv.value, kv.modRevision);
    const what = { now };
    const status = statusOf(fleet, what);
    for (const host of status.hosts) hostLines(host, now);
    patchLines(patchReport(status), 10);
    new StatusChanges().linesOf(status);
    fleetMetrics({ fleet, now });
    const [ofFleet, all] = [fleetProblems(fleet, what), diagnoseGroups(fleet, what)];
    noticesIn(fleet, ofFleet, all, what);
    conditionsIn({ ...status, hostOf: (id) => fleet.hosts.get(id)?.record });
    for (const { step } of expiredSlots(fleet, now + 1e9).now) keys.pace(step.host.group);
    const others = ['a', 'b', 'c'].filter((id) => keys.host(id) !== damaged.key);
    assert.deepEqual(
      others.filter((id) => !fleet.hosts.has(id)),
      [],
    );
    const isNamed = status.waitReasons.some(({ message }) =>
      message.startsWith(`${damaged.key} cannot be read`),
    );
    const isWhole = fleet.hosts.size === 3 && fleet.group('web').policy !== undefined;
    assert.ok(isWhole || isNamed);
    if (isNamed) assert.deepEqual(decide(fleet, what).grants, []);
  });
  await fc.assert(property, runs(1_000));

  const rows = kvs.filter(({ key }) => key.startsWith(keys.history));
  const ofHistory = fc.property(damage, ({ which, apply }) => {
    const { key, value } = rows[which % rows.length];
    const entry = parseEntry({ wireKey: key, wireValue: apply(value) });
    if (entry === undefined) return;
    for (const text of [
      historyLine(entry),
      logLine(entry),
      notificationOf('reboot', key, entry).text,
    ])
      assert.doesNotMatch(text, /\[object|native code/);
  });
  await fc.assert(ofHistory, runs(1_000));
});

test('agents, the coordinator and the message sender keep running after any damaged record', async (t) => {
  noUnhandledRejections(t);
  const { cluster, client, operator, run, kvs, ended, close } = await startFleet();
  t.after(close);
  // A session that another process has taken ends its agent on purpose.
  const all = kvs.filter(({ key }) => !key.startsWith(`${keys.root}alive/`));
  const records = all.filter(({ key }, at) => !key.startsWith(keys.history) || at % 8 === 0);
  const property = fc.property(damage, async ({ which, apply }) => {
    const { key } = records[which % records.length];
    const before = await run(client.get(key));
    const value = before && apply(before.value);
    if (value === undefined) return;
    await run(client.put(key, value));
    await cluster.advance(6_000);
    const groups = await run(operator.groups());
    assert.ok(['web', 'db'].every((name) => groups.has(name) || key === keys.group(name)));
    await run(operator.status());
    await run(operator.history());
    assert.deepEqual(ended, [], `${key} ${value}`);
    await run(client.put(key, before.value));
  });
  await fc.assert(property, runs(50));
});
