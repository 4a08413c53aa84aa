import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parseEnv } from 'node:util';
import { Client } from '@lockstep/client';
import { leaseInHex } from '@lockstep/client/internal';
import { Mutex } from '@lockstep/locks';
import * as fc from 'fast-check';
import { lockstep, type Outcome, type Running, startLockstep } from '../../test/support/command.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { turn } from '../../test/support/time/turn.ts';
import { HookCommand } from '../src/hook/hook-command.ts';

interface Rig {
  readonly member: FakeMember;
  /** An empty directory. */
  readonly home: string;
  /** Runs `lockstep files config ...` to its end. */
  run(...args: string[]): Promise<Outcome>;
  follow(...args: string[]): Running;
}

async function start(t: TestContext): Promise<Rig> {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  const home = mkdtempSync(join(tmpdir(), 'lockstep-files-'));
  t.after(() => rmSync(home, { recursive: true }));
  const env = { LOCKSTEP_ENDPOINTS: member.address, HOME: home, PATH: process.env.PATH ?? '' };
  return {
    member,
    home,
    run: (...args) => lockstep(['files', 'config', ...args], { env }),
    follow: (...args) => startLockstep(['files', 'config/', ...args], { env }),
  };
}

function read(directory: string, name: string): string {
  return readFileSync(join(directory, name), 'utf8');
}

test('files follows the keys of a prefix, and deletes only files that it has written', async (t) => {
  const { member, home, follow } = await start(t);
  const app = join(home, 'new/app');
  member.put('config/color', 'blue');
  member.put('config/db/host', 'h');
  member.put('other', 'x');
  const running = follow(app);
  await running.seen('wrote db/host');
  writeFileSync(join(app, 'foreign'), '');
  member.put('config/color', { base64: Buffer.from([0xff, 0]).toString('base64') });
  member.delete({ key: 'config/db/host' });
  member.put('config/last', '');
  await running.seen('wrote last');
  member.put('config/db', 'a file now');
  await running.seen('wrote db\n');
  running.stop('SIGINT');
  const { exitCode, stderr } = await running.done;
  assert.deepEqual([exitCode, stderr], [0, '']);
  assert.deepEqual(readdirSync(app).sort(), [
    '.lockstep-files.json',
    'color',
    'db',
    'foreign',
    'last',
  ]);
  assert.deepEqual(readFileSync(join(app, 'color')), Buffer.from([0xff, 0]));
  assert.equal(read(app, 'db'), 'a file now');
});

test('files --once writes nothing if nothing has changed, and deletes the files of keys deleted meanwhile', async (t) => {
  const { member, home, run } = await start(t);
  const log = join(home, 'log');
  const hook = ['--', 'sh', '-c', `echo run >> '${log}'`];
  member.put('config/a', '1');
  member.put('config/b', '2');
  assert.equal((await run(home, '--once', ...hook)).stdout.toString(), 'wrote a\nwrote b\n');
  const states = () =>
    readdirSync(home).map((name) => {
      const { ino, mtimeMs } = statSync(join(home, name));
      return [name, ino, mtimeMs];
    });
  const before = states();
  const again = await run(home, '--once', ...hook);
  assert.deepEqual([again.exitCode, again.stdout.toString(), again.stderr], [0, '', '']);
  assert.deepEqual(states(), before);
  member.delete({ key: 'config/a' });
  assert.equal((await run(home, '--once', ...hook)).stdout.toString(), 'deleted a\n');
  assert.ok(!existsSync(join(home, 'a')));
  assert.equal(read(home, 'log'), 'run\nrun\n');
});

test('files runs a failed command again, at the latest at the next start', async (t) => {
  const { member, home, run, follow } = await start(t);
  const app = join(home, 'app');
  const hook = ['--', 'sh', '-c', `echo run >> '${home}/log'; test -e '${home}/up'`];
  member.put('config/a', '1');
  const failed = await run(app, '--once', ...hook);
  assert.equal(failed.exitCode, 4);
  assert.match(failed.stderr, /the command failed after the files changed: exit code 1/);
  const retrying = follow(app, '--once', '--retry', ...hook);
  await retrying.said('retrying in 250 ms');
  writeFileSync(join(home, 'up'), '');
  assert.equal((await retrying.done).exitCode, 0);
  const runs = read(home, 'log');
  assert.equal((await run(app, '--once', ...hook)).exitCode, 0);
  assert.equal(read(home, 'log'), runs);
});

