import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { lockstep, type Outcome, startLockstep } from '../../test/support/command.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { timerOverflows } from '../../test/support/time/timer-overflows.ts';
import { assertEnds, assertPrints } from './support/outcomes.ts';

type Command = (...args: string[]) => Promise<Outcome>;

interface Started {
  readonly member: FakeMember;
  readonly env: Readonly<Record<string, string>>;
  readonly at: Command;
  /** Runs `txn` with these lines as its input. */
  txn(rows: readonly string[], ...args: string[]): Promise<Outcome>;
}

async function start(t: TestContext): Promise<Started> {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  return {
    member,
    env,
    at: (...args) => lockstep(args, { env }),
    txn: (rows, ...args) => lockstep(['txn', ...args], { env, input: `${rows.join('\n')}\n` }),
  };
}

test('txn prints SUCCESS or FAILURE, and each result after an empty line, like etcdctl', async (t) => {
  const { txn } = await start(t);
  const rows = [
    'mod("key1") > "0"',
    '',
    'put key1 "overwrote key1" --prev-kv',
    'get key1',
    'get nothing',
    'del old --prefix --prev-kv',
    '',
    'put key1 "created key1"',
    'put old1 1',
    "put old2 'some extra key'",
    '',
  ];
  assertPrints(await txn(rows), 'FAILURE\n\nOK\n\nOK\n\nOK\n');
  assertPrints(
    await txn(rows),
    'SUCCESS\n\nOK\nkey1\ncreated key1\n\nkey1\noverwrote key1\n\n\n2\nold1\n1\nold2\nsome extra key\n',
  );
  assertPrints(await txn(['', '', '']), 'SUCCESS\n');
});

test('txn -i prints a prompt for each section', async (t) => {
  const { txn } = await start(t);
  assertPrints(
    await txn(['', 'put a 1', '', ''], '-i'),
    'compares:\nsuccess requests (get, put, del):\nfailure requests (get, put, del):\nSUCCESS\n\nOK\n',
  );
});

test('txn prints the result of each get according to its options, and supports JSON', async (t) => {
  const { txn } = await start(t);
  await txn(['', 'put a 1', 'put b 2', '', '']);
  const gets = ['get "" --prefix --keys-only', 'get a --print-value-only', 'get b --count-only'];
  assertPrints(await txn(['', ...gets, '', '']), 'SUCCESS\n\na\nb\n\n1\n\n1\n');
  const { stdout } = await txn(['', 'get a', 'del b', '', ''], '-w', 'json');
  const { succeeded, results } = JSON.parse(stdout.toString());
  assert.equal(succeeded, true);
  assert.equal(results[0].range.kvs[0].value, '1');
  assert.equal(results[1].deleteRange.deleted, 1);
});

test('txn reports the number of an invalid line, and sends no request', async (t) => {
  const { member, txn, env } = await start(t);
  assertEnds(await txn(['mod(k) = 0', '', '', '']), 1, /line 1: mod\(k\) = 0 is not a comparison/);
  assertEnds(
    await txn(['', 'put a 1', 'pt a 2', '', '']),
    1,
    /line 3: unknown operation "pt"; valid operations are put, get/,
  );
  assertEnds(
    await lockstep(['txn'], { env, input: '\nput a 1' }),
    1,
    /unexpected end of input in the success requests .*: terminate each of the three sections/,
  );
  assertEnds(
    await lockstep(['txn'], { env, input: Buffer.from([0x0a, 0xff, 0x0a]) }),
    1,
    /the input is not valid UTF-8/,
  );
  assertEnds(await txn(['', '', ''], '-w', 'table'), 1, /"txn" does not support --output table/);
  assert.equal(member.seenOf('kv.txn').length, 0);
});

test('txn exits with 3 if the outcome is unknown', async (t) => {
  const { member, txn } = await start(t);
  member.failNext('kv.txn', 'timeout');
  assertEnds(await txn(['', 'put a 1', '', '']), 3, /may or may not have taken effect/);
});

