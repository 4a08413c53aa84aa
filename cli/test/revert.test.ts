import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { lockstep, type Outcome } from '../../test/support/command.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { harmless } from '../../test/support/processes/machine-guard.ts';
import { assertEnds, assertPrints } from './support/outcomes.ts';

interface Started {
  readonly member: FakeMember;
  run(...words: string[]): Promise<Outcome>;
}

async function start(t: TestContext): Promise<Started> {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  return { member, run: (...words) => lockstep(words, { env }) };
}

test('revert resets the keys with a prefix to an earlier revision', async (t) => {
  const { member, run } = await start(t);
  member.putAll(['config/a', 'config/b', 'config/c', 'configuration'], 'old');
  const { revision } = member.store;
  member.put('config/a', 'new');
  member.put('configuration', 'new');
  member.delete({ key: 'config/b' });
  member.put('config/d', 'new');
  const now = member.store.revision;
  const words = ['revert', 'config/', '--rev', `${revision}`, '--show-values'];
  const shown = `~ config/a
    - new
    + old
+ config/b
    + old
- config/d
    - new
1 key to add, 1 to change, 1 to delete
`;
  const written = `written at revision ${now + 1}; to undo: lockstep revert config/ --change ${now + 1}\n`;
  assertPrints(await run(...words, '--dry-run'), shown);
  assertPrints(await run(...words, '--yes'), shown + written);
  assertPrints(
    await run('get', 'config', '--prefix'),
    'config/a\nold\nconfig/b\nold\nconfig/c\nold\nconfiguration\nnew\n',
  );
  assertPrints(await run(...words, '--yes'), 'no differences\n');
});

test('revert of several changes refuses a key that a change between them has written', async (t) => {
  const { member, run } = await start(t);
  member.putAll(['app/a', 'app/b', 'app/c'], '1');
  const first = member.store.revision + 1;
  for (const [key, value] of ['a2', 'a3', 'b2', 'c2', 'a4']) member.put(`app/${key}`, `${value}`);
  const undo = (...offsets: number[]) =>
    run('revert', 'app/', '--yes', '--change', offsets.map((offset) => first + offset).join());
  assert.match(
    (await undo(0, 2, 4)).stderr,
    /nothing was written because .* modified since that change: app\/a\n$/,
  );
  await undo(2, 4);
  assertPrints(await run('get', 'app/', '--prefix'), 'app/a\n3\napp/b\n1\napp/c\n2\n');
});

for (const [given, advised] of [
  ['app/', 'app/'],
  ['app/db/', 'app/'],
  ['', ''],
]) {
  test(`revert "${given}" names the command that also resets a schema which the old values violate`, async (t) => {
    const { member, run } = await start(t);
    const schema = '.lockstep-schema/shop/app/';
    const requiring = (name) => `{"properties": {"db": {"required": ["${name}"]}}}`;
    member.put('shop/app/db/host', 'old');
    await run('put', schema, requiring('host'));
    const { revision } = member.store;
    await run('put', 'shop/app/db/url', 'new');
    await run('put', schema, requiring('url'));
    await run('put', 'shop/app/db/url', 'newer');
    const { exitCode, stderr } = await run('revert', `shop/${given}`, `--rev=${revision}`, '--yes');
    assert.equal(exitCode, 1);
    const [, words = ''] =
      /validation failed.*to revert it as well: lockstep (.*?)$/ms.exec(stderr) ?? [];
    assert.equal(words, `revert shop/${advised} --change ${revision + 1}-${revision + 3}`, stderr);
    await run(...harmless(words).split(' '), '--yes');
    assertPrints(await run('get', 'shop/', '--prefix'), 'shop/app/db/host\nold\n');
    assertPrints(await run('get', schema), `${schema}\n${requiring('host')}\n`);
  });
}

test('revert --exact selects one key', async (t) => {
  const { member, run } = await start(t);
  member.putAll(['color', 'colors'], 'old');
  const { revision } = member.store;
  member.putAll(['color', 'colors'], 'new');
  const { stdout } = await run(
    'revert',
    'color',
    '--exact',
    '--rev',
    `${revision}`,
    '--yes',
    '--show-values',
  );
  assert.match(
    `${stdout}`,
    /^~ color\n.*\n.*\n1 key to change\n.* revert color --exact --change \d+\n$/,
  );
  assertPrints(await run('get', 'colors'), 'colors\nnew\n');
});