test('files never writes outside its directory', async (t) => {
  const { member, home, run } = await start(t);
  const app = join(home, 'app');
  const outside = join(home, 'outside');
  for (const directory of [app, outside]) mkdirSync(directory);
  writeFileSync(join(outside, 'file'), 'old');
  symlinkSync(outside, join(app, 'link'));
  symlinkSync(join(outside, 'file'), join(app, 'file'));
  for (const name of ['link/new', 'file', '../above', 'fine']) member.put(`config/${name}`, 'new');
  const { exitCode, stdout, stderr } = await run(app, '--once');
  assert.deepEqual([exitCode, stdout.toString()], [1, 'wrote fine\n']);
  assert.match(stderr, /cannot write config\/\.\.\/above: a file name cannot contain "\.\."/);
  assert.match(stderr, /cannot write .*app\/link\/new: .*app\/link is a symbolic link/);
  assert.match(stderr, /cannot write .*app\/file: .*app\/file is a symbolic link/);
  assert.deepEqual([readdirSync(outside), read(outside, 'file')], [['file'], 'old']);
  assert.deepEqual(readdirSync(home).sort(), ['app', 'outside']);
});

test('files keeps the access control list of a file', async (t) => {
  const { member, home, run } = await start(t);
  const python = (code: string) =>
    spawnSync(
      'python3',
      ['-c', `import os, sys; ${code}`, join(home, 'a'), 'system.posix_acl_access'],
      { encoding: 'utf8' },
    );
  // user::rw-, user:1234:r--, group::---, mask::r--, other::---
  const list =
    '0200000001000600ffffffff02000400d204000004000000ffffffff10000400ffffffff20000000ffffffff';
  writeFileSync(join(home, 'a'), 'old');
  if (python(`os.setxattr(*sys.argv[1:], bytes.fromhex('${list}'))`).status !== 0)
    return t.skip('needs python3 and a file system with access control lists');
  member.put('config/a', 'new');
  await run(home, '--once');
  assert.equal(read(home, 'a'), 'new');
  assert.equal(python('print(os.getxattr(*sys.argv[1:]).hex())').stdout.trim(), list);
});

test('files creates private files, keeps the mode of a file, or sets --mode', async (t) => {
  const { member, home, run } = await start(t);
  const mode = (name: string): number => statSync(join(home, name)).mode & 0o777;
  writeFileSync(join(home, 'a'), 'old');
  chmodSync(join(home, 'a'), 0o604);
  member.put('config/a', 'new');
  await run(home, '--once');
  assert.deepEqual([read(home, 'a'), mode('a')], ['new', 0o604]);
  member.put('config/b', 'new');
  await run(home, '--once');
  await run(join(home, 'all.env'), '--once', '--format', 'env');
  assert.deepEqual([mode('a'), mode('b'), mode('all.env')], [0o604, 0o600, 0o600]);
  await run(home, '--once', '--mode', '0640');
  assert.deepEqual([mode('a'), mode('b')], [0o640, 0o640]);
});

test('files keep their content while the store does not answer, and follow it when it does', async (t) => {
  const { member, home, run, follow } = await start(t);
  member.put('config/a', 'old');
  await run(home, '--once');
  await member.refuse();
  const once = await run(home, '--once', '--timeout', '100ms');
  assert.equal(once.exitCode, 2);
  assert.match(once.stderr, /the store is not responding, so the files were left unchanged/);
  const running = follow(home, '--timeout', '100ms');
  await running.said('leaving the files unchanged until a member responds');
  assert.equal(read(home, 'a'), 'old');
  member.put('config/a', 'new');
  await member.listenAgain();
  await running.seen('wrote a');
  assert.equal(read(home, 'a'), 'new');
  running.stop('SIGTERM');
  assert.equal((await running.done).exitCode, 0);
});

