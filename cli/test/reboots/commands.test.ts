import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import type { GroupPolicy } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import {
  holding,
  waiting,
  writeHost,
} from '../../../recipes/reboot-coordinator/test/support/written-fleet.ts';
import { startLockstep } from '../../../test/support/command.ts';
import { MemberWithCli } from '../../../test/support/members/member-with-cli.ts';
import { initialPolicy } from '../../../test/support/reboot-setup.ts';
import { assertEnds, rowsOf } from '../support/outcomes.ts';

const directory = mkdtempSync(join(tmpdir(), 'lockstep-reboot-'));
after(() => rmSync(directory, { recursive: true, force: true }));

function file(name: string, text: string): string {
  const path = join(directory, name);
  writeFileSync(path, text);
  return path;
}

/** Runs a reboot command that must succeed. @returns its standard output. */
async function printed(member: MemberWithCli, ...args: string[]): Promise<string> {
  const { stdout, stderr, exitCode } = await member.at('reboot', ...args);
  assert.deepEqual([stderr, exitCode], ['', 0], args.join(' '));
  return stdout.toString();
}

async function json(member: MemberWithCli, ...args: string[]): Promise<unknown> {
  return JSON.parse(await printed(member, ...args, '-w', 'json'));
}

describe('groups and fleet', () => {
  const member = new MemberWithCli();

  test('groups set changes only the given settings', async () => {
    const first = ['--limit', '2', '--gap', '90s', '--window', 'daily 02:00-04:00'];
    const shown = await printed(member, 'groups', 'set', 'web', '--no-canary', ...first);
    assert.match(shown, /^web\n {2}limit +2\n {2}windows +daily 02:00-04:00\n/);
    assert.match(shown, /^ {2}gap +90s$/m);
    assert.match(shown, /^ {2}soak +30s \(default\)$/m);
    const more = ['--limit', '20%', '--soak', '0', '--overdue-after', '2h', '--priority', '-1'];
    const set = await member.at(
      'reboot',
      'groups',
      'set',
      'web',
      ...more,
      '--check',
      'key:apps/{id}',
    );
    assert.match(set.stderr, /with the join token cannot read that key/);
    assert.deepEqual(await json(member, 'groups', 'get', 'web'), {
      name: 'web',
      limit: { percent: 20 },
      windows: ['daily 02:00-04:00'],
      gapMs: 90_000,
      soakMs: 0,
      overdueAfterMs: 7_200_000,
      priority: -1,
      checks: ['key:apps/{id}'],
    });
    await printed(member, 'groups', 'set', 'web', '--no-windows', '--no-checks');
    const { windows, checks, gapMs } = (await json(member, 'groups', 'get', 'web')) as never;
    assert.deepEqual([windows, checks, gapMs], [[], [], 90_000]);
    const [head = '', row = ''] = rowsOf(await printed(member, 'groups', 'get', '-w', 'table'));
    assert.match(head, /│ group │ limit │ windows │/);
    assert.match(row, /│ web │ 20% │ always │/);
  });

  test('groups set --token-file stores only the hash of the token, and --no-token removes it', async () => {
    const path = file('token', 'sesame\n');
    await printed(
      member,
      'groups',
      'set',
      'locked',
      '--limit',
      '1',
      '--no-canary',
      '--token-file',
      path,
    );
    const key = new FleetKeys().group('locked');
    const value = (await member.client.get(key))?.value ?? '';
    const hash = createHash('sha256').update('sesame').digest('hex');
    assert.deepEqual(JSON.parse(value), { limit: { count: 1 }, tokenSha256: hash });
    await printed(member, 'groups', 'set', 'locked', '--no-token');
    assert.deepEqual(JSON.parse((await member.client.get(key))?.value ?? ''), {
      limit: { count: 1 },
    });
  });

  test('fleet set sets and removes limits', async () => {
    assert.deepEqual(await json(member, 'fleet', 'get'), {});
    const limits = ['--limit', '10%', '--zone-limit', '3', '--break-after', '0'];
    const set = await printed(member, 'fleet', 'set', ...limits);
    assert.match(set, /^the fleet\n {2}limit +10%\n {2}zone limit +3\n[\s\S]*break after +never\n/);
    await printed(member, 'fleet', 'set', '--no-limit');
    const left = { zoneLimit: { count: 3 }, breakAfter: 0 };
    assert.deepEqual(await json(member, 'fleet', 'get'), left);
    assert.match(await printed(member, 'fleet', 'get', '-w', 'table'), /│ zone limit +│ 3 /);
    await printed(member, 'fleet', 'set', '--no-zone-limit', '--break-after', '3');
  });

  test('a new group is its own canary, until it is told otherwise', async () => {
    const canaryAfter = async (...words: string[]) => {
      const set = ['groups', 'set', 'fresh', ...words, '--output', 'json'];
      const { canary, canaryForMs } = JSON.parse(await printed(member, ...set));
      return [canary, canaryForMs];
    };
    assert.deepEqual(await canaryAfter('--limit', '1'), ['fresh', 3_600_000]);
    assert.deepEqual(await canaryAfter('--no-canary'), [undefined, undefined]);
    assert.deepEqual(await canaryAfter('--gap', '1m'), [undefined, undefined]);
    await printed(member, 'groups', 'remove', 'fresh');
    // A period that the user has typed stays, even if it equals the default's.
    for (const first of [[], ['--canary-for', '1h']]) {
      await canaryAfter('--limit', '1', ...first);
      if (first.length === 0) await canaryAfter('--canary-for', '1h');
      assert.deepEqual(await canaryAfter('--canary', 'fresh'), ['fresh', 3_600_000]);
      await printed(member, 'groups', 'remove', 'fresh');
    }
  });

  test('groups open and close take a group or --all', async () => {
    const run = async (...words: string[]) =>
      JSON.parse(await printed(member, 'groups', ...words, '--output', 'json'));
    assert.deepEqual((await run('open', '--all', '--reason', 'CVE')).opened, ['locked', 'web']);
    assert.equal((await run('close', 'web')).closed, 'web');
    assert.deepEqual((await run('close', '--all')).closed, ['locked']);
    for (const words of [[], ['web', '--all']]) {
      const { stderr } = await member.at('reboot', 'groups', 'open', ...words, '--reason', 'CVE');
      assert.match(stderr, /specify either a group or --all/);
    }
  });

  const warningsOf = async (...words: string[]): Promise<string> => {
    const { stderr, exitCode } = await member.at('reboot', ...words);
    assert.equal(exitCode, 0, stderr);
    return stderr;
  };

  test('groups open shortens the canary period, and warns of what would outlast the opening', async () => {
    const open = ['groups', 'open', 'cve', '--reason', 'CVE'];
    await printed(member, 'groups', 'set', 'cve', '--limit', '1');
    await printed(member, ...open);
    await printed(member, 'groups', 'set', 'cve', '--canary-for', '4h');
    assert.match(await warningsOf(...open, '--for', '4h'), /cve \(4h\) outlasts --for/);
    assert.match(await warningsOf(...open, '--canary-for', '2h'), /cve \(2h\) outlasts --for/);
    assert.deepEqual(await json(member, ...open, '--canary-for', '5m'), {
      opened: 'cve',
      forMs: 3_600_000,
      canaryForMs: 300_000,
    });
    const { opened, canaryForMs } = (await json(member, 'groups', 'get', 'cve')) as never;
    assert.deepEqual([opened.canaryForMs, canaryForMs], [300_000, 4 * 3_600_000]);
    await member.client.put(new FleetKeys().halt('cve'), '{"at":1,"reason":"a test"}');
    assert.match(await warningsOf(...open, '--for', '5h'), /^[^\n]*"cve" is halted[^\n]*\n$/);
    await printed(member, 'resume', '--group', 'cve');
    await printed(member, 'groups', 'remove', 'cve');
  });

  test('groups set and fleet set warn if a typed canary period outlasts every window', async () => {
    const set = ['groups', 'set', 'short'];
    const outlasts = /period of group short \(1h\) outlasts its maintenance window \(1h\)/;
    await printed(member, ...set, '--limit', '1', '--window', 'Sun 02:00-03:00');
    assert.match(await warningsOf(...set, '--canary-for', '1h'), outlasts);
    await printed(member, ...set, '--window', 'daily 02:00-03:00', '--window', 'Sat 12:00-16:00');
    assert.match(await warningsOf('fleet', 'set', '--window', 'daily 00:00-06:00'), outlasts);
    await printed(member, ...set, '--canary', 'web');
    await printed(member, 'fleet', 'set', '--no-windows');
    await printed(member, 'groups', 'remove', 'short');
  });

  test("a group from init keeps its period when it gets another group's canary", async () => {
    await member.client.put(new FleetKeys().group('first'), JSON.stringify(initialPolicy('first')));
    const set = await json(member, 'groups', 'set', 'first', '--canary', 'web');
    assert.equal((set as GroupPolicy).canaryForMs, 3_600_000);
    await printed(member, 'groups', 'remove', 'first');
  });

  test('groups set and fleet set warn if no reboot can ever begin', async () => {
    const past = ['--window', '2020-01-01 02:00-04:00'];
    const outcome = await member.at('reboot', 'groups', 'set', 'never', '--limit', '1', ...past);
    assert.equal(outcome.exitCode, 0);
    assert.match(
      outcome.stderr,
      /^lockstep: no host in group never will ever reboot: .* in the past/,
    );
    const all = ['--blackout', 'daily 00:00-24:00'];
    const fleet = await member.at('reboot', 'fleet', 'set', ...all);
    assert.match(fleet.stderr, /^lockstep: no host in the fleet will ever reboot/);
    const group = await member.at('reboot', 'groups', 'set', 'dark', '--limit', '1');
    assert.match(
      group.stderr,
      /no host in group dark will ever reboot/,
      'the blackout of the fleet',
    );
    await printed(member, 'fleet', 'set', '--no-blackouts');
  });

  test('groups remove deletes a group without hosts', async () => {
    await printed(member, 'groups', 'set', 'old', '--limit', '1');
    await writeHost(member.client, { id: 'o1', group: 'old' }, { isAlive: false });
    const remove = ['groups', 'remove', 'old'];
    const refused = await member.at('reboot', ...remove);
    assertEnds(refused, 1, /still includes o1\. .*lockstep reboot decommission o1/);
    await printed(member, 'decommission', 'o1');
    assert.equal(await printed(member, ...remove), 'removed group old\n');
    assertEnds(await member.at('reboot', ...remove), 1, /unknown group "old"/);
    assert.doesNotMatch(await printed(member, 'status'), /^old:/m);
    assert.match(await printed(member, 'history', '--group', 'old'), /group removed {2}old/);
  });

  test('an unreadable record halts the fleet until the suggested command removes it', async () => {
    const keys = new FleetKeys();
    await member.client.put(keys.host('bad'), '{"id":"bad"}');
    await member.client.put(keys.group('odd'), 'no policy');
    const shown = await printed(member, 'status');
    assert.match(
      shown,
      /hosts\/bad cannot be read: .*; to remove it, run: lockstep reboot decommission bad$/m,
    );
    assert.match(
      shown,
      /groups\/odd cannot be read: .*; to replace it, run: lockstep reboot groups set odd --limit 1$/m,
    );
    await printed(member, 'decommission', 'bad');
    await printed(member, 'groups', 'remove', 'odd');
    assert.doesNotMatch(await printed(member, 'status'), /cannot be read/);
  });

  test('a group name may have an underscore, as the groups of Ansible have', async () => {
    await printed(member, 'groups', 'set', 'web_eu', '--limit', '1');
    assert.match(await printed(member, 'groups', 'get', 'web_eu'), /^web_eu\n {2}limit +1/);
    await printed(member, 'groups', 'remove', 'web_eu');
  });

  test('reboot commands refuse an unknown group, and list the existing groups', async () => {
    const says = /^lockstep: unknown group "wbe"; declared groups are .*web/;
    assertEnds(await member.at('reboot', 'groups', 'get', 'wbe'), 1, says);
    assertEnds(await member.at('reboot', 'pause', '--group', 'wbe'), 1, /unknown group "wbe"/);
    assertEnds(await member.at('reboot', 'status', '--group', 'wbe'), 1, says);
    const limitless = await member.at('reboot', 'groups', 'set', 'new', '--gap', '5m');
    assertEnds(
      limitless,
      1,
      /group new needs a limit on how many of its hosts may be down at the same time/,
    );
  });
});