test('revert leaves keys with a lease alone, and does not create keys that had a lease', async (t) => {
  const { member, run } = await start(t);
  await run('lease', 'grant', '60', '--id', '16');
  await run('put', 'a', 'old');
  await run('put', 'b', 'old', '--lease', '16');
  const { revision } = member.store;
  await run('put', 'a', 'new', '--lease', '16');
  await run('del', 'b');
  for (const key of ['a', 'b']) {
    const outcome = await run('revert', key, '--exact', '--rev', `${revision}`, '--yes');
    assertEnds(outcome, 1, /nothing was written: . (is|was) attached to lease 16/);
  }
  const { stderr } = await run('revert', '', '--rev', `${revision}`, '--yes', '--all-keys');
  assert.equal(
    stderr,
    'lockstep: skipped a, which is attached to lease 16\nlockstep: skipped b, which was attached to lease 16\n',
  );
  const pairs = await member.pairs({ key: '\0', rangeEnd: '\0' });
  assert.deepEqual(
    pairs.map(({ key, value, lease }) => [key, value, lease]),
    [['a', 'new', '16']],
  );
});

test('revert names the oldest available revision if its revision is compacted', async (t) => {
  const { member, run } = await start(t);
  for (const value of ['1', '2', '3', '4']) member.put('a', value);
  member.compact(4);
  const compacted =
    /no longer has complete history for revision 3: the history of a starts at revision 4$/m;
  assertEnds(await run('revert', 'a', '--rev', '3', '--yes'), 1, compacted);
  assert.equal((await run('revert', 'a', '--rev', '4', '--yes')).exitCode, 0);
  assertEnds(await run('revert', 'a', '--rev', '99', '--yes'), 1, /to see the current revision/);
  assertEnds(
    await run('revert', 'a', '--rev', '0'),
    1,
    /--rev is "0"; it must be a whole number, 1/,
  );
});

test('history prints the changes of a key, the latest first', async (t) => {
  const { member, run } = await start(t);
  member.store.time = new Date('2026-01-31T16:02:11Z');
  member.put('a', 'blue');
  member.put('b', 'other');
  member.put('a', 'red');
  member.delete({ key: 'a' });
  const first = member.store.revision - 3;
  const when = ', 2026-01-31T16:02:11Z';
  assertPrints(
    await run('history', 'a'),
    `revision ${first + 3} deleted a${when}
    - red
revision ${first + 2} changed a${when}
    - blue
    + red
revision ${first} created a${when}
    + blue
`,
  );
  const latest = await run('history', '', '--prefix', '--limit', '2', '--keys-only');
  assert.equal(
    `${latest.stdout}`,
    `revision ${first + 3} deleted a${when}\nrevision ${first + 2} changed a${when}\n`,
  );
  assert.equal(latest.stderr, '');
  const { events } = JSON.parse(`${(await run('history', 'b', '--output', 'json')).stdout}`);
  assert.equal(events[0].kv.value, 'other');
  await run('compact', `${first + 2}`);
  const compacted = await run('history', 'a');
  assert.match(`${compacted.stdout}`, /^revision \d+ deleted a, /);
  assert.equal(compacted.stderr, 'lockstep: older changes are no longer available\n');
  for (let count = 0; count < 21; count++) member.put('often', '');
  assert.match((await run('history', 'often')).stderr, /there are older changes; increase --limit/);
  assert.match((await run('history', 'typo')).stderr, /no history found for typo/);
});