test('files stay if the store has lost its data, and are deleted with the last key', async (t) => {
  const { member, home, run } = await start(t);
  const env = join(home, 'app.env');
  const format = ['--format', 'env', '--once'];
  for (const value of ['1', '2', '3']) member.put('config/a', value);
  await run(home, '--once');
  await run(env, ...format);
  const empty = await FakeMember.start();
  t.after(() => empty.stop());
  for (const args of [
    [home, '--once'],
    [env, ...format],
  ]) {
    const lost = await run(...args, '--endpoints', empty.address);
    assert.equal(lost.exitCode, 1);
    assert.match(lost.stderr, /no keys found under "config\/"; leaving the files unchanged/);
  }
  assert.deepEqual([read(home, 'a'), read(home, 'app.env')], ['3', 'a=3\n']);
  const json = [join(home, 'empty.json'), '--format', 'json', '--once'];
  for (const args of [json, json]) {
    const { exitCode, stderr } = await run(...args, '--endpoints', empty.address);
    assert.deepEqual([exitCode, stderr], [0, 'lockstep: no keys found under "config/"\n']);
  }
  assert.equal((await run(home, '--once')).exitCode, 0);
  member.delete({ key: 'config/a' });
  assert.equal((await run(home, '--once')).stdout.toString(), 'deleted a\n');
});

test('files stay if a store with another history has passed their revision, or has only leased keys', async (t) => {
  const { member, home, run, follow } = await start(t);
  const empty = await FakeMember.start();
  t.after(() => empty.stop());
  [member.historyId, empty.historyId] = ['1', '2'];
  member.put('config/host', 'a');
  for (let count = 0; count < 9; count++) empty.put('other', '');
  const running = follow(home, '--endpoints', `${member.address},${empty.address}`);
  await running.seen('wrote host');
  await member.stop();
  await running.said('leaving the files unchanged');
  running.stop('SIGINT');
  await running.done;
  await using client = new Client({ endpoints: empty.address });
  await client.put('config/address', '', { lease: (await client.leases.grant({ ttl: 60 })).id });
  assert.equal((await run(home, '--once', '--endpoints', empty.address)).exitCode, 1);
  assert.equal(read(home, 'host'), 'a');
});

for (const { how, ids, seesEmpty } of [
  { how: 'that was seen empty', ids: [], seesEmpty: true },
  { how: 'with another history', ids: ['1', '2'], seesEmpty: false },
]) {
  test(`in a store ${how}, the first put deletes no file and no name`, async (t) => {
    const { member, home, run } = await start(t);
    const empty = await FakeMember.start();
    t.after(() => empty.stop());
    [member.historyId, empty.historyId] = ids;
    const [directory, file] = [join(home, 'd'), join(home, 'a.json')];
    const update = async ({ address }) => [
      await run(directory, '--once', '--endpoints', address),
      await run(file, '--format=json', '--nested', '--once', '--endpoints', address),
    ];
    const written = () => [
      read(directory, 'version'),
      read(directory, 'db/host'),
      JSON.parse(read(home, 'a.json')),
    ];
    member.put('config/version', '6');
    member.put('config/db/host', 'a');
    await update(member);
    if (seesEmpty) await update(empty);
    for (const value of ['5', '6', '7']) empty.put('config/version', value);
    for (const { stderr } of await update(empty))
      assert.match(stderr, /lost its data.*: db\/host\n$/);
    await update(empty);
    assert.deepEqual(written(), ['7', 'a', { db: { host: 'a' }, version: 6 }]);
    empty.put('config/db/host', 'b');
    for (const { stderr, exitCode } of await update(empty))
      assert.deepEqual([stderr, exitCode], ['', 0]);
    assert.deepEqual(written(), ['7', 'b', { db: { host: 'b' }, version: 7 }]);
    empty.delete({ key: 'config/db/host' });
    await update(empty);
    assert.deepEqual(
      [existsSync(join(directory, 'db')), JSON.parse(read(home, 'a.json'))],
      [false, { version: 7 }],
    );
  });
}

