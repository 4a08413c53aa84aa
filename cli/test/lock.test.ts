import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { before, describe, type TestContext, test } from 'node:test';
import { lockstep, type Outcome, startLockstep } from '../../test/support/command.ts';
import { deleteEach } from '../../test/support/delete-each.ts';
import { connect } from '../../test/support/members/clients.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { MemberWithCli } from '../../test/support/members/member-with-cli.ts';
import { assertEnds, rowsOf } from './support/outcomes.ts';

describe('lock and inspect lock', () => {
  const member = new MemberWithCli();
  const { at } = member;
  const newName = (): string => member.newName('lock');
  before(async () => void (await member.client.leases.grant({ ttl: 600, id: '8' })));

  async function addEntry(name: string, who: string, identity?: string): Promise<string> {
    const key = `${name}/8.${who}`; // Begins with its lease, as the keys of all queue entries do.
    const value = identity === undefined ? '' : JSON.stringify({ identity, metadata: {} });
    await member.client.put(key, value, { lease: '8' });
    return key;
  }

  async function entryCount(name: string): Promise<number> {
    return (await member.client.range({ prefix: `${name}/` })).count;
  }

  async function untilEntryCount(name: string, count: number): Promise<void> {
    const { kvs, header } = await member.client.range({ prefix: `${name}/` });
    if (kvs.length === count) return;
    const watch = member.client.watch({ prefix: `${name}/`, startRevision: header.revision + 1 });
    for await (const _ of watch) if ((await entryCount(name)) === count) return;
  }

  test('lock without a command prints its key, and holds the lock until a stop signal', async () => {
    const name = newName();
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      const holding = startLockstep(['lock', name, '--identity', 'me'], { env: member.env });
      await holding.seen('\n');
      const { stdout: shown } = await at('inspect', 'lock', name, '-w', 'json');
      const { holder } = JSON.parse(shown.toString());
      assert.equal(holder.identity, 'me');
      holding.stop('SIGTSTP');
      await holding.said('ignoring Ctrl-Z');
      holding.stop(signal);
      const { stdout, exitCode } = await holding.done;
      assert.deepEqual([stdout.toString(), exitCode], [`${holder.key}\n`, 0]);
      assert.equal(await entryCount(name), 0);
    }
  });

  test('lock -w json prints the name, the key and the token', async () => {
    const name = newName();
    const holding = startLockstep(['lock', name, '-w', 'json'], { env: member.env });
    await holding.seen('\n');
    const [kv] = (await member.client.range({ prefix: `${name}/` })).kvs;
    holding.stop('SIGINT');
    const shown = JSON.parse((await holding.done).stdout.toString());
    assert.deepEqual(shown, { name, key: kv?.key, token: kv?.createRevision });
  });

  test('lock exits with 121 if the lock is not free, immediately with --try, or after --wait', async () => {
    const name = newName();
    await addEntry(name, 'a', 'host-1\u001b[2J');
    const tried = await at('lock', name, '--try', '--', 'true');
    assertEnds(
      tried,
      121,
      /^lockstep: the lock "lock-\d+" is not available: host-1\\x1b\[2J holds it\n$/,
    );
    const waited = await at('lock', name, '--wait', '50ms', '--', 'true');
    assertEnds(
      waited,
      121,
      /^lockstep: the lock "lock-\d+" did not become available within 50ms: host-1/,
    );
    assert.equal(await entryCount(name), 1, 'both have left the queue');
  });

  test('lock leaves the queue on a signal, and exits with 128 plus the signal number', async () => {
    const name = newName();
    await addEntry(name, 'a', 'host-1');
    for (const [signal, exitCode] of [
      ['SIGINT', 130],
      ['SIGTERM', 143],
      ['SIGHUP', 129],
      ['SIGUSR1', 128 + constants.signals.SIGUSR1],
    ] as const) {
      const waiting = startLockstep(['lock', name, '--', 'true'], { env: member.env });
      await untilEntryCount(name, 2);
      waiting.stop(signal);
      assertEnds(await waiting.done, exitCode, /^$/);
      assert.equal(await entryCount(name), 1);
    }
  });

  test('lock prints the holder and the position in the queue if stderr is a terminal', async () => {
    const name = newName();
    const first = await addEntry(name, 'a', 'host-1');
    const second = await addEntry(name, 'b');
    const waiting = startLockstep(['lock', name], { env: member.env, errorIsTerminal: true });
    await waiting.said(`waiting for the lock "${name}", 2 ahead in the queue: host-1 holds it\n`);
    await member.client.delete(first);
    await member.client.delete(second);
    await waiting.seen('\n');
    waiting.stop('SIGINT');
    assert.equal((await waiting.done).exitCode, 0);
  });

  test('lock refuses a lock that its parent process holds, because that would deadlock', async () => {
    const name = newName();
    const key = await addEntry(name, 'a', 'me');
    const under = { env: { ...member.env, LOCKSTEP_LOCK_KEY: key } };
    const nested = await lockstep(['lock', name, '--', 'true'], under);
    assertEnds(
      nested,
      125,
      /cannot be acquired: this process is already running under it .*\n {2}the command was not run/,
    );
    assertEnds(await lockstep(['lock', name], under), 1, /would deadlock/);
    // Other locks can be acquired, and the same lock after its release.
    assert.equal((await lockstep(['lock', newName(), '--', 'true'], under)).exitCode, 0);
    await member.client.delete(key);
    assert.equal((await lockstep(['lock', name, '--', 'true'], under)).exitCode, 0);
  });

  test('lock --once-within runs the command on one host, also if it fails or others wait', async (t) => {
    const name = newName();
    const directory = mkdtempSync(join(tmpdir(), 'lockstep-once-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const runs = join(directory, 'runs');
    const command = ['sh', '-c', `echo run >> '${runs}'; sleep 0.5; exit 3`];
    const start = (): Promise<Outcome> =>
      at('lock', name, '--once-within', '1m', '--identity', 'host-1\n', '--', ...command);
    const codes = (await Promise.all([start(), start(), start()])).map(({ exitCode }) => exitCode);
    assert.deepEqual(codes.sort(), [0, 0, 3]);
    const said =
      /^lockstep: skipped the command: host-1\\n already started it within the last 1m\n$/;
    assertEnds(await start(), 0, /^$/);
    const atTerminal = { env: member.env, errorIsTerminal: true };
    assertEnds(
      await lockstep(['lock', name, '--once-within', '1m', '--', 'true'], atTerminal),
      0,
      said,
    );
    assert.equal(readFileSync(runs, 'utf8'), 'run\n');
    const kv = await member.client.get(`${name}.once/start`);
    const lease = await member.client.leases.timeToLive(kv?.lease ?? '');
    assert.equal(lease?.grantedTtl, 60);
    await member.client.leases.revoke(kv?.lease ?? '');
    assert.equal((await start()).exitCode, 3, 'runs again when the lease has expired');
  });

  test('lock --once-within runs the command if an outage has kept the record of an old start', async () => {
    for (const [minutes, exitCode] of [
      [1.5, 0],
      [2.5, 3],
    ] as const) {
      const name = newName();
      const { id: lease } = await member.client.leases.grant({ ttl: 60 });
      const time = new Date(Date.now() - minutes * 60_000).toISOString();
      await member.client.put(`${name}.once/start`, `host-1 at ${time}`, { lease });
      const start = () => at('lock', name, '--once-within', '1m', '--', 'sh', '-c', 'exit 3');
      assert.equal((await start()).exitCode, exitCode);
      assertEnds(await start(), 0, /^$/);
    }
  });

  test('lock --once-within stops waiting when another host starts the command', async () => {
    const name = newName();
    await addEntry(name, 'a', 'host-1');
    const waiting = startLockstep(['lock', name, '--once-within', '1m', '--', 'false'], {
      env: member.env,
      errorIsTerminal: true,
    });
    await untilEntryCount(name, 2);
    await member.client.put(`${name}.once/start`, 'host-1');
    assertEnds(await waiting.done, 0, /host-1 already started it/);
    assert.equal(await entryCount(name), 1);
    // Also if the lock is held, and would not be waited for.
    assertEnds(await at('lock', name, '--try', '--once-within', '1m', '--', 'false'), 0, /^$/);
    assertEnds(await at('lock', name, '--once-within', '1m'), 1, /requires a command after "--"/);
  });

  test('lock --once-within fails on every host if the command cannot be started', async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'lockstep-once-'));
    t.after(() => rmSync(directory, { recursive: true }));
    writeFileSync(join(directory, 'plain'), '#!/bin/sh\n');
    writeFileSync(join(directory, 'dos'), '#!/bin/sh\r\n', { mode: 0o755 });
    for (const [program, exitCode, said] of [
      ['cd', 127, /"cd" is a shell builtin/],
      ['source', 127, /"source" was not found/],
      [join(directory, 'dos'), 127, /requires the interpreter "\/bin\/sh\\r", which was not found/],
      [join(directory, 'plain'), 126, /is not executable/],
      [directory, 126, /is not executable/],
    ] as const) {
      const name = newName();
      const start = (...command: string[]) =>
        at('lock', name, '--once-within', '1m', '--', ...command);
      for (const _ of [1, 2]) assertEnds(await start(program), exitCode, said);
      assert.match((await at('jobs', '--check', name)).stdout.toString(), /has failed: run 1: /);
      assertEnds(await start('sh', '-c', 'exit 3'), 3, /^$/);
      assertEnds(await start(program), exitCode, said);
    }
  });

  test('lock --once-within holds a lease that outlasts a restart, unless --ttl is given', async () => {
    for (const [options, ttl] of [
      [[], 10],
      [['--once-within', '5s'], 30],
      [['--once-within', '2m'], 120],
      [['--once-within', '10m'], 300],
      [['--once-within', '10m', '--ttl', '10'], 10],
    ] as const) {
      const name = newName();
      await addEntry(name, 'a');
      const waiting = startLockstep(['lock', name, ...options, '--', 'true'], { env: member.env });
      await untilEntryCount(name, 2);
      const { kvs } = await member.client.range({ prefix: `${name}/` });
      const { lease = '' } = kvs.find((kv) => kv.lease !== '8') ?? {};
      assert.equal((await member.client.leases.timeToLive(lease))?.grantedTtl, ttl);
      waiting.stop('SIGTERM');
      await waiting.done;
    }
  });

  test('the record of lock --once-within expires until the command runs a second time', async () => {
    const name = newName();
    const days: unknown[] = [];
    for (const _ of [1, 2]) {
      await at('lock', name, '--once-within', '1m', '--', 'false');
      await member.client.delete(`${name}.once/start`);
      const { lease = '' } = (await member.client.get(`${name}.once/runs`)) ?? {};
      const found = await member.client.leases.timeToLive(lease);
      days.push(found && Math.round(found.grantedTtl / 86_400));
    }
    assert.deepEqual(days, [40, undefined]);
  });

  test('lock --once-within records a waiting run of a later time as missed', async () => {
    const name = newName();
    const first = await addEntry(name, 'a');
    const waiting = at('lock', name, '--once-within', '1m', '--', 'true');
    await untilEntryCount(name, 2);
    const later = JSON.stringify({ identity: '', metadata: {}, since: Date.now() + 3_600_000 });
    await member.client.put(`${name}/8.b`, later, { lease: '8' });
    await member.client.delete(first);
    assertEnds(await waiting, 0, /^$/);
    await member.client.delete(`${name}/8.b`);
    assert.match((await at('jobs', name)).stdout.toString(), /missed +1 run.*\n.*succeeded/);
  });

  test('lock exits with 122 when its key is deleted', async () => {
    const name = newName();
    const holding = startLockstep(['lock', name], { env: member.env });
    await holding.seen('\n');
    await deleteEach(member.client, `${name}/`);
    const { stderr, exitCode } = await holding.done;
    assert.match(stderr, /^lockstep: the lock was lost: .+ was deleted\n$/);
    assert.equal(exitCode, 122);
  });

  test('inspect lock prints the holder and the waiters, or that the lock is free', async () => {
    const name = newName();
    const show = async (...how: string[]): Promise<string> => {
      const { stdout, stderr, exitCode } = await at('inspect', 'lock', name, ...how);
      assert.deepEqual([stderr, exitCode], ['', 0]);
      return stdout.toString();
    };
    const draw = async (): Promise<string[]> => rowsOf(await show('-w', 'table'));
    const head = '│ place │ identity │ token │ lease │ remaining │';
    assert.equal(await show(), `the lock "${name}" is free\n`);
    assert.deepEqual(await draw(), [head, '│ free │ │ │ │ │']);
    assert.deepEqual(JSON.parse(await show('-w', 'json')), { name, holder: null, waiting: [] });

    await member.client.leases.grant({ ttl: 600, id: '7' });
    const put = async (who: string, value: string): Promise<number> => {
      const reply = await member.client.put(`${name}/7.${who}`, value, { lease: '7' });
      return reply.header.revision;
    };
    const alice = await put('z', '{"identity":"alice"}');
    const bob = await put('a', '{"identity":"bob\\nbuilder"}');
    const nobody = await put('b', 'of another program');
    // A key of another lock, which the queue ignores.
    await member.client.put(`${name}2/x`, '');
    assert.match(
      await show(),
      new RegExp(
        `^the lock "${name}" is held by alice\n` +
          ` {2}token ${alice}, lease 7 \\(expires in (599|600) s unless renewed, TTL 600 s\\)\n` +
          '2 waiting, in queue order:\n' +
          ` {2}bob\\\\nbuilder, token ${bob}, lease 7\n` +
          ` {2}the owner of lease 7, token ${nobody}, lease 7\n$`,
      ),
    );
    const rows = await draw();
    assert.match(rows[1] ?? '', new RegExp(`^│ holder │ alice │ ${alice} │ 7 │ (599|600) s │$`));
    assert.deepEqual(rows.slice(2), [
      `│ 1 │ bob\\nbuilder │ ${bob} │ 7 │ │`,
      `│ 2 │ │ ${nobody} │ 7 │ │`,
    ]);
    const { holder, waiting } = JSON.parse(await show('-w', 'json'));
    assert.deepEqual(
      [holder.key, holder.token, holder.lease, holder.grantedTtl, waiting.length],
      [`${name}/7.z`, alice, '7', 600, 2],
    );
    assert.equal(waiting[0].identity, 'bob\nbuilder');

    await deleteEach(member.client, `${name}/`);
    // A key without a lease, which the queue ignores.
    await member.client.put(`${name}/c`, '{"identity":"stuck"}');
    assert.equal(await show(), `the lock "${name}" is free\n`);
  });
});

