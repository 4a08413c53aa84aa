/**
 * An operator is notified of whatever keeps a host unpatched, even if the host that sends messages
 * is down.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Messenger, type Notification } from '@lockstep/reboot-coordinator/node';
import { skipTime } from '../../../test/support/time/skip-time.ts';
import { startFleet } from './support/fleet.ts';

const minuteMs = 60_000;
const url = 'https://chat.example/hooks/secret';

async function startWeb(t: TestContext) {
  const fleet = await startFleet(t, { hostsCoordinate: true });
  const heard: (Notification & { sender: string })[] = [];
  fleet.onMessage = (message, sender) => heard.push({ ...message, sender });
  await fleet.group('web', { limit: { count: 1 }, overdueAfterMs: 2 * minuteMs });
  await fleet.run(fleet.operator.setWebhooks([url]));
  const machines = fleet.addGroup('web', 3);
  await fleet.pass(30_000);
  return { fleet, heard, machines };
}

test('one process sends, and another one reports that this one does not come back', async (t) => {
  const { fleet, heard, machines } = await startWeb(t);
  await fleet.run(fleet.operator.now('web-3'));
  await fleet.inState('web-3', 'done');
  await fleet.pass(minuteMs);
  assert.deepEqual(
    [...new Map(heard.map(({ id, kind }) => [id, kind])).values()],
    ['granted', 'done'],
  );
  const sender = machines.find(({ id }) => id === heard.at(-1)?.sender);
  assert.ok(sender);
  Object.assign(sender.habits, { installed: 'v2', returns: false });
  await fleet.pass(5 * minuteMs);
  assert.deepEqual(
    heard.filter(({ kind }) => kind === 'overdue').map(({ host }) => host),
    [sender.id],
  );
});

test('a store that has died with the coordinator is reported, and later once more with the same id', async (t) => {
  const { fleet, heard } = await startWeb(t);
  (await fleet.coordinatingMachine())?.remove();
  fleet.cluster.cutClients('all', 'refused');
  await fleet.pass(4 * minuteMs);
  assert.equal(heard.length, 0);
  await fleet.pass(20 * minuteMs);
  assert.match(
    heard.map(({ text }) => text).join('|'),
    /^the fleet needs attention: the store has been unavailable to web-\d for 5 min[^|]*$/,
  );
  await fleet.pass(15 * minuteMs);
  assert.deepEqual([heard.length, heard[1]?.id], [2, heard[0]?.id]);
});

test('a process that cannot reach the receiver lets another one send', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  await fleet.run(fleet.operator.setWebhooks([url]));
  const over = new AbortController();
  const kinds: string[] = [];
  const posts = [
    async () => ({ why: 'a firewall', isPermanent: false }),
    async (_: URL, { kind }: Notification) => void kinds.push(kind),
  ];
  const running = [];
  for (const post of posts) {
    running.push(new Messenger(fleet.cluster.client(), { post }).run(over.signal));
    await fleet.pass(5_000);
  }
  fleet.add('web-1', { group: 'web' }).habits.installed = 'v2';
  await fleet.pass(5 * minuteMs);
  over.abort();
  await fleet.run(Promise.all(running));
  assert.deepEqual(kinds, ['granted', 'done']);
});

test('a host that waits is reported each week, also during a pause', async (t) => {
  const { fleet, heard, machines } = await startWeb(t);
  await fleet.run(fleet.operator.pause({ group: 'web' }, 'the sale'));
  for (const { habits } of machines.slice(0, 1)) habits.installed = 'v2';
  await fleet.inState('web-1', 'waiting');
  for (let times = 0; times < 4; times++) {
    skipTime(fleet.cluster, 4 * 24 * 60 * minuteMs);
    await fleet.pass(3 * minuteMs);
  }
  assert.deepEqual(
    heard
      .filter(({ kind }) => kind === 'long wait')
      .map(({ text }) => text.replace(/; to continue, run lockstep.*/, '')),
    [7, 14].map(
      (days) =>
        `web-1 (web) has been waiting too long to reboot: ${days} days: group "web" is paused by tester: the sale`,
    ),
  );
});

test('neither the operator nor the history shows the secret of a webhook', async (t) => {
  const { fleet } = await startWeb(t);
  assert.deepEqual(await fleet.run(fleet.operator.webhooks()), ['https://chat.example/…']);
  assert.doesNotMatch(JSON.stringify([await fleet.history(), await fleet.status()]), /secret/);
  await assert.rejects(
    fleet.run(fleet.operator.setWebhooks(['chat.example'])),
    /is not a valid URL/,
  );
  await fleet.run(fleet.operator.setWebhooks([]));
  assert.deepEqual(await fleet.run(fleet.operator.webhooks()), []);
});