test('a file that was equal from the start is deleted with its key', async (t) => {
  const { member, home, run } = await start(t);
  writeFileSync(join(home, 'revoked'), 'b');
  member.put('config/revoked', 'b');
  assert.equal((await run(home, '--once', '--', 'false')).exitCode, 0);
  member.delete({ key: 'config/revoked' });
  assert.equal(`${(await run(home, '--once')).stdout}`, 'deleted revoked\n');
});

test('files tries again if it cannot write its record', async (t) => {
  const { member, home, follow } = await start(t);
  member.put('config/a', '1');
  const running = follow(home);
  await running.seen('wrote a');
  const record = join(home, '.lockstep-files.json');
  rmSync(record);
  mkdirSync(record);
  member.put('config/b', '2');
  await running.said(`cannot write ${record}`);
  rmSync(record, { recursive: true });
  await running.seen('wrote b');
  running.stop('SIGINT');
  assert.equal((await running.done).exitCode, 0);
});

test('an env file with needless quotes causes no reload', async (t) => {
  const { member, home, run } = await start(t);
  writeFileSync(join(home, 'a.env'), "A='1'\nB='a b'\n");
  member.put('config/A', '1');
  member.put('config/B', 'a b');
  const { exitCode, stdout } = await run(
    join(home, 'a.env'),
    '--format',
    'env',
    '--once',
    '--',
    'false',
  );
  assert.deepEqual([exitCode, `${stdout}`], [0, '']);
});

test('after the store has lost its data, defaults do not take the place of the own values', async (t) => {
  const { member, home, follow } = await start(t);
  const empty = await FakeMember.start();
  t.after(() => empty.stop());
  member.put('common/db', 'localhost');
  for (const value of ['1', '2', 'prod']) member.put('config/db', value);
  empty.put('common/db', 'localhost');
  const running = follow(
    home,
    '--defaults',
    'common/',
    '--endpoints',
    `${member.address},${empty.address}`,
  );
  await running.seen('wrote db');
  await member.stop();
  await running.said('leaving the files unchanged');
  for (let count = 0; count < 9; count++) empty.put('common/db', 'localhost');
  await turn();
  assert.equal(read(home, 'db'), 'prod');
  empty.put('config/db', 'prod');
  empty.put('config/new', '');
  await running.seen('wrote new');
  running.stop('SIGINT');
  assert.equal(`${(await running.done).stdout}`, 'wrote db\nwrote new\n');
});

test('after the store has lost its data, the own values do not replace a file without its defaults', async (t) => {
  const { member, home, follow } = await start(t);
  const empty = await FakeMember.start();
  t.after(() => empty.stop());
  for (const key of ['common/tls', 'config/a', 'config/a']) member.put(key, '1');
  empty.put('config/a', '2');
  const running = follow(
    home,
    '--defaults',
    'common/',
    '--endpoints',
    `${member.address},${empty.address}`,
  );
  await running.seen('wrote tls');
  await member.stop();
  await running.said('no keys found under "common/"; leaving the files unchanged');
  assert.deepEqual([read(home, 'a'), read(home, 'tls')], ['1', '1']);
  running.stop('SIGINT');
  await running.done;
});

test('a file with --format has no entry of a lock, and loses its last key as any other', async (t) => {
  const { member, home, run } = await start(t);
  await using client = new Client({ endpoints: member.address });
  const json = [join(home, 'a.json'), '--format', 'json', '--once'];
  member.put('config/a', 'x');
  // `etcdctl lock` names its entry after the lease alone.
  const { id: lease } = await client.leases.grant({ ttl: 60 });
  await client.put(`config/${leaseInHex(lease)}`, '', { lease });
  await new Mutex(client, 'config/deploy').run(() => run(...json));
  assert.deepEqual(JSON.parse(read(home, 'a.json')), { a: 'x' });
  member.delete({ key: 'config/a' });
  member.put('config/.lockstep-document', '{"indent":"  ","shape":{"a":1}}');
  writeFileSync(join(home, 'foreign.json'), '{"b": 1}');
  assert.equal((await run(join(home, 'foreign.json'), ...json.slice(1))).exitCode, 1);
  assert.equal((await run(...json)).exitCode, 0);
  assert.deepEqual([read(home, 'a.json'), read(home, 'foreign.json')], ['{}\n', '{"b": 1}']);
  assert.deepEqual(
    readdirSync(home)
      .filter((name) => name.endsWith('.json'))
      .sort(),
    ['a.json', 'foreign.json'],
  );
});