test('put --ignore-value keeps the value, and put --ignore-lease keeps the lease', async (t) => {
  const { member, at } = await start(t);
  assertPrints(
    await at('lease', 'grant', '60', '--id', '0x10'),
    'lease 16 granted with TTL(60s)\n',
  );
  assertPrints(await at('put', 'a', '1', '--lease', '16'), 'OK\n');
  assertPrints(await at('put', 'a', '2', '--ignore-lease'), 'OK\n');
  assertPrints(await at('put', 'a', '--ignore-value', '--lease', '0x10'), 'OK\n');
  assertPrints(await at('get', 'a'), 'a\n2\n');
  assert.equal((await member.pairs({ key: 'a' }))[0]?.lease, '16');
  assertEnds(await at('put', 'b', '--ignore-value'), 1, /key not found/);
  assertEnds(await at('put', 'b', '1', '--ignore-value'), 1, /cannot be used together/);
  assertEnds(await at('put', 'b', '1', '--lease', '9'), 1, /requested lease not found/);
});

test('get --order and --sort-by sort the keys', async (t) => {
  const { member, at } = await start(t);
  for (const key of ['a', 'b', 'c']) member.put(key, '1');
  assertPrints(await at('get', '', '--prefix', '--order', 'descend', '--keys-only'), 'c\nb\na\n');
  await at('get', 'a', '--sort-by', 'MODIFY');
  assert.equal(member.seenOf('kv.range').at(-1)?.params.sortTarget, 'mod');
  assertEnds(
    await at('get', 'a', '--order', 'up'),
    1,
    /--order is "up"; it must be ASCEND or DESC/,
  );
});

test('get reads in chunks if the range is too large for one response', async (t) => {
  const { member, at } = await start(t);
  for (let count = 0; count < 8; count++) member.put(`k${count}`, 'v');
  const all = Array.from({ length: 8 }, (_, count) => `k${count}\n`).join('');
  member.failNext('kv.range', 'answer_too_large');
  assertPrints(await at('get', 'k', '--prefix', '--keys-only'), all);
  assert.ok(member.seenOf('kv.scan').length > 1);
  member.failNext('kv.range', 'answer_too_large');
  assertPrints(await at('get', 'k', '--prefix', '--limit', '4', '--keys-only'), all.slice(0, 12));
  for (const how of [
    ['-w', 'json'],
    ['--sort-by', 'MODIFY'],
    ['--order', 'DESCEND'],
  ]) {
    member.failNext('kv.range', 'answer_too_large');
    assertEnds(await at('get', 'k', '--prefix', ...how), 1, /narrow the range/);
  }
});

async function grantLease(at: Command): Promise<string> {
  const granted = await at('lease', 'grant', '60');
  const [, id] = /^lease (\d+) /.exec(granted.stdout.toString()) ?? [];
  assertPrints(granted, `lease ${id} granted with TTL(60s)\n`);
  return `${id}`;
}

test('lease commands have the same output as etcdctl', async (t) => {
  const { member, at } = await start(t);
  assertPrints(await at('lease', 'list'), 'found 0 leases\n');
  const id = await grantLease(at);
  member.store.tick();
  await at('put', 'a/1', 'v', '--lease', id);
  await at('put', 'a/2', 'v', '--lease', id);
  assertPrints(await at('lease', 'list'), `found 1 leases\n${id}\n`);
  assertPrints(
    await at('lease', 'timetolive', id),
    `lease ${id} granted with TTL(60s), remaining(59s)\n`,
  );
  assertPrints(
    await at('lease', 'timetolive', `0x${BigInt(id).toString(16)}`, '--keys'),
    `lease ${id} granted with TTL(60s), remaining(59s), attached keys([a/1 a/2])\n`,
  );
  assertPrints(
    await at('lease', 'keep-alive', id, '--once'),
    `lease ${id} keepalived with TTL(60)\n`,
  );
  assertPrints(await at('lease', 'revoke', id), `lease ${id} revoked\n`);
  assertPrints(await at('get', 'a', '--prefix'), '');
  assertPrints(await at('lease', 'timetolive', id), `lease ${id} already expired\n`);
  assertEnds(
    await at('lease', 'revoke', id),
    1,
    /requested lease not found\n {2}run "lockstep lease list"/,
  );
  assertEnds(
    await at('lease', 'keep-alive', id, '--once'),
    1,
    new RegExp(`lease ${id} does not exist`),
  );
  assertEnds(await at('lease', 'grant', '0'), 1, /the TTL is 0; it must be at least 1 second/);
  assertEnds(await at('lease', 'grant', 'x'), 1, /the TTL is "x"; it must be a whole/);
  assertEnds(await at('lease', 'revoke', 'beef'), 1, /for hexadecimal, use 0xbeef/);
});

