import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { op } from '@lockstep/client';
import { Operator } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { MemberWithCli } from '../../../test/support/members/member-with-cli.ts';
import { startFleet } from './support/fleet.ts';

describe('Operator.history', () => {
  const member = new MemberWithCli();

  function row(keys: FleetKeys, at: number, reason: string) {
    const key = `${keys.history}${String(at).padStart(15, '0')}-${reason}`;
    const entry = { kind: 'paused', at, by: 'ann', group: reason.slice(0, 1), reason };
    return op.put(key, JSON.stringify(entry));
  }

  test('returns rows in the order of their revisions, even if the clocks of the writers differ', async () => {
    const keys = new FleetKeys('clocks');
    const operator = new Operator(member.client, { fleet: 'clocks', by: 'ann' });
    for (const [at, reason] of [
      [9, 'a1'],
      [5, 'b1'],
      [7, 'a2'],
      [2, 'b2'],
    ] as const) {
      await member.client.txn({ success: [row(keys, at, reason)] });
    }
    await member.client.put(`${keys.history}binary`, Uint8Array.of(0xff));
    const reasons = async (options: { limit?: number; group?: string }) =>
      (await operator.history(options)).map(({ reason }) => reason);
    assert.deepEqual(await reasons({}), ['a1', 'b1', 'a2', 'b2']);
    assert.deepEqual(await reasons({ limit: 2 }), ['a2', 'b2']);
    assert.deepEqual(await reasons({ group: 'a', limit: 1 }), ['a2']);
  });

  test('returns each row once when it reads several pages, and sorts the rows of a transaction by time', async () => {
    const keys = new FleetKeys('long');
    const operator = new Operator(member.client, { fleet: 'long', by: 'ann' });
    const all = Array.from({ length: 1_200 }, (_, at) => `a${at}`);
    for (let from = 0; from < all.length; from += 120) {
      const part = all.slice(from, from + 120).map((reason, at) => row(keys, from + at, reason));
      await member.client.txn({ success: part });
    }
    const entries = await operator.history({ limit: 2_000, group: 'a' });
    assert.deepEqual(
      entries.map(({ reason }) => reason),
      all,
    );
  });
});

test('an agent that waits in an undeclared group is recorded once, also if the coordinator changes', async (t) => {
  const fleet = await startFleet(t);
  const [host] = fleet.addGroup('wbe', 1);
  assert.ok(host !== undefined);
  host.habits.installed = 'v2';
  await fleet.inState(host.id, 'waiting');
  await fleet.pass(120_000);
  fleet.killCoordinator(0);
  fleet.addCoordinator();
  await fleet.pass(240_000);
  const rows = (await fleet.history()).filter(({ kind }) => kind === 'unknown group');
  assert.deepEqual(
    rows.map(({ host, group, reason }) => [host, group, reason]),
    [[host.id, 'wbe', 'to declare it, run: lockstep reboot groups set wbe --limit 1']],
  );
});

test('the history of a host includes its operator requests, also when looked up by name', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  fleet.add('id-1', { group: 'web', name: 'front' });
  await fleet.until(({ hosts }) => hosts[0]?.isAlive === true);
  await fleet.run(fleet.operator.pause({ host: 'id-1' }, 'a new disk'));
  for (const host of ['id-1', 'front']) {
    const rows = await fleet.run(fleet.operator.history({ host }));
    assert.deepEqual(
      rows.map(({ kind }) => kind),
      ['paused'],
    );
  }
});