test('revert --at returns to the values of a past time, which history shows', async (t) => {
  const { member, run } = await start(t);
  const hoursAgo = (hours: number): Date => new Date(Date.now() - hours * 3_600_000);
  for (const [hours, value] of [
    [5, 'blue'],
    [3, 'red'],
    [1, 'green'],
  ] as const) {
    member.store.time = hoursAgo(hours);
    member.put('config/color', value);
  }
  const { stdout } = await run('history', 'config/color', '--limit', '1', '--keys-only');
  const second = hoursAgo(1).toISOString().slice(0, 16);
  assert.match(
    `${stdout}`,
    new RegExp(`^revision \\d+ changed config/color, ${second}:\\d\\dZ\\n$`),
  );
  member.store.archive();
  const to = async (at: string): Promise<string> =>
    `${(await run('revert', 'config/', '--at', at, '--dry-run', '--show-values')).stdout}`;
  assert.match(await to('2h'), /- green\n {4}\+ red\n/);
  assert.match(await to('4h'), /- green\n {4}\+ blue\n/);
  assert.match(await to('6h'), /^- config\/color\n/);
  assert.equal(await to('30m'), 'no differences\n');
  member.put('config/color', 'black');
  await run('compact', `${member.store.revision}`);
  const compacted = await run('revert', 'config/', '--at', '2h', '--dry-run');
  assertEnds(compacted, 1, /the store no longer has complete history for that time/);
});

test('revert restores changed and deleted keys that only the archive knows', async (t) => {
  const { member, run } = await start(t);
  const keys = Array.from({ length: 100 }, (_, at) => `config/${at + 100}`);
  // More than one chunk.
  member.putAll(keys, 'o'.repeat(1_000));
  const { revision } = member.store;
  const before = await run('get', 'config/', '--prefix');
  member.putAll([...keys.slice(50), 'config/new'], 'new');
  member.delete({ prefix: 'config/10' });
  member.store.archive();
  const { stdout } = await run(
    'revert',
    'config/',
    '--rev',
    `${revision}`,
    '--yes',
    '--show-values',
  );
  assert.match(`${stdout}`, /^10 keys to add, 50 to change, 1 to delete\nwritten/m);
  assertPrints(await run('get', 'config/', '--prefix'), `${before.stdout}`);
});

test('revert --partial leaves the keys whose earlier value is unknown', async (t) => {
  const { member, run } = await start(t);
  member.putAll(['known', 'lost'], 'old');
  const { revision } = member.store;
  member.put('lost', 'new');
  member.compact(member.store.revision);
  member.put('known', 'new');
  const words = ['revert', '', '--rev', `${revision}`, '--yes', '--all-keys'];
  assertEnds(await run(...words), 1, /add --partial/);
  assertPrints(await run('get', '', '--prefix'), 'known\nnew\nlost\nnew\n');
  const { stderr } = await run(...words, '--partial');
  assert.equal(
    stderr,
    `lockstep: the history of lost starts at revision ${revision + 1}, so it is left unchanged
lockstep: keys deleted since then may be missing
`,
  );
  assertPrints(await run('get', '', '--prefix'), 'known\nold\nlost\nnew\n');
});

test('history and revert say what a store without an archive lacks', async (t) => {
  const { member, run } = await start(t);
  for (const value of ['1', '2', '3', '4']) member.put('a', value);
  member.compact(3);
  member.failNext('kv.history', 'unsupported');
  const { stdout, stderr } = await run('history', 'a', '--keys-only');
  assert.equal(`${stdout}`, 'revision 5 changed a\nrevision 4 changed a\n');
  assert.match(
    stderr,
    /no timestamp or author: .* by etcd, .* new cluster is still starting\n.* up to revision 3 may no longer be available/,
  );
  for (let count = 0; count < 100; count++) member.failNext('kv.recall', 'unsupported');
  const revert = (...words: string[]): Promise<Outcome> => {
    return run('revert', 'a', '--dry-run', '--show-values', ...words);
  };
  assertPrints(await revert('--rev', '3'), '~ a\n    - 4\n    + 2\n1 key to change\n');
  assertEnds(await revert('--rev', '2'), 1, /compacted; the oldest available revision is 3$/m);
  assertEnds(await revert('--at', '1h'), 1, /does not record write times: it is an etcd/);
});

test('revert does not delete a registration whose history is compacted', async (t) => {
  const { member, run } = await start(t);
  await run('lease', 'grant', '60', '--id', '16');
  await run('put', 'workers/a', 'up', '--lease', '16');
  const { revision } = member.store;
  await run('del', 'workers/a');
  await run('put', 'workers/a', 'up', '--lease', '16');
  member.store.archive();
  assertPrints(
    await run('revert', 'workers/', '--rev', `${revision}`, '--yes'),
    'no differences\n',
  );
});