test('lease keep-alive renews until SIGINT, and exits with 1 if the lease has expired', async (t) => {
  const { at, env } = await start(t);
  const id = await grantLease(at);
  const running = startLockstep(['lease', 'keep-alive', id], { env });
  await running.seen(`lease ${id} keepalived with TTL(60)\n`);
  running.stop('SIGINT');
  assertPrints(await running.done, `lease ${id} keepalived with TTL(60)\n`);
  await at('lease', 'revoke', id);
  const { exitCode, stdout } = await at('lease', 'keep-alive', id);
  assert.deepEqual([exitCode, stdout.toString()], [1, `lease ${id} expired or revoked.\n`]);
});

test('lease keep-alive waits between renewals of a lease that lasts for a year', async (t) => {
  const { at, env } = await start(t);
  const overflows = timerOverflows(t);
  const { id } = JSON.parse(
    String((await at('lease', 'grant', '31536000', '--output', 'json')).stdout),
  );
  const running = startLockstep(['lease', 'keep-alive', id], { env });
  const renewed = `lease ${id} keepalived with TTL(31536000)\n`;
  await running.seen(renewed);
  await at('lease', 'list');
  running.stop('SIGINT');
  assertPrints(await running.done, renewed);
  assert.deepEqual(overflows(), []);
});

test('compact prints the revision, and alarm the alarms', async (t) => {
  const { member, at } = await start(t);
  await at('put', 'a', '1');
  assertPrints(await at('compact', '2', '--physical'), 'compacted revision 2\n');
  assert.equal(member.seenOf('kv.compact')[0]?.params.physical, true);
  assertEnds(await at('compaction', '1'), 1, /has been compacted/);
  assertEnds(
    await at('compact', '0'),
    1,
    /the revision is "0"; it must be a whole number, 1 or more/,
  );
  assertPrints(await at('alarm', 'list'), '');
  member.store.raise({ memberId: '1', alarm: 'nospace' });
  assertPrints(await at('alarm', 'list'), 'memberID:1 alarm:NOSPACE\n');
  assertPrints(await at('alarm', 'disarm'), 'memberID:1 alarm:NOSPACE\n');
  assertPrints(await at('alarm', 'list'), '');
});

test('watch supports --also, --filter and --progress-notify', async (t) => {
  const { member, env } = await start(t);
  const args = ['watch', 'a', '--also', 'b', '--also', 'c', '--filter', 'nodelete'];
  const watch = startLockstep([...args, '--keys-only', '--progress-notify'], { env });
  await member.next('watch.create');
  member.put('c', 'x');
  member.delete({ key: 'c' });
  member.put('z', 'x');
  member.put('b', 'x');
  member.progress();
  await watch.seen('progress');
  watch.stop('SIGINT');
  assertPrints(await watch.done, 'PUT\nc\nPUT\nb\nprogress notify: 5\n');
  const [created] = member.seenOf('watch.create');
  assert.deepEqual(created?.params.ranges, [{ key: 'a' }, { key: 'b' }, { key: 'c' }]);
  assertEnds(await lockstep(['watch', 'a', '--filter', 'x'], { env }), 1, /choices are noput/);
});