test('a directory has the address of a service, but no entry of a lock', async (t) => {
  const { member, home, run } = await start(t);
  await using client = new Client({ endpoints: member.address });
  const { id: lease } = await client.leases.grant({ ttl: 60 });
  await client.put(`config/${leaseInHex(lease)}`, 'web-1:80', { lease });
  const { stdout } = await new Mutex(client, 'config/deploy').run(() => run(home, '--once'));
  assert.equal(String(stdout), `wrote ${leaseInHex(lease)}\n`);
});

test('a command that does not end is reported', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const said = [];
  const command = new HookCommand(['sleep', '60'], {
    stderr: { write: (text) => said.push(text) },
  });
  const running = command.run(process.env, new Uint8Array());
  t.mock.timers.tick(30_000);
  assert.match(said.join(), /has been running for 30 s; further changes are on hold/);
  command.stop('SIGTERM');
  await running;
});

test('a file with --format keeps the last value of a key that it cannot hold, until the key is mended', async (t) => {
  const { member, home, run, follow } = await start(t);
  const file = join(home, 'app.env');
  const env = ['--format', 'env'];
  member.put('config/color', 'blue');
  member.put('config/bad-name', '');
  const { exitCode, stderr } = await run(file, ...env, '--once');
  assert.equal(exitCode, 1);
  assert.match(
    stderr,
    /cannot write config\/bad-name to the file: "bad-name" is not a valid environment variable/,
  );
  assert.deepEqual(
    [readdirSync(home), read(home, 'app.env')],
    [['.lockstep-app.env.record', 'app.env'], 'color=blue\n'],
  );
  const running = follow(file, ...env);
  await running.said('bad-name');
  member.put('config/color', 'red');
  await running.seen('wrote app.env');
  assert.equal(read(home, 'app.env'), 'color=red\n');
  member.put('config/color', 'it\'s "red"');
  await running.said('cannot write config/color');
  member.put('config/size', '1');
  await running.seen('wrote app.env\n'.repeat(2));
  assert.equal(read(home, 'app.env'), 'color=red\nsize=1\n');
  member.put('config/color', 'green');
  await running.seen('wrote app.env\n'.repeat(3));
  assert.equal(read(home, 'app.env'), 'color=green\nsize=1\n');
  running.stop('SIGTERM');
  await running.done;
});

test('the keys of an imported document become the same file, and follow its changes', async (t) => {
  const { member, home, run } = await start(t);
  const text = '{\n  "v": "1.10",\n  "db": {\n    "port": 5432\n  },\n  "list": []\n}\n';
  writeFileSync(join(home, 'app.json'), text);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  await lockstep(['import', join(home, 'app.json'), 'config', '--yes'], { env });
  const json = ['--format', 'json', '--once'];
  assert.equal((await run(join(home, 'copy.json'), ...json)).exitCode, 0);
  assert.equal(read(home, 'copy.json'), text);
  member.put('config/db/host', 'h');
  member.put('config/db/port', '5433');
  await run(join(home, 'copy.yaml'), '--format', 'yaml', '--once');
  assert.equal(read(home, 'copy.yaml'), 'v: "1.10"\ndb:\n  port: 5433\n  host: h\nlist: []\n');
  const directory = join(home, 'all');
  assert.equal((await run(directory, '--once')).exitCode, 0);
  assert.deepEqual(readdirSync(directory), ['.lockstep-files.json', 'db', 'list', 'v']);
});

