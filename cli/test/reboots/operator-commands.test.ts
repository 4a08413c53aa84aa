import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { Maintenance } from '@lockstep/client';
import type { FleetStatus, HistoryEntry } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import {
  holding,
  readHost,
  waiting,
  writeHost,
} from '../../../recipes/reboot-coordinator/test/support/written-fleet.ts';
import { startLockstep } from '../../../test/support/command.ts';
import { MemberWithCli } from '../../../test/support/members/member-with-cli.ts';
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

describe('operator requests and history', () => {
  const member = new MemberWithCli();

  async function entries(...args: string[]): Promise<HistoryEntry[]> {
    const text = await printed(member, 'history', ...args, '-w', 'json');
    return text
      .trim()
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line));
  }

  test('pause and resume support --host, --group and --all, and status prints the reason', async () => {
    await printed(member, 'groups', 'set', 'web', '--limit', '1');
    await writeHost(member.client, {
      id: 'w1',
      name: 'web-1',
      group: 'web',
      ...waiting('a new kernel'),
    });
    for (const target of [['--host', 'web-1'], ['--group', 'web'], ['--all']]) {
      const what = target[1] ?? 'the fleet';
      const paused = await printed(member, 'pause', ...target, '--reason', 'the sale');
      assert.match(paused, new RegExp(`^${what} is paused`));
      assert.match(await printed(member, 'status', 'w1'), /is paused by \S+@\S+: the sale/);
      assert.equal(await printed(member, 'resume', ...target), `${what} is resumed\n`);
      assert.match(await printed(member, 'status', 'w1'), /no coordinator is running/);
    }
    const kinds = (await entries()).map(({ kind, host, group }) => [kind, host ?? group ?? 'all']);
    const both = (what: string) => [
      ['paused', what],
      ['resumed', what],
    ];
    assert.deepEqual(kinds.slice(1), [...both('w1'), ...both('web'), ...both('all')]);
  });

  test('now moves a host to the head of the queue, even if it needs no reboot', async () => {
    await writeHost(member.client, { id: 'w2', name: 'web-2', group: 'web' });
    assert.match(
      await printed(member, 'now', 'web-2', '--reason', 'a try'),
      /^web-2 will reboot next/,
    );
    assert.match(
      await printed(member, 'status', 'w2'),
      /position 1 in the queue[\s\S]*ordered by \S+: a try/,
    );
    assert.match(await printed(member, 'status', 'w1'), /1 host is ahead of it in the queue/);
    await printed(member, 'pause', '--host', 'w2', '--reason', 'a new disk');
    const { stderr, exitCode } = await member.at('reboot', 'now', 'w2');
    assert.equal(exitCode, 0);
    assert.match(
      stderr,
      /w2 is paused by \S+: a new disk; first run lockstep reboot resume --host w2/,
    );
    await printed(member, 'resume', '--host', 'w2');
    await printed(member, 'pause', '--group', 'web', '--reason', 'a sale');
    assert.match(
      (await member.at('reboot', 'now', 'w2')).stderr,
      /w2 may still have to wait because group "web" is paused/,
    );
    await printed(member, 'resume', '--group', 'web');
    await printed(member, 'resume', '--host', 'w2');
  });

  test('release removes the slot of a host, and requires a reason', async () => {
    await writeHost(member.client, { id: 'w3', group: 'web', ...holding('41', 'overdue') });
    const without = await member.at('reboot', 'release', 'w3');
    assertEnds(without, 1, /missing --reason; releasing a slot requires a reason/);
    assert.notEqual((await readHost(member.client, 'w3'))?.grant, undefined);
    assert.equal(
      await printed(member, 'release', 'w3', '--reason', 'its board is broken'),
      'w3 no longer holds a slot\n',
    );
    assert.equal((await readHost(member.client, 'w3'))?.grant, undefined);
    const [row] = await entries('--host', 'w3', '--limit', '1');
    assert.deepEqual(
      [row?.kind, row?.grant, row?.reason],
      ['released', '41', 'its board is broken'],
    );
    const again = await member.at('reboot', 'release', 'w3', '--reason', 'x');
    assertEnds(again, 1, /w3 does not hold a slot: it is idle/);
  });

  test('decommission removes the host and its slot', async () => {
    await writeHost(
      member.client,
      { id: 'w4', group: 'web', ...holding('42', 'rebooting') },
      { isAlive: false },
    );
    assert.deepEqual(await json(member, 'decommission', 'w4'), {
      order: 'decommission',
      host: 'w4',
      reason: '',
    });
    assert.equal(await readHost(member.client, 'w4'), undefined);
    assertEnds(await member.at('reboot', 'decommission', 'w4'), 1, /unknown host "w4"/);
  });

  test('now refuses a name that two hosts have, and prints their ids', async () => {
    for (const id of ['t1', 't2'])
      await writeHost(member.client, { id, name: 'twin', group: 'web' });
    assertEnds(
      await member.at('reboot', 'now', 'twin'),
      1,
      /2 hosts are named twin; specify one by ID \(t1 is connected, t2 is connected\)/,
    );
  });

  test('history supports --host, --group, --limit, --follow and tables', async () => {
    const newest = await entries('--limit', '2');
    assert.deepEqual(
      newest.map(({ kind }) => kind),
      ['released', 'decommissioned'],
    );
    assert.match(
      await printed(member, 'history', '--host', 'w3'),
      /^\S+Z {2}released {2}web\/w3 {2}\(slot 41, .*by .*\): its board is broken\n$/,
    );
    const rows = rowsOf(
      await printed(member, 'history', '--group', 'web', '--limit', '1', '-w', 'table'),
    );
    assert.match(rows[1] ?? '', /│ decommissioned │ web │ w4 │ 42 │/);
    const follow = ['reboot', 'history', '--follow', '--limit', '1', '--group', 'web'];
    const running = startLockstep(follow, { env: member.env });
    await running.seen('decommissioned');
    await printed(member, 'pause', '--all');
    await printed(member, 'pause', '--group', 'web', '--reason', 'later');
    await running.seen('later');
    running.stop('SIGINT');
    const { stdout, exitCode } = await running.done;
    const kinds = stdout
      .toString()
      .trim()
      .split('\n')
      .map((line) => line.split('  ')[1]);
    assert.deepEqual(
      [kinds, exitCode],
      [['decommissioned', 'paused'], 0],
      'only the selected group',
    );
  });

  test('pause, resume and status select hosts by label', async () => {
    for (const [id, rack] of Object.entries({ l1: 'r7', l2: 'r7', l3: 'r8' })) {
      await writeHost(member.client, { id, group: 'web', labels: { rack, role: 'db' } });
    }
    const r7 = ['--label', 'rack=r7', '--label', 'role=db'];
    assert.match(
      await printed(member, 'pause', ...r7),
      /^each of 2 hosts with rack=r7, role=db is/,
    );
    const paused = async (): Promise<string[]> => {
      const { hosts } = (await json(member, 'status', '--label', 'role=db')) as FleetStatus;
      return hosts.filter(({ paused }) => paused !== undefined).map(({ id }) => id);
    };
    assert.deepEqual(await paused(), ['l1', 'l2']);
    assert.match(await printed(member, 'status', 'l1'), /\n {2}labels rack=r7, role=db\n/);
    assert.match(await printed(member, 'status', '--label', 'rack=r8'), /^the fleet: 1 host,/);
    await printed(member, 'resume', ...r7);
    assert.deepEqual(await paused(), []);
    await printed(member, 'pause', ...r7);
    await printed(member, 'pause', '--host', 'l2', '--reason', 'a new disk');
    const { stderr } = await member.at('reboot', 'resume', ...r7);
    assert.match(stderr, /resumed l2, previously paused by \S+: a new disk$/m);
  });

  test('confirm accepts the machine that status describes, and asks which if there are several', async () => {
    const at = Date.now();
    const refused = ['b1', 'b2'].map((bootId) => ({ at, why: 'its secret is different', bootId }));
    const host = { id: 'w5', name: 'web-5', group: 'web', ...holding('43', 'rebooting') };
    await writeHost(member.client, host);
    assertEnds(await member.at('reboot', 'confirm', 'web-5'), 1, /no other machine claims to be/);
    await writeHost(member.client, { ...host, refusedAt: at, refused });
    const shown = await printed(member, 'status', '--group', 'web');
    assert.match(
      shown,
      /^ {2}refused {2}web-5 {2}.*\(boot b1\).*: lockstep reboot confirm web-5 --boot-id b1; /m,
    );
    assert.match(
      await printed(member, 'status', '-w', 'table'),
      /│ web-5 +│ another machine \(boot b2\)/,
    );
    assertEnds(
      await member.at('reboot', 'confirm', 'web-5'),
      1,
      /several machines claim.*--boot-id b2/,
    );
    assert.equal(
      await printed(member, 'confirm', 'web-5', '--boot-id', 'b2', '--reason', 'a new disk'),
      'web-5 is now the machine with boot ID b2 (its secret is different); its agent will be accepted on its next attempt\n',
    );
    const known = await readHost(member.client, 'w5');
    assert.deepEqual([known?.bootId, known?.grant?.id, known?.refused], ['b2', '43', undefined]);
    const { stderr, exitCode } = await member.at('reboot', 'decommission', 'w5');
    assert.match(stderr, /its agent is still running, so the host will rejoin/);
    assert.equal(exitCode, 0);
  });

  test('groups set converts a typed window', async () => {
    const window = ['--window', 'Mon-Fri 2am-4am'];
    const set = await member.at('reboot', 'groups', 'set', 'typed', '--limit', '1', ...window);
    assert.match(set.stdout.toString(), /windows +Mon\.\.Fri 02:00-04:00\n/);
    assert.equal(set.exitCode, 0);
  });

  test('a misleading time zone is refused, unless it is stored already', async () => {
    const window = ['--window', 'daily 02:00-05:00 BST'];
    for (const words of [
      ['groups', 'set', 'uk', '--limit', '1', ...window],
      ['fleet', 'set', '--time-zone', 'bst'],
    ]) {
      const { exitCode, stderr } = await member.at('reboot', ...words);
      assert.match(stderr, /is interpreted as Asia\/Dhaka; .* Europe\/London/);
      assert.equal(exitCode, 1);
    }
    await member.at('put', 'reboot/groups/uk', '{"limit":{"count":1},"timeZone":"BST"}');
    const { exitCode, stderr } = await member.at('reboot', 'groups', 'set', 'uk', ...window);
    assert.deepEqual([exitCode, /Asia\/Dhaka/.test(stderr)], [0, true]);
  });
});

