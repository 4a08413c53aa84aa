import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { lockstep, type Outcome, startLockstep } from '../../test/support/command.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { TestStore } from '../../test/support/members/test-store.ts';
import { ended, spawnLockstep } from '../../test/support/processes/built-command.ts';
import { assertEnds, assertPrints } from './support/outcomes.ts';

type Command = (...args: string[]) => Promise<Outcome>;

async function start(t: TestContext): Promise<{ member: FakeMember; at: Command }> {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  return { member, at: (...args) => lockstep(args, { env }) };
}

test('put prints OK, and get prints the key and the value on two lines', async (t) => {
  const { at } = await start(t);
  assertPrints(await at('put', 'hello', 'etcd'), 'OK\n');
  assertPrints(await at('get', 'hello'), 'hello\netcd\n');
  assertPrints(await at('get', 'nowhere'), '');
});

test('get says that it found nothing only on a terminal, and exits with 0', async (t) => {
  const { member } = await start(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  const terminal = { env, columns: 80, errorIsTerminal: true };
  for (const [args, said] of [
    [['a'], /^lockstep: key "a" does not exist\n$/],
    [['config/'], /does not exist; to treat it as a prefix, add --prefix\n$/],
    [['config/', '--prefix'], /no keys start with "config\/"/],
    [['', '--prefix'], /the store is empty/],
    [['a', 'b'], /no keys in this range/],
  ] as const) {
    assertEnds(await lockstep(['get', ...args], terminal), 0, said);
    // As in `value=$(lockstep get a)`, typed on a terminal.
    assertPrints(await lockstep(['get', ...args], { env, errorIsTerminal: true }), '');
  }
  member.put('a', '1');
  assertPrints(await lockstep(['get', 'a'], terminal), 'a\n1\n');
});

test('del and watch of a folder without --prefix say so, only on a terminal', async (t) => {
  const { member } = await start(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  const terminal = { env, columns: 80, errorIsTerminal: true };
  member.put('config/a', '1');
  assertPrints(await lockstep(['del', 'config/'], { env }), '0\n');
  assert.match((await lockstep(['del', 'config/'], terminal)).stderr, /add --prefix\n$/);
  const created = member.next('watch.create');
  const watch = startLockstep(['watch', 'config/'], terminal);
  await created;
  await watch.said('only the key "config/"; to treat it as a prefix, add --prefix');
  watch.stop('SIGINT');
  await watch.done;
});

test('put --prev-kv prints the previous key-value pair', async (t) => {
  const { at } = await start(t);
  assertPrints(await at('put', 'a', '1', '--prev-kv'), 'OK\n');
  assertPrints(await at('put', 'a', '2', '--prev-kv'), 'OK\na\n1\n');
});

test('put stores the bytes of standard input unchanged, and get prints the same bytes', async (t) => {
  const { member } = await start(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  const input = Buffer.from([0x00, 0xff, 0x0a, 0x80]);
  assert.equal((await lockstep(['put', 'bin'], { env, input })).exitCode, 0);
  const { stdout } = await lockstep(['get', 'bin', '--print-value-only'], { env });
  assert.deepEqual(stdout, Buffer.concat([input, Buffer.from('\n')]));
});

test('get supports --prefix, --from-key and ranges, and prints keys, values or a count', async (t) => {
  const { at } = await start(t);
  for (const key of ['a', 'b', 'b/1', 'c']) await at('put', key, `v${key}`);
  assertPrints(await at('get', '', '--prefix', '--keys-only'), 'a\nb\nb/1\nc\n');
  assertPrints(await at('get', 'b', '--prefix', '--print-value-only'), 'vb\nvb/1\n');
  assertPrints(await at('get', 'a', 'b/1', '--keys-only'), 'a\nb\n');
  assertPrints(await at('get', 'b/1', '--from-key', '--keys-only'), 'b/1\nc\n');
  assertPrints(await at('get', '', '--prefix', '--limit', '1'), 'a\nva\n');
  assertPrints(await at('get', '', '--prefix', '--count-only'), '4\n');
});

test('get sends --rev and --consistency to the member', async (t) => {
  const { member, at } = await start(t);
  await at('get', 'a', '--rev', '1', '--consistency', 's');
  assert.deepEqual(member.seenOf('kv.range')[0]?.params, {
    key: 'a',
    revision: 1,
    serializable: true,
  });
});

test('del prints the number of deleted keys, and with --prev-kv the key-value pairs', async (t) => {
  const { at } = await start(t);
  for (const key of ['a', 'a/1', 'b']) await at('put', key, '1');
  assertPrints(await at('del', 'b', '--prev-kv'), '1\nb\n1\n');
  assertPrints(await at('del', 'a', '--prefix'), '2\n');
  assertPrints(await at('del', 'a'), '0\n');
});

test('get --output json prints the response as sent by the member', async (t) => {
  const { at, member } = await start(t);
  await at('put', 'a', '1');
  const { stdout } = await at('get', 'a', '--output', 'json');
  assert.deepEqual(JSON.parse(stdout.toString()), {
    header: { clusterId: '77', memberId: '1', revision: 2, term: member.store.stamp().term },
    kvs: [{ key: 'a', value: '1', createRevision: 2, modRevision: 2, version: 1 }],
    more: false,
    count: 1,
  });
});

test('watch prints the type, key and value of each event until SIGINT', async (t) => {
  const { member } = await start(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  member.put('a/1', 'x');
  const args = ['watch', 'a/', '--prefix', '--rev', '2', '--prev-kv'];
  const watch = startLockstep(args, { env });
  await watch.seen('x\n');
  member.put('b', 'elsewhere');
  member.put('a/1', 'y');
  member.delete({ key: 'a/1' });
  await watch.seen('DELETE\na/1\ny\na/1\n\n');
  watch.stop('SIGINT');
  assertPrints(await watch.done, 'PUT\na/1\nx\nPUT\na/1\nx\na/1\ny\nDELETE\na/1\ny\na/1\n\n');
});

test('watch resumes after a lost connection', async (t) => {
  const { member } = await start(t);
  const watch = startLockstep(['watch', 'a', '-w', 'json'], {
    env: { LOCKSTEP_ENDPOINTS: member.address },
  });
  await member.next('watch.create');
  const again = member.next('watch.create');
  member.cut();
  await again;
  member.put('a', '1');
  await watch.seen('\n');
  watch.stop('SIGTERM');
  const { stdout, exitCode } = await watch.done;
  assert.deepEqual([JSON.parse(stdout.toString()).revision, exitCode], [2, 0]);
});

test('status and member list support all output formats', async (t) => {
  const { member, at } = await start(t);
  const { address } = member;
  assert.match((await at('status')).stdout.toString(), /m1 \(id 1\), leader, version 0\.1\.0/);
  const table = (await at('status', '--cluster', '--output', 'table')).stdout.toString();
  assert.ok(table.includes(`│ ${address} │ m1 `), table);
  const [row] = JSON.parse((await at('status', '-w', 'json')).stdout.toString());
  assert.deepEqual([row.endpoint, row.status.name], [address, 'm1']);
  assertPrints(await at('member', 'list'), `1, started, m1, 127.0.0.1:1, ${address}, voter\n`);
});

test('status prints the members that answer, and exits with 2 if one does not', async (t) => {
  const { member } = await start(t);
  const gone = await FakeMember.start();
  await gone.stop();
  const endpoints = `${member.address},${gone.address}`;
  const outcome = await lockstep(['status', '--endpoints', endpoints, '--timeout', '1s']);
  assert.equal(outcome.exitCode, 2);
  assert.match(outcome.stdout.toString(), /m1/);
  assert.match(outcome.stderr, new RegExp(`no member is responding at ${gone.address}:`));
});

test('health exits with 1 if an endpoint is unhealthy', async (t) => {
  const { member, at } = await start(t);
  assert.match((await at('health')).stdout.toString(), /is healthy: a linearizable read took/);
  for (let times = 0; times < 50; times++) member.failNext('kv.range', 'no_leader');
  const { exitCode, stdout } = await at('health', '--timeout', '500ms');
  assert.equal(exitCode, 1);
  assert.match(stdout.toString(), /is unhealthy: .*no leader/);
});

test('health and status warn of endpoints that belong to separate clusters', async (t) => {
  const [{ member: one }, { member: two }] = [await start(t), await start(t)];
  for (const command of ['health', 'status']) {
    const warning = async () =>
      (await lockstep([command, '--endpoints', `${one.address},${two.address}`])).stderr;
    two.clusterId = one.clusterId;
    assert.equal(await warning(), '');
    two.clusterId = '78';
    assert.match(await warning(), new RegExp(`2 separate clusters.*\\n.*\\n.*78: ${two.address}`));
  }
});

test('health --cluster fails if another member or cluster answers at the address of a member', async (t) => {
  const store = new TestStore();
  const one = await FakeMember.start({ store, memberId: '1' });
  const two = await FakeMember.start({ store, memberId: '2' });
  t.after(() => Promise.all([one.stop(), two.stop()]));
  const check = async (second: FakeMember) => {
    one.memberAddresses = [one.address, second.address];
    const { exitCode, stdout } = await lockstep([
      'health',
      '--cluster',
      '--endpoints',
      one.address,
    ]);
    return `${exitCode} ${stdout.toString().split('\n')[1]}`;
  };
  assert.match(await check(two), /^0 .* is healthy/);
  assert.match(
    await check(one),
    /^1 .* a different member is responding at the address of member m2/,
  );
  two.clusterId = '78';
  assert.match(await check(two), /^1 .* a different cluster is responding/);
});

test('move-leader accepts the name of a member, and lists the members if the name is unknown', async (t) => {
  const store = new TestStore();
  const one = await FakeMember.start({ store, memberId: '1' });
  const two = await FakeMember.start({ store, memberId: '2' });
  t.after(() => Promise.all([one.stop(), two.stop()]));
  one.memberAddresses = [one.address, two.address];
  const endpoints = ['--endpoints', one.address];
  assertPrints(
    await lockstep(['move-leader', 'm2', ...endpoints]),
    'leadership transferred to m2 (2)\n',
  );
  assert.equal(one.leaderId, '2');
  assertEnds(
    await lockstep(['move-leader', 'm9', ...endpoints]),
    1,
    /unknown member "m9"; the members are m1 \(1\), m2/,
  );
});

test('put exits with 2 and prints a next step when no member answers', async (t) => {
  const { member } = await start(t);
  await member.refuse();
  const outcome = await lockstep([
    'put',
    'a',
    '1',
    '--endpoints',
    member.address,
    '--timeout',
    '50ms',
  ]);
  assertEnds(
    outcome,
    2,
    /no member is responding at .*: start one with "lockstep serve", or set --endpoints/,
  );
});

test('put exits with 3 when the outcome is unknown', async (t) => {
  const { member, at } = await start(t);
  member.swallowNext('kv.put');
  assertEnds(
    await at('put', 'a', '1', '--timeout', '500ms'),
    3,
    /may or may not have taken effect/,
  );
});

test('put exits with 1 when the store refuses the request', async (t) => {
  const { at } = await start(t);
  assertEnds(await at('put', '', 'v'), 1, /key is not provided/);
});

test('lockstep exits with 1 and prints a next step for invalid arguments', async () => {
  for (const [args, expected] of [
    [['pt', 'a'], /unknown command 'pt'\n\(Did you mean put\?\)/],
    [['get', 'a', '--prefx'], /unknown option '--prefx'\n\(Did you mean --prefix\?\)/],
    [
      ['put', 'a', '-x'],
      /unknown option '-x'\n {2}Put "--" before a key or value that starts with "-"/,
    ],
    [['status', '-o', 'json'], /use --output json/],
    [['locks'], /lockstep inspect lock/],
    [['lock', 'nightly', 'ls', '-l'], /Put "--" before the command to run/],
    [['version'], /lockstep --version/],
    [['get', 'a', '--json'], /--output json/],
    [['get'], /missing required argument 'key'/],
    [['get', 'a', '--rev', 'new'], /--rev is "new"; it must be a whole number/],
    [['get', 'a', '--consistency', 'x'], /Allowed choices are l, s/],
    [['get', 'a', '--timeout', 'never'], /--timeout is "never"; it must be a duration such as 5s/],
    [['get', 'a', '--endpoints', ','], /--endpoints contains no endpoints/],
    [['get', 'a', '--endpoints', 'a b'], /the endpoint "a b" is not a valid address/],
    [['put', 'a', 'b', '-w', 'table'], /"put" does not support --output table/],
    [['get', 'a', 'b', '--prefix'], /cannot be used together/],
    [['serve', '--electoin-ms', '3'], /Did you mean --election-ms\?/],
    [
      ['serve', '--listen', 'x', '--name', 'a b'],
      /--name must be [\s\S]*--listen must be in the form host:port/,
    ],
    [['serve', '--config', '/nowhere.yaml'], /cannot read the configuration file \/nowhere\.yaml/],
    [['dev', '--members', '9'], /--members is 9; it must be 1, 3 or 5/],
  ] as const) {
    assertEnds(await lockstep(args), 1, expected);
  }
});

test('help and --version exit with 0', async () => {
  assertPrints(await lockstep(['--version']), '2.0.0\n');
  assert.match((await lockstep(['help', 'commands'])).stdout.toString(), /move-leader/);
  assert.equal((await lockstep([])).exitCode, 0);
});

test('watch exits with 0 on SIGINT in a child process', async (t) => {
  const { member } = await start(t);
  const watch = spawnLockstep(['watch', 'a', '--endpoints', member.address]);
  const exit = ended(watch);
  await Promise.race([member.next('watch.create'), exit]);
  watch.kill('SIGINT');
  assert.equal(await exit, 0);
});

test('watch exits without an error when the reader closes the pipe', async (t) => {
  const { member } = await start(t);
  const args = ['watch', '', '--prefix', '--rev', '2', '--endpoints', member.address];
  const watch = spawnLockstep(args);
  const { stdout, stderr } = watch;
  assert.ok(stdout !== null && stderr !== null);
  let complaints = '';
  stderr.on('data', (chunk) => {
    complaints += chunk;
  });
  const exit = ended(watch);
  member.put('a', '1');
  await once(stdout, 'data');
  stdout.destroy();
  await once(stdout, 'close');
  member.put('a', '2');
  assert.deepEqual([await exit, complaints], [0, '']);
});
