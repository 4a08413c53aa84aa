import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { lockstep, type Outcome } from '../../test/support/command.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { assertEnds, assertPrints } from './support/outcomes.ts';

interface Started {
  readonly member: FakeMember;
  run(...words: string[]): Promise<Outcome>;
  /** Returns the pairs of the store, as `key=value`. */
  stored(): Promise<string[]>;
}

async function start(t: TestContext): Promise<Started> {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  return {
    member,
    run: (...words) => lockstep(words, { env }),
    async stored() {
      const pairs = await member.pairs({ key: '\0', rangeEnd: '\0' });
      return pairs.map(({ key, value }) => `${key}=${value}`);
    },
  };
}

test('copy shows how two prefixes differ, and writes the differences', async (t) => {
  const { member, run, stored } = await start(t);
  member.put('staging/a', 'new');
  member.put('staging/b', 'same');
  member.put('production/a', 'old');
  member.put('production/b', 'same');
  member.put('production/c', 'more');
  const { revision } = member.store;
  assertPrints(
    await run('copy', 'staging', 'production', '--yes', '--show-values'),
    `~ production/a
    - old
    + new
1 key to change
written at revision ${revision + 1}; to undo: lockstep revert production/ --change ${revision + 1}
`,
  );
  const shown = await run('copy', 'staging/', 'production/', '--delete', '--dry-run');
  assert.match(`${shown.stdout}`, /^- production\/c\n/);
  assert.equal((await stored()).length, 5);
});

test('rename moves the keys of a prefix in one transaction, and leaves those of a process', async (t) => {
  const { member, run, stored } = await start(t);
  member.put('b/x', '1');
  member.put('b/y', '2');
  member.put('a/z', '3');
  await run('lease', 'grant', '60', '--id', '16');
  await run('put', 'b/held', 'pid', '--lease', '16');
  const { revision } = member.store;
  const outcome = await run('rename', 'b/', 'a/', '--yes');
  assert.equal(outcome.stderr, 'lockstep: skipped b/held because it has a lease\n');
  assert.deepEqual(await stored(), ['a/x=1', 'a/y=2', 'a/z=3', 'b/held=pid']);
  assert.equal(member.store.revision, revision + 1);
  assert.match(
    `${outcome.stdout}`,
    /to undo: lockstep revert b\/ --change \d+ && lockstep revert a\/ --change \d+\n$/,
  );
  await run('rename', 'a/x', 'a/x2', '--exact', '--yes');
  assert.deepEqual((await stored()).slice(0, 2), ['a/x2=1', 'a/y=2']);
});

test('copy fails rather than skip a leased key that it was asked to write', async (t) => {
  const { member, run, stored } = await start(t);
  member.put('a/held', '1');
  member.put('a/other', '2');
  await run('lease', 'grant', '60', '--id', '16');
  await run('put', 'b/held', 'pid', '--lease', '16');
  for (const command of ['copy', 'rename']) {
    const rejected = (...words: string[]) => run(command, ...words, '--yes', '--output', 'json');
    assertEnds(await rejected('a', 'b'), 1, /b\/held belongs to a running process/);
    assertEnds(await rejected('b/held', 'c', '--exact'), 1, /b\/held has a lease/);
  }
  assert.deepEqual(await stored(), ['a/held=1', 'a/other=2', 'b/held=pid']);
});

test('a renamed key always exists, also if several transactions are needed', async (t) => {
  const { member, run, stored } = await start(t);
  const names = Array.from({ length: 200 }, (_, at) => `b/${at}`);
  member.putAll(names, 'v');
  member.failNext('kv.txn', 'unsupported');
  assert.equal((await run('rename', 'b', 'a', '--yes', '--keys-only')).exitCode, 0);
  assert.equal((await stored()).filter((pair) => pair.startsWith('a/')).length, 200);
  // The first two only ask how many operations the store takes.
  const steps = member.seenOf('kv.txn').slice(2);
  const kinds = steps.flatMap(({ params: { success = [] } }) =>
    success.map((step) => Object.keys(step)[0]),
  );
  const writes = kinds.filter((kind) => kind !== 'range');
  assert.deepEqual(writes, [...Array(200).fill('put'), ...Array(200).fill('deleteRange')]);
});

test('copy refuses prefixes that overlap or have no keys', async (t) => {
  const { member, run } = await start(t);
  member.put('a/b', '1');
  member.put('c/d', '1');
  assertEnds(await run('copy', 'a', 'a/x', '--yes'), 1, /select the same keys/);
  assertEnds(await run('rename', 'a/b', 'a/b', '--exact', '--yes'), 1, /select the same keys/);
  assertEnds(await run('copy', 'typo', 'c', '--delete', '--yes'), 1, /no key starts with "typo\/"/);
  assert.equal((await member.pairs({ key: 'c/d' })).length, 1);
});

test('copy and rename refuse a target of --exact that looks like a folder', async (t) => {
  const { member, run } = await start(t);
  member.put('a/b', '1');
  member.put('c/', '');
  for (const command of ['copy', 'rename']) {
    const said = async (...words: string[]) => (await run(command, ...words, '--dry-run')).stderr;
    assert.match(await said('a/b', 'd/', '--exact'), /"d\/" is a folder.*use d\/b$/m);
    assert.equal(await said('a/b', 'd/b', '--exact'), '');
    assert.equal(await said('c/', 'd/', '--exact'), '');
  }
});

test('copy of a key without --exact names that option', async (t) => {
  const { member, run } = await start(t);
  member.put('a/b', '1');
  assertEnds(
    await run('copy', 'a/b', 'a/c', '--yes'),
    1,
    /to select the key a\/b instead, add --exact/,
  );
  assert.doesNotMatch((await run('copy', 'a', 'c', '--yes')).stderr, /--exact/);
});