describe('status', () => {
  const member = new MemberWithCli();

  async function fill(): Promise<void> {
    const { client } = member;
    await printed(member, 'groups', 'set', 'web', '--limit', '2', '--gap', '0', '--no-canary');
    await writeHost(client, {
      id: 'w1',
      name: 'web-1',
      group: 'web',
      version: 'v1',
      ...holding('7', 'rebooting'),
    });
    const failure = { at: Date.now(), reason: 'not back in time' };
    await writeHost(
      client,
      { id: 'w2', group: 'web', ...holding('8', 'overdue'), overdueIn: 'rebooting', failure },
      { isAlive: false },
    );
    await writeHost(client, { id: 'w3', name: 'web-3', group: 'web', ...waiting('a new kernel') });
    await writeHost(
      client,
      { id: 'w4', group: 'web', ...waiting('evil \u001b[2J text') },
      { isAlive: false },
    );
    await writeHost(client, { id: 'w5', group: 'web' });
    await writeHost(client, { id: 'w6', group: 'web' }, { isAlive: false });
    await writeHost(client, { id: 'm1', group: 'wbe', ...waiting('a new kernel') });
  }

  test('status prints the holders, the waiting hosts with the reasons, and the hosts that are down', async () => {
    await fill();
    const shown = await printed(member, 'status');
    for (const line of [
      /^the fleet: 7 hosts, 2 groups, 2 holding a slot, 3 waiting, \d down$/m,
      /^web: 4 of 2 slots in use \(2 by hosts that are not up\), 6 hosts, open$/m,
      /^ {2}w2 is overdue, and w4 and w6 are not responding, so w4 and web-3 are waiting$/m,
      /^ {2}rebooting +web-1 +for 1 min +v1 +a new kernel$/m,
      /^ {2}overdue \(rebooting\) +w2 +for 1 min +a new kernel; see above$/m,
      /^ {2}needs action: w2 \(web\): not back in time; check its console, and only if it cannot be recovered, run: lockstep reboot decommission w2$/m,
      /^ {2}1\. +web-3 +waiting for 1 min: +see above$/m,
      /^ {2}- +w4 +waiting for 1 min: +see above$/m,
      /^ {2}needs action: w4 \(web\): .* lockstep reboot decommission w4$/m,
      /^ {2}down +w6 +see above$/m,
      /^ {2}needs action: w6 \(web\): its agent is not responding; start the agent, or if the host is gone, run: lockstep reboot decommission w6$/m,
      /^ {2}idle +w5$/m,
      /^wbe: 0 of 0 slots in use, 1 host, not declared, needs attention$/m,
      /^the fleet: .*\n {2}needs action: wbe: group "wbe" is not declared; to declare it, run: lockstep reboot groups set wbe --limit 1$/m,
    ]) {
      assert.match(shown, line);
    }
    assert.ok(!shown.includes('\u001b'), 'control characters of agents are escaped');
  });

  test('status HOST prints all reasons why the host does not reboot', async () => {
    const shown = await printed(member, 'status', 'w4');
    assert.match(shown, /^w4, group web: waiting for 1 min\n/);
    assert.match(shown, /reboot requested: evil \\x1b\[2J text\n/);
    assert.match(
      shown,
      /why it is not rebooting:\n {2}no coordinator is running; the agents should elect .*\n {2}its agent is not connected; .*\n {2}w2 is overdue, .*\n$/,
    );
    assert.match(
      await printed(member, 'status', 'web-1'),
      /^web-1 \(id w1\), group web: rebooting .*\n[\s\S]*has held slot 7 for 2 min\n$/,
    );
    assert.match(
      await printed(member, 'status', 'w2'),
      /until it is back in service; check its console, and only if it cannot be recovered, run: lockstep reboot decommission w2\n$/,
    );
    assert.match(
      await printed(member, 'status', 'w5'),
      /its agent reports that no reboot is needed\n$/,
    );
    assert.match(
      await printed(member, 'status', 'w6'),
      /not responding, so it is unknown whether .*\nstart the agent, or if the host is gone, run: lockstep reboot decommission w6\n$/,
    );
    const { host, group } = (await json(member, 'status', 'web-3')) as {
      readonly host: { readonly whyNot: readonly { readonly kind: string }[] };
      readonly group: { readonly name: string };
    };
    assert.deepEqual([host.whyNot.map(({ kind }) => kind), group.name], [['full'], 'web']);
    assertEnds(await member.at('reboot', 'status', 'host-9'), 1, /unknown host "host-9"/);
  });

  test('status -w table prints the groups, the holders, the waiting hosts and the hosts that are down', async () => {
    const rows = rowsOf(await printed(member, 'status', '--group', 'web', '-w', 'table'));
    const heads = rows.filter((row) => row.startsWith('│ group'));
    assert.deepEqual(
      heads.map((head) => head.split('│')[2]?.trim()),
      ['taken', 'holder', 'place', 'down'],
    );
    assert.ok(
      rows.some((row) =>
        /│ web │ │ w4 │ 1 min │ .* │ no coordinator is running; .*; its agent is not connected; .*; w2 is overdue/.test(
          row,
        ),
      ),
    );
    assert.ok(!rows.some((row) => row.includes('wbe')), 'only the selected group');
  });

  test('status prints ten waiting hosts of each group, and all of them with --group', async () => {
    await printed(member, 'groups', 'set', 'long', '--limit', '1');
    for (let at = 0; at < 12; at++) {
      await writeHost(member.client, { id: `l${at}`, group: 'long', ...waiting('a new kernel') });
    }
    assert.match(
      await printed(member, 'status'),
      /^ {2}and 2 more waiting: lockstep reboot status --group long$/m,
    );
    assert.match(
      await printed(member, 'status', '--group', 'long'),
      /^ {2}12\. +l11 .*: +11 hosts are ahead of it in the queue; see above$/m,
    );
  });

  test('status counts the hosts without need for a reboot if there are many, and lists the paused ones', async () => {
    await printed(member, 'groups', 'set', 'calm', '--limit', '1');
    for (let at = 0; at < 12; at++) await writeHost(member.client, { id: `c${at}`, group: 'calm' });
    await printed(member, 'pause', '--host', 'c3');
    const shown = await printed(member, 'status');
    assert.match(shown, /^ {2}idle +c3 +paused: lockstep reboot resume --host c3$/m);
    assert.match(
      shown,
      /^ {2}11 more with no reboot needed: lockstep reboot status --group calm$/m,
    );
    assert.match(await printed(member, 'status', '--group', 'calm'), /^ {2}idle +c11$/m);
  });

  test('status --watch prints only changes, or the whole status for each change as JSON', async () => {
    const lines = startLockstep(['reboot', 'status', '--watch', '--group', 'web'], {
      env: member.env,
    });
    const whole = startLockstep(['reboot', 'status', 'w5', '--watch', '-w', 'json'], {
      env: member.env,
    });
    await lines.seen('web/w5: idle');
    await whole.seen('"state":"idle"');
    await writeHost(member.client, { id: 'w5', group: 'web', ...holding('9', 'draining') });
    await lines.seen('web/w5: draining, a new kernel');
    await whole.seen('"state":"draining"');
    await member.client.delete(new FleetKeys().host('w5'));
    await lines.seen('web/w5: removed');
    for (const running of [lines, whole]) running.stop('SIGINT');
    const { stdout, exitCode } = await lines.done;
    assert.equal(exitCode, 0);
    const told = stdout
      .toString()
      .split('\n')
      .filter((line) => line.includes('web/web-3'));
    assert.equal(told.length, 1, 'an unchanged host is printed once');
    await whole.done;
  });

  test('status --watch redraws a terminal, and leaves the last frame on the screen', async () => {
    const running = startLockstep(['reboot', 'status', '--watch', '--group', 'web'], {
      env: member.env,
      columns: 60,
    });
    await running.seen('the fleet');
    await writeHost(member.client, { id: 'w9', group: 'web', ...holding('10', 'verifying') });
    await running.seen('verifying');
    running.stop('SIGINT');
    const { stdout, exitCode } = await running.done;
    const text = stdout.toString();
    assert.equal(exitCode, 0);
    assert.ok(text.startsWith('\u001b[?1049h'), 'in the alternate screen');
    const [, left = ''] = text.split('\u001b[?25h\u001b[?1049l');
    assert.match(left, /the fleet.*[\s\S]*verifying/);
    const frames = text.slice(0, -left.length).split('\u001b[H');
    const rows = (frames.at(-1) ?? '').split('\r\n').map((row) => stripVTControlCharacters(row));
    assert.ok(rows.length <= 24 && rows.every((row) => row.length <= 60), 'it fits');
  });
});