for (const [isPermanent, text] of [
  [true, /^the webhook at https:\/\/chat.example is rejecting messages \(status 404\)/],
  [false, /^web-\d cannot deliver to the webhook at https:\/\/chat.example \(status 404\)/],
] as const) {
  test(`the status names a webhook that ${isPermanent ? 'refuses' : 'is away'}, until a message arrives`, async (t) => {
    const { fleet } = await startWeb(t);
    const undelivered = async () =>
      (await fleet.status()).problems?.filter(({ kind }) => kind === 'undelivered') ?? [];
    fleet.webhookFault = { why: 'status 404', isPermanent };
    await fleet.run(fleet.operator.now('web-3'));
    await fleet.pass(2 * minuteMs);
    assert.match((await undelivered())[0]?.why ?? '', text);
    assert.doesNotMatch(JSON.stringify(await fleet.status()), /secret/);
    fleet.webhookFault = undefined;
    await fleet.run(fleet.operator.now('web-2'));
    await fleet.pass(2 * minuteMs);
    assert.deepEqual(await undelivered(), []);
  });
}

test('a host that stays unhealthy is reported after ten minutes, even if no host is waiting', async (t) => {
  const { fleet, heard, machines } = await startWeb(t);
  await fleet.run(fleet.operator.pause({ host: 'web-2' }));
  for (const machine of machines.slice(0, 2)) machine.failChecks('it answers 503');
  await fleet.pass(12 * minuteMs);
  assert.deepEqual(
    heard.map(({ text }) => text),
    ['web-1 (web) is down: a check is failing: it answers 503; fix the host or the check'],
  );
});

async function startQuiet(t) {
  const started = await startWeb(t);
  await started.fleet.run(started.fleet.operator.setFleet({ notifyOn: 'incidents' }));
  const kinds = () => [...new Map(started.heard.map(({ id, kind }) => [id, kind])).values()];
  return { ...started, kinds };
}

test('with notifyOn incidents, a rollout sends nothing, even if a pause cancels a reboot', async (t) => {
  const { fleet, machines, kinds } = await startQuiet(t);
  const { drains } = machines[0].habits;
  machines[0].habits.drains = () => fleet.operator.pause('fleet', 'a moment').then(drains);
  for (const { habits } of machines) habits.installed = 'v2';
  await fleet.until(({ hosts }) => hosts.some(({ request }) => request?.gaveBack));
  await fleet.pass(minuteMs);
  machines[0].habits.drains = drains;
  await fleet.run(fleet.operator.resume('fleet'));
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'done'));
  await fleet.pass(minuteMs);
  assert.deepEqual(kinds(), []);
});

test('an incident is resolved once, by whichever process is sending by then', async (t) => {
  const { fleet, heard, machines, kinds } = await startQuiet(t);
  Object.assign(machines[2].habits, { installed: 'v2', returns: false });
  await fleet.pass(6 * minuteMs);
  assert.deepEqual(kinds(), ['overdue']);
  const sender = fleet.machines.get(heard[0].sender);
  sender.killAgent();
  sender.startAgent();
  machines[2].boot();
  await fleet.pass(4 * minuteMs);
  assert.deepEqual(
    heard.slice(1).map(({ id, text }) => [id, text]),
    [[`${heard[0].id}/resolved`, 'web-3 (web) no longer needs attention']],
  );
});

test('a failing drain is an incident until a retry succeeds', async (t) => {
  const {
    fleet,
    machines: [{ habits }],
    kinds,
  } = await startQuiet(t);
  const { drains } = habits;
  Object.assign(habits, { installed: 'v2', drains: () => ({ isDone: false, why: 'no route' }) });
  await fleet.pass(7 * minuteMs);
  assert.deepEqual(kinds(), ['given back']);
  habits.drains = drains;
  await fleet.run(fleet.operator.now('web-1'));
  await fleet.pass(3 * minuteMs);
  assert.deepEqual(kinds(), ['given back', 'resolved']);
});

test('a store outage is resolved when the store is back', async (t) => {
  const { fleet, kinds } = await startQuiet(t);
  fleet.cluster.cutClients('all', 'refused');
  await fleet.pass(6 * minuteMs);
  fleet.cluster.restoreClients();
  await fleet.pass(2 * minuteMs);
  assert.deepEqual(kinds(), ['stands still', 'resolved']);
});