describe('import', () => {
  const member = new MemberWithCli();
  const machine = '1c09ca98649c4c7abc779cd04c96812e';
  const hashed = '978a225b3d7b40e9acd7ce9b62f68444';
  const dump = file(
    'dump.json',
    JSON.stringify({
      'coreos.com/updateengine/rebootlock/semaphore': `{"semaphore":1,"max":2,"holders":["${machine}"]}`,
      'coreos.com/updateengine/rebootlock/groups/db/semaphore':
        '{"semaphore":-1,"max":0,"holders":["named"]}',
    }),
  );
  const locksmith = ['import', 'locksmith', dump, '--group-map', '=web'];

  test('import without --apply prints the changes, and writes nothing', async () => {
    const { revision } = (await new Maintenance(member.client).status()).header;
    const told = await printed(member, ...locksmith);
    assert.equal(
      told,
      `web (originally ""): declared with limit 2
  ${hashed} (machine ID ${machine}): holds a slot, rebooting
db: declared with limit 1, and paused because its original limit is 0
  named: holds a slot, rebooting
nothing was written; use --apply to import
`,
    );
    assert.equal((await new Maintenance(member.client).status()).header.revision, revision);
  });

  test('import --apply declares groups, imports holders, and pauses a group with limit 0', async () => {
    await writeHost(member.client, { id: 'named', group: 'db', version: 'v1' });
    const guard = await member.client.get(new FleetKeys().guard);
    assert.equal(guard, undefined);
    const told = await printed(member, ...locksmith, '--apply');
    assert.match(told, /\n {2}named: already has a record, left unchanged\ndone\n$/);
    const host = await readHost(member.client, hashed);
    assert.deepEqual(
      [host?.via, host?.state, host?.group, host?.grant?.id],
      ['fleetlock', 'rebooting', 'web', '1'],
    );
    assert.equal((await readHost(member.client, 'named'))?.version, 'v1', 'not overwritten');
    assert.equal((await member.client.get(new FleetKeys().guard))?.value, '1');
    const shown = await printed(member, 'status');
    assert.match(shown, /^web: 1 of 2 slots in use/m);
    assert.match(
      shown,
      /^db: .*paused\n {2}reboots are on hold because group "db" is paused by .*: imported from locksmith, where its limit was 0; to continue, run lockstep reboot resume --group db$/m,
    );
    const history = await printed(member, 'history', '--host', hashed);
    assert.match(history, /imported {2}web\/978a\w+ {2}\(slot 1, .*\): imported from locksmith\n$/);
    const again = await printed(member, ...locksmith, '--apply');
    assert.match(
      again,
      /already declared, left unchanged\n {2}978a.*: already has a record, left unchanged/,
    );
  });

  test('import --apply imports more holders than fit into one transaction', async () => {
    const holders = Array.from({ length: 90 }, (_, at) => `h${at}`);
    const path = file('one.json', JSON.stringify({ total_slots: 100, holders }));
    const air = ['import', 'airlock', path, '--group', 'big', '--apply'];
    const { groups } = (await json(member, ...air)) as never as {
      groups: { imported: string[] }[];
    };
    assert.deepEqual(groups[0]?.imported, holders);
    assert.match(
      await printed(member, 'status', '--group', 'big'),
      /^big: 90 of 100 slots in use/m,
    );
    const grants = await Promise.all(
      holders.map(async (id) => (await readHost(member.client, id))?.grant?.id),
    );
    assert.equal(new Set(grants).size, 90, 'each slot has a different id');
  });
});