async function fake(t: TestContext): Promise<FakeMember> {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  return member;
}

test('lock exits with 125 if no member answers, or with 2 if it has no command', async (t) => {
  const member = await fake(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  await member.refuse();
  const how = ['lock', 'nightly', '--wait', '1ms', '--timeout', '50ms'];
  const under = await lockstep([...how, '--', 'true'], { env });
  assertEnds(under, 125, /no member is responding at [\s\S]*the command was not run/);
  assertEnds(await lockstep(how, { env }), 2, /no member is responding at/);
});

test('lock exits with 125 if the store refuses the request, or with 1 if it has no command', async (t) => {
  const member = await fake(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  member.failNext('lease.grant', 'no_space');
  const under = await lockstep(['lock', 'nightly', '--', 'true'], { env });
  assertEnds(under, 125, /status --cluster[\s\S]*the command was not run/);
  member.failNext('lease.grant', 'no_space');
  assertEnds(await lockstep(['lock', 'nightly'], { env }), 1, /status --cluster/);
});

for (const words of [
  ['lock', 'a'],
  ['elect', 'a', 'value'],
]) {
  test(`${words[0]} keeps waiting through an outage in which its lease expires`, async (t) => {
    const member = await fake(t);
    const env = { LOCKSTEP_ENDPOINTS: member.address };
    const client = connect(t, member);
    await client.leases.grant({ ttl: 600, id: '8' });
    await client.put('a/8', '', { lease: '8' });
    const entries = client.watch({ prefix: 'a/' });
    await entries.ready();
    const waiting = startLockstep([...words, '--ttl=3', '--timeout=2s'], { env });
    t.after(() => waiting.stop('SIGTERM'));
    for await (const _ of entries) break;
    await member.refuse();
    const ended = waiting.done.then(({ stderr }) => stderr);
    assert.equal(await Promise.race([waiting.said('still waiting').then(() => ''), ended]), '');
    member.delete({ prefix: 'a/' });
    await member.listenAgain();
    await waiting.seen('a/');
    waiting.stop('SIGTERM');
    assert.equal((await waiting.done).exitCode, 0);
  });
}