test('--defaults fills the names that the prefix does not have', async (t) => {
  const { member, home, run } = await start(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  writeFileSync(join(home, 'common.json'), '{"log": {"level": "info"}, "version": "1.10"}');
  writeFileSync(join(home, 'web.json'), '{"port": 80, "log": {"level": "debug"}}');
  await lockstep(['import', join(home, 'common.json'), 'common', '--yes'], { env });
  await lockstep(['import', join(home, 'web.json'), 'config', '--yes'], { env });
  await run(join(home, 'out.json'), '--format', 'json', '--once', '--defaults', 'common');
  assert.deepEqual(JSON.parse(read(home, 'out.json')), {
    port: 80,
    log: { level: 'debug' },
    version: '1.10',
  });
  await run(join(home, 'all'), '--once', '--defaults', 'common');
  assert.equal(read(home, 'all/version'), '1.10');
  assert.equal(read(home, 'all/log/level'), 'debug');
});

test('--nested writes other keys as objects and numbers', async (t) => {
  const { member, home, run } = await start(t);
  member.put('config/db/port', '5432');
  member.put('config/color', 'blue');
  await run(join(home, 'a.json'), '--format', 'json', '--once', '--nested');
  assert.deepEqual(JSON.parse(read(home, 'a.json')), { color: 'blue', db: { port: 5432 } });
});

test('a shell and Node read the values of an env file exactly', async (t) => {
  const { member, home, run } = await start(t);
  const part = fc.constantFrom(
    ...'ab #$=!`"\'\\\n\t{}é😀~*',
    ['$', '{HOME}'].join(''),
    '\\n',
    '$(x)',
  );
  const samples = await fc.sample(fc.array(part, { maxLength: 6 }), { numRuns: 300 });
  const texts = samples.map((parts) => parts.join(''));
  const expected: Record<string, string> = {};
  for (const [at, text] of texts.entries()) {
    // These have an error instead; see the test of `renderedFile`.
    if (/\\$/.test(text) || (text.includes("'") && /["$`\\]/.test(text))) continue;
    member.put(`config/v${at}`, text);
    expected[`v${at}`] = text;
  }
  assert.ok(Object.keys(expected).length > 100);
  const { exitCode, stderr } = await run(join(home, 'app.env'), '--format', 'env', '--once');
  assert.deepEqual([exitCode, stderr], [0, '']);
  assert.deepEqual({ ...parseEnv(read(home, 'app.env')) }, expected);
  const print = 'process.stdout.write(JSON.stringify(process.env))';
  const script = `set -a; . ./app.env; exec '${process.execPath}' -e '${print}'`;
  const { stdout } = spawnSync('sh', ['-c', script], { cwd: home, env: {}, encoding: 'utf8' });
  const { PWD, ...seen } = JSON.parse(stdout);
  assert.deepEqual(seen, expected);
});

test('files refuses invalid arguments', async (t) => {
  const { member, home, run } = await start(t);
  member.put('config/a', '');
  await run(home, '--once');
  for (const [args, message] of [
    [[], /missing required argument 'path'/],
    [[home, 'more'], /unexpected argument "more": put "--" before a command/],
    [[home, '--mode', '9'], /--mode is "9"; it must be an octal number/],
    [[home, '--upcase'], /--upcase requires --format env/],
    [[home, '--nested'], /--nested requires --format json or yaml/],
    [[home, '--retry'], /--retry requires a command/],
    [[home, '--format', 'json'], /is a directory, but --format requires a file name/],
    [[join(home, 'a')], /a is not a directory/],
  ] as const) {
    const { exitCode, stderr } = await run(...args, '--once');
    assert.equal(exitCode, 1);
    assert.match(stderr, message);
  }
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  const other = await lockstep(['files', 'other/', home, '--once'], { env });
  assert.match(other.stderr, /is already synced with the prefix "config\/": use another directory/);
  assert.ok(existsSync(join(home, 'a')));
});

test('files says that its command waits for a file that cannot be written', async (t) => {
  const { member, home, run } = await start(t);
  member.putAll(['config/a', 'config/b'], 'new');
  mkdirSync(join(home, 'b'));
  const words = [home, '--once', '--', 'touch', join(home, 'reloaded')];
  assert.match((await run(...words)).stderr, /the command will not run until all files/);
  assert.equal(existsSync(join(home, 'reloaded')), false);
  rmSync(join(home, 'b'), { recursive: true });
  await run(...words);
  assert.equal(existsSync(join(home, 'reloaded')), true);
});