describe('a fleet that is not patched', () => {
  const member = new MemberWithCli();
  const reboot = (...args: string[]) => member.at('reboot', ...args);

  test('patched exits with 0 only if there are hosts, and each is known to need no reboot', async () => {
    const answer = async (...args: string[]): Promise<string> => {
      const { exitCode, stdout } = await reboot('patched', ...args);
      return `${exitCode} ${stdout}`;
    };
    assert.equal(await answer(), '5 not known to be patched\nno hosts have registered\n');
    for (const group of ['web', 'db'])
      await printed(member, 'groups', 'set', group, '--limit', '1');
    await writeHost(member.client, { id: 'w1', group: 'web' });
    assert.match(await answer(), /^0 patched: 1 host, no reboot needed\nnot checked: .*\n$/);
    const unknownNeed = { since: Date.now(), why: 'exit code 127' };
    await writeHost(member.client, { id: 'd1', group: 'db', unknownNeed, unfit: 'refused' });
    await writeHost(member.client, { id: 'd2', group: 'db', ...waiting('a new kernel') });
    const text = await answer();
    assert.match(text, /^5 not patched\n/);
    assert.match(
      text,
      /^group db .* needs attention: d1 is failing its checks, so d2 is waiting$/m,
    );
    assert.match(text, /^1 of 3 hosts are waiting .*\n {2}db\/d2 for /m);
    assert.match(text, /^1 of 3 hosts cannot tell .*\n {2}db\/d1 for .*: exit code 127$/m);
    assert.match(await answer('--group', 'web'), /^0 patched/);
  });

  test('patched --package fails for hosts that cannot answer, and leaves no question behind', async () => {
    const { exitCode, stdout } = await reboot('patched', '--package', 'a>=1', '--group', 'web');
    assert.equal(exitCode, 5);
    assert.match(
      `${stdout}`,
      /^not known to be patched\n1 of 1 hosts cannot answer:\n {2}web\/w1: /,
    );
    assert.deepEqual((await member.client.range({ prefix: new FleetKeys().questions })).kvs, []);
  });

  test('now warns about an unhealthy host, and takes either a host or a group', async () => {
    assert.match(
      (await reboot('now', 'd1')).stderr,
      /d1 is failing a check, so it will reboot even if/,
    );
    assert.deepEqual(await json(member, 'now', '--group', 'web'), {
      order: 'now',
      group: 'web',
      hosts: ['w1'],
      reason: '',
    });
    assert.match((await reboot('now', 'w1', '--group', 'web')).stderr, /cannot be used together/);
    assert.match((await reboot('now', '--group', 'wbe')).stderr, /unknown group "wbe"/);
  });

  test('now lists the hosts in a group that it skips', async () => {
    await writeHost(member.client, { id: 'w2', group: 'web', ...holding('7', 'verifying') });
    assert.match((await reboot('now', '--group', 'web')).stderr, /skipped w2/);
  });

  test('resume ends the failure of a host that is in service', async () => {
    const failure = { at: Date.now(), reason: 'it runs v1 instead of v2' };
    await printed(member, 'groups', 'set', 'app', '--limit', '1');
    await writeHost(member.client, { id: 'a1', group: 'app', state: 'failed', failure });
    assert.equal((await reboot('patched', '--group', 'app')).exitCode, 5);
    await reboot('resume', '--host', 'a1');
    assert.equal((await reboot('patched', '--group', 'app')).exitCode, 0);
  });

  test('resume --all names the breakers that it closes, and the pauses that stay', async () => {
    await member.client.put(new FleetKeys().halt('app'), '{}');
    await printed(member, 'pause', '--group', 'web');
    const { stderr } = await reboot('resume', '--all');
    assert.match(stderr, /app is no longer halted.*\n.*web is still on hold: .* is paused/);
    await printed(member, 'resume', '--group', 'web');
  });

  test('status names the command that confirms a limit above the number of hosts', async () => {
    const { exitCode, stderr } = await reboot('groups', 'set', 'db', '--limit', '25');
    assert.deepEqual([exitCode, /is treated as 1/.test(stderr)], [0, true]);
    await reboot('groups', 'set', 'db', '--gap', '1s', '--yes');
    assert.match(
      await printed(member, 'status'),
      /25 is treated as 1.*: lockstep reboot groups set db --yes$/m,
    );
    await printed(member, 'groups', 'set', 'db', '--yes');
    assert.match(await printed(member, 'status'), /^db: 1 of 25 slots in use/m);
  });
});
