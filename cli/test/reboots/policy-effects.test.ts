import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import {
  waiting,
  writeHost,
} from '../../../recipes/reboot-coordinator/test/support/written-fleet.ts';
import { lockstep, type Outcome } from '../../../test/support/command.ts';
import { MemberWithCli } from '../../../test/support/members/member-with-cli.ts';

describe('changes of policies that let more hosts go down', () => {
  const member = new MemberWithCli();

  before(async () => {
    await member.at('reboot', 'groups', 'set', 'db', '--limit', '1', '--no-canary');
    for (const id of ['d1', 'd2', 'd3']) {
      await writeHost(member.client, { id, group: 'db', ...waiting('a new kernel') });
    }
  });

  async function limitOf(group: string): Promise<{ limit?: unknown; past?: { limit?: unknown } }> {
    const kv = await member.client.get(`reboot/groups/${group}`);
    return kv === undefined ? {} : JSON.parse(kv.value);
  }

  function answered(answer: string, ...args: string[]): Promise<Outcome> {
    const options = { env: member.env, inputIsTerminal: true, input: answer };
    return lockstep(['reboot', ...args], options);
  }

  test('on a terminal, groups set asks first', async () => {
    const args = ['groups', 'set', 'db', '--limit', '25'];
    const refused = await answered('n\n', ...args);
    assert.equal(refused.exitCode, 1);
    assert.match(
      refused.stderr,
      /25 of 3 hosts in group "db" may be down at the same time \(previously 1\)/,
    );
    assert.match(refused.stderr, /Continue\? \[y\/N\] lockstep: nothing was written\n$/);
    assert.deepEqual(await limitOf('db'), { limit: { count: 1 } });
    const accepted = await answered('y\n', ...args);
    assert.equal(accepted.exitCode, 0);
    assert.deepEqual(await limitOf('db'), { limit: { count: 25 } });
    const lowered = await answered('', 'groups', 'set', 'db', '--limit', '1');
    assert.deepEqual([lowered.stderr, lowered.exitCode], ['', 0]);
  });

  test('elsewhere, groups set warns and lets only one more host go down at first', async () => {
    await writeHost(member.client, { id: 'd4', group: 'db' });
    const { stderr, exitCode } = await member.at('reboot', 'groups', 'set', 'db', '--limit', '3');
    assert.equal(exitCode, 0);
    assert.match(stderr, /3 of 4 hosts .* only one extra host will go down/s);
    assert.match(stderr, /to undo this, run: lockstep reboot groups set db --limit 1\n$/);
    const { limit, past } = await limitOf('db');
    assert.deepEqual([limit, past?.limit], [{ count: 3 }, { count: 1 }]);
    for (const again of [
      ['--soak', '1m'],
      ['--limit', '3'],
    ]) {
      await member.at('reboot', 'groups', 'set', 'db', ...again);
      assert.deepEqual((await limitOf('db')).past, past, `${again} does not end the wait`);
    }
    await member.at('reboot', 'groups', 'set', 'db', '--yes');
    assert.equal((await limitOf('db')).past, undefined);
    await member.at('reboot', 'groups', 'set', 'db', '--limit', '1');
  });

  test('a percentage that leaves no host up waits 5 minutes, and a number until it is confirmed', async () => {
    const set = ['reboot', 'groups', 'set', 'db', '--limit'];
    const percentage = await member.at(...set, '100%');
    assert.match(percentage.stderr, /4 of 4 hosts .* for the next 5m, only one extra host/s);
    const { past, ...policy } = await limitOf('db');
    assert.deepEqual(
      [policy, past?.limit],
      [{ limit: { percent: 100 }, soakMs: 60_000 }, { count: 1 }],
    );
    await member.at(...set, '1');
    assert.match((await member.at(...set, '100')).stderr, /the limit is treated as 1 until/);
    await member.at(...set, '1');
  });

  test('groups set asks whether a new group is misspelt', async () => {
    const { stderr, exitCode } = await answered('\n', 'groups', 'set', 'bd', '--limit', '1');
    assert.match(stderr, /the group is new and has no hosts; did you mean "db"\?/);
    assert.equal(exitCode, 1);
    assert.deepEqual(await limitOf('bd'), {});
    for (const group of ['web', 'db2']) {
      const other = await answered('', 'groups', 'set', group, '--limit', '1');
      assert.deepEqual([other.stderr, other.exitCode], ['', 0]);
    }
  });

  test('--dry-run prints which hosts would reboot, and when', async () => {
    const set = ['reboot', 'groups', 'set', 'db', '--dry-run'];
    const { stdout } = await member.at(...set, '--limit', '2');
    assert.match(
      stdout.toString(),
      /^d1 would reboot immediately\nd2 would reboot immediately\nd3 would wait: 2 hosts are ahead of it/m,
    );
    const unasked = await member.at(...set, '--condition', 'command:true');
    assert.match(
      unasked.stdout.toString(),
      /^d1 would reboot immediately if the conditions are met/m,
    );
    const closed = await member.at(...set, '--window', '2100-01-01 02:00-04:00');
    assert.match(
      closed.stdout.toString(),
      /^d2 would wait: the maintenance window is closed .*; 1 host is ahead of it in the queue$/m,
    );
    assert.deepEqual(await limitOf('db'), { limit: { count: 1 }, soakMs: 60_000 });
    const fleet = await member.at('reboot', 'fleet', 'set', '--limit', '1', '--dry-run');
    assert.match(fleet.stdout.toString(), /^d1 would reboot immediately$/m);
    assert.equal(await member.client.get('reboot/fleet'), undefined);
  });

  test('fleet set names the options that restore the limits', async () => {
    const set = ['reboot', 'fleet', 'set'];
    await member.at(...set, '--limit', '1');
    const { stderr } = await member.at(...set, '--limit', '3', '--write-off', '2');
    assert.match(stderr, /undo this, run: lockstep reboot fleet set --limit 1 --write-off 0\n$/);
    const back = await member.at(...set, '--limit', '1', '--write-off', '0');
    assert.deepEqual([back.stderr, back.exitCode], ['', 0]);
    const none = await member.at(...set, '--no-limit');
    assert.match(none.stderr, /undo this, run: lockstep reboot fleet set --limit 1\n$/);
    await member.at(...set, '--yes');
  });
});
