/**
 * How `status`, the console and the webhook tell ten troubles of a fleet. With UPDATE=1, rewrites
 * the expected text.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { statusLines } from '../../../cli/src/reboots/status/status-lines.ts';
import { fleetConcerns } from '../../../console/src/reboots/fleet-concerns.ts';
import { viewModelOf } from '../../../console/src/reboots/fleet-view-model.ts';
import { startFleet } from '../../../recipes/reboot-coordinator/test/support/fleet.ts';
import { cardBodyLines } from '../../support/card-text.ts';

const file = new URL('troubles.txt', import.meta.url);
const minuteMs = 60_000;
const failing = { isGreen: false, why: 'tcp:127.0.0.1:5432 refuses' } as const;

const update = (machines) => {
  for (const { habits } of machines) habits.installed = '6.1.0-32';
};
const failOnUpdate = (machine) => {
  machine.habits.checks = () => (machine.running === '6.1.0-32' ? failing : { isGreen: true });
};

/** Each gets the machines of db-1, db-2 and db-3. */
const troubles = {
  'a host fails on a new kernel': (_, all) => {
    failOnUpdate(all[0]);
    update(all);
  },
  'a host does not come back': (_, all) => {
    all[0].habits.returns = false;
    update(all);
  },
  'the canary fails': async (fleet, all) => {
    await fleet.group('db', { canary: 'db', canaryForMs: minuteMs });
    all[0].habits.boots = () => 'v1';
    update(all);
  },
  'failures stop the group': async (fleet, all) => {
    await fleet.group('db', { breakAfter: 1 });
    failOnUpdate(all[0]);
    update(all);
  },
  'a check fails without an update': (_, [first, ...others]) => {
    first.failChecks(failing.why);
    update(others);
  },
  'a host is gone': (_, [first, ...others]) => {
    first.remove();
    update(others);
  },
  'the balancer leaves a host out': async (fleet, [first, ...others]) => {
    const why = 'HAProxy at 10.0.0.1:8404 shows db/db-1 in MAINT';
    first.inRotation = async () => ({ isGreen: false, why });
    update(others);
    // Until then, it could be a deploy.
    await fleet.pass(8 * minuteMs);
  },
  'reboots do not help': (_, [first]) => {
    first.needsReboot = async () => ({ needed: 'yes', reason: '/run/reboot-required' });
  },
  'a drain fails': (_, [first]) => {
    first.habits.drains = () => ({ isDone: false, why: 'drain command: exit code 1' });
    update([first]);
  },
  'the webhook is deleted': (fleet, [first]) => {
    fleet.webhookFault = { why: 'status 404', isPermanent: true };
    update([first]);
  },
};

async function told(t, happen): Promise<string[]> {
  const fleet = await startFleet(t, { hostsCoordinate: true, heartbeatMs: 2_000 });
  const messages = new Map<string, string>();
  fleet.onMessage = ({ id, kind, text }) => kind === 'granted' || messages.set(id, text);
  await fleet.group('db', { limit: { count: 1 }, overdueAfterMs: 2 * minuteMs });
  await fleet.run(fleet.operator.setWebhooks(['https://chat.example/hooks/secret']));
  const options = {
    group: 'db',
    verifyWithinMs: 30_000,
    checkEveryMs: 5_000,
    pollMs: 20_000,
    ttl: 30,
  };
  const machines = [];
  // The hosts ask in this order.
  for (const number of [1, 2, 3]) {
    machines.push(fleet.add(`f00d${number}`, { ...options, name: `db-${number}` }));
    const { habits } = machines.at(-1);
    machines.at(-1).nextVersion = async () => ({ target: habits.installed });
    await fleet.pass(2_000);
  }
  await fleet.pass(30_000);
  await happen(fleet, machines);
  await fleet.pass(4.5 * minuteMs);
  const status = await fleet.status();
  const colors = new Proxy({}, { get: () => String });
  const lines = [
    ...statusLines(status, { colors, shownMax: 10 })
      .filter(Boolean)
      .map((line) => `status:  ${line}`),
    ...fleetConcerns(viewModelOf(await fleet.records(), status))
      .flatMap((card) => [`${card.title}. ${card.detail}`.trim(), ...cardBodyLines(card)])
      .map((line) => `console: ${line}`),
    ...[...messages.values()].map((text) => `webhook: ${text}`),
  ];
  return lines.map((line) =>
    line
      .replace(/\b\d+ (s|min)\b/g, 'TIME')
      .replace(/\d{4}-\S+Z|\w{3} \d{4}-\S+ \S+ UTC/g, 'DATE')
      .replace(/(?<=\S) {2,}/g, '  '),
  );
}

test('each trouble names its hosts by name, in the words waiting, paused, halted, blocked and quarantined', async (t) => {
  const parts: string[] = [];
  for (const [name, happen] of Object.entries(troubles))
    await t.test(
      name,
      async (own) => void parts.push([`# ${name}`, ...(await told(own, happen)), ''].join('\n')),
    );
  const text = parts.join('\n');
  if (process.env.UPDATE === '1') writeFileSync(file, text);
  assert.doesNotMatch(text, /f00d|secret|breaker|stopped|stands still|granted/i);
  assert.equal(text, readFileSync(file, 'utf8'));
});
