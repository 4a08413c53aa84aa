import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type CommandOptions, lockstep, type Outcome } from '../../test/support/command.ts';
import { connect, startMember } from '../../test/support/members/clients.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { assertEnds, assertPrints } from './support/outcomes.ts';

interface Started {
  readonly member: FakeMember;
  readonly directory: string;
  write(path: string, value: string | Uint8Array): void;
  /** Imports the directory to the prefix `config`. */
  run(words: readonly string[], options?: CommandOptions): Promise<Outcome>;
  /** Returns the pairs of the store, as `key=value`. */
  stored(): Promise<string[]>;
}

async function start(t: TestContext): Promise<Started> {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-import-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  return {
    member,
    directory,
    write(path, value) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), value);
    },
    run: (words, options) =>
      lockstep(['import', directory, 'config', ...words], { env, ...options }),
    async stored() {
      const pairs = await member.pairs({ key: '\0', rangeEnd: '\0' });
      return pairs.map(({ key, value }) => `${key}=${value}`);
    },
  };
}

test('import shows the differences, and writes only them in one transaction', async (t) => {
  const { member, write, run, stored } = await start(t);
  write('color', 'red\n');
  write('db/port', '5432');
  write('db-name', 'main');
  write('logo', new Uint8Array([0xff, 0, 1]));
  member.put('config/color', 'blue');
  member.put('config/db/port', '5432');
  member.put('config/old', '1');
  member.put('configuration', 'other');
  const { revision } = member.store;
  const undo = `lockstep revert config/ --change ${revision + 1}`;
  assertPrints(
    await run(['--yes', '--show-values']),
    `~ config/color
    - blue
    + red\\n
+ config/db-name
    + main
+ config/logo
    + (3 bytes)
2 keys to add, 1 to change
written at revision ${revision + 1}; to undo: ${undo}
`,
  );
  assert.equal(member.seenOf('kv.txn').length, 1);
  assert.deepEqual(await stored(), [
    'config/color=red\n',
    'config/db-name=main',
    'config/db/port=5432',
    'config/logo=\xff\0\x01',
    'config/old=1',
    'configuration=other',
  ]);
  assert.equal((await member.pairs({ key: 'config/db/port' }))[0]?.version, 1);
  assertPrints(await run(['--yes']), 'no differences\n');
});

test('import --delete deletes keys without a file, but not those whose file is skipped', async (t) => {
  const { member, directory, write, run, stored } = await start(t);
  write('a', '1');
  write('shared/b', '1');
  symlinkSync('shared', join(directory, 'link'));
  symlinkSync('shared/b', join(directory, 'c'));
  write('.git/head', '1');
  write('a~', '1');
  for (const name of ['a', 'gone', 'link/b', '.env', 'a~', 'x//y', '..']) {
    member.put(`config/${name}`, '1');
  }
  member.put({ base64: Buffer.from('config/\xff', 'latin1').toString('base64') }, '1');
  const { stdout, stderr, exitCode } = await run(['--delete', '--yes', '--keys-only']);
  assert.match(
    `${stdout}`,
    /^\+ config\/c\n- config\/gone\n\+ config\/shared\/b\n2 keys to add, 1/,
  );
  assert.match(stderr, /^lockstep: skipped \.git, a~, link\n/);
  assert.match(stderr, /\nlockstep: kept config\/link\/b: files with this name are skipped\n/);
  assert.equal(exitCode, 0);
  assert.equal((await stored()).length, 9);
  const all = await run(['--hidden', '--dry-run', '--keys-only']);
  assert.match(`${all.stdout}`, /^\+ config\/\.git\/head\n/);
});

test('import --delete changes nothing after "lockstep files" has written the directory', async (t) => {
  const { member, directory, run } = await start(t);
  for (const name of ['a', 'a/b', 'c/d', 'c', '.env', 'e\n', '../f'])
    member.put(`config/${name}`, '1\n');
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  await lockstep(['files', 'config', directory, '--once'], { env });
  for (const hidden of [[], ['--hidden']]) {
    const { stdout, stderr } = await run(['--delete', '--dry-run', ...hidden]);
    assert.equal(`${stdout}`, 'no differences\n');
    assert.match(stderr, /kept config\/a\/b: "a" is a file\n/);
    assert.match(stderr, /kept config\/c: a directory with this name exists\n/);
  }
});

test('import --delete refuses an empty directory', async (t) => {
  const { run, member } = await start(t);
  member.put('config/a', '1');
  assertEnds(
    await run(['--delete', '--yes']),
    1,
    /contains no files, so --delete would delete every key/,
  );
});

test('import writes only after --yes, or after a confirmation on a terminal', async (t) => {
  const { write, run, stored } = await start(t);
  write('a', '1');
  const shown = '+ config/a\n    + 1\n1 key to add\n';
  const refusals: readonly (readonly [CommandOptions, RegExp])[] = [
    [{ input: 'y\n' }, /^lockstep: nothing was written; add --yes to apply the changes\n$/],
    [{ input: 'n\n', inputIsTerminal: true }, /\[y\/N\] lockstep: nothing was written\n$/],
    [{ input: '', inputIsTerminal: true }, /\[y\/N\] \nlockstep: nothing was written\n$/],
  ];
  for (const [options, stderr] of refusals) {
    const outcome = await run(['--show-values'], options);
    assert.deepEqual([`${outcome.stdout}`, outcome.exitCode], [shown, 1]);
    assert.match(outcome.stderr, stderr);
  }
  assertPrints(await run(['--dry-run', '--show-values']), shown);
  const checked = await run(['--check', '--show-values']);
  assert.deepEqual([`${checked.stdout}`, checked.exitCode], [shown, 5]);
  assertEnds(await run(['--check', '--yes']), 1, /--yes and --check cannot be used together/);
  assert.deepEqual(await stored(), []);
  const { exitCode } = await run([], { input: 'yes\n', inputIsTerminal: true });
  assert.equal(exitCode, 0);
  assert.deepEqual(await stored(), ['config/a=1']);
  assertPrints(await run(['--check']), 'no differences\n');
});

test('import writes nothing if a key was modified after the difference was shown', async (t) => {
  const { member, write, run, stored } = await start(t);
  write('a', '1');
  write('b', '1');
  write('c', '1');
  member.put('config/b', 'old');
  member.store.meanwhile = () => {
    member.put('config/a', 'new');
    member.delete({ key: 'config/b' });
  };
  const { stderr, exitCode } = await run(['--yes']);
  assert.equal(exitCode, 1);
  assert.match(stderr, /0 of 3 keys were written; run the command again/);
  assert.match(stderr, /\n {2}config\/a was written at revision \d+\n {2}config\/b was deleted\n$/);
  assert.deepEqual(await stored(), ['config/a=new']);
});

test('import uses several transactions if the store takes no large one, and says so', async (t) => {
  const { member, write, run } = await start(t);
  for (let count = 0; count < 129; count++) write(`k${count}`, '1');
  member.failNext('kv.txn', 'unsupported');
  const { stdout } = await run(['--yes', '--output', 'json']);
  const [shown = '', written = ''] = `${stdout}`.split('\n');
  assert.deepEqual(JSON.parse(shown).changes[0], {
    type: 'add',
    key: 'config/k0',
    modRevision: 0,
    bytes: 1,
  });
  const { revision } = member.store;
  assert.deepEqual(JSON.parse(written), { written: 129, revision, previousRevision: revision - 2 });
  for (let count = 0; count < 129; count++) write(`k${count}`, '2');
  member.failNext('kv.txn', 'unsupported');
  assert.match(`${(await run(['--dry-run'])).stdout}`, /129 keys to change, in 2 transactions: /);
  assert.match(`${(await run(['--yes'])).stdout}`, /129 keys to change\nwritten/);
  assert.equal(member.store.revision, revision + 1);
});

test('import keeps the lease of a changed key', async (t) => {
  const { member, write, run } = await start(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  await lockstep(['lease', 'grant', '60', '--id', '16'], { env });
  await lockstep(['put', 'config/a', '1', '--lease', '16'], { env });
  write('a', '2');
  assert.match(`${(await run(['--yes'])).stdout}`, /^~ config\/a \(lease 16\)\n/);
  assert.equal((await member.pairs({ key: 'config/a' }))[0]?.lease, '16');
});

test('import --trim-newline removes one line break at the end of each value', async (t) => {
  const { write, run, stored } = await start(t);
  write('a', '1\n\n');
  write('b', '1\r\n');
  write('c', '1');
  await run(['--trim-newline', '--yes']);
  assert.deepEqual(await stored(), ['config/a=1\n', 'config/b=1', 'config/c=1']);
});

test('import lists all files that it cannot import, and writes nothing', async (t) => {
  const { member, directory, write, run } = await start(t);
  write('large', new Uint8Array(1_572_864));
  symlinkSync('nowhere', join(directory, 'broken'));
  writeFileSync(Buffer.concat([Buffer.from(`${directory}/caf`), Buffer.from([0xe9])]), '1');
  const outcome = await run(['--yes']);
  assertEnds(outcome, 1, /^lockstep: nothing was written:\n/);
  assert.match(
    outcome.stderr,
    /large: the file is 1572864 bytes, but the maximum value size is 1572\d+ bytes\n/,
  );
  assert.match(outcome.stderr, /cannot read .*broken: no such file or directory\n/);
  assert.match(outcome.stderr, /caf\\xe9: the name is not valid UTF-8; rename the file\n/);
  assert.deepEqual(
    member.seen.map(({ method }) => method),
    ['maintenance.limits'],
  );
});

test('import writes the values of a file to keys, after showing the differences', async (t) => {
  const { member, directory, write } = await start(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  const at = (name: string, ...words: string[]) =>
    lockstep(['import', join(directory, name), 'config', ...words], { env });
  write('app.yaml', 'db: {port: 5432}\ncolor: blue # new\n');
  write('.env.local', 'DB_HOST=h\n');
  member.put('config/color', 'red');
  member.put('config/old', '1');
  const shown = await at('app.yaml', '--merge', '--dry-run', '--show-values');
  assert.match(`${shown.stdout}`, /^~ config\/color\n {4}- red\n {4}\+ blue\n\+ config\/db\/port/m);
  assert.equal(shown.stderr, 'lockstep: comments are not stored\n');
  write('empty.env', '');
  write('references.env', `A=1\nB="\${A}"`);
  assert.match(
    (await at('empty.env', '--dry-run', '--show-values')).stderr,
    /empty\.env contains no values/,
  );
  assert.match(
    (await at('references.env', '--dry-run')).stderr,
    /are stored literally, .* variable references/,
  );
  assert.equal((await at('app.yaml', '--yes', '--delete')).exitCode, 0);
  assert.match(
    `${(await at('.env.local', '--merge', '--yes', '--show-values')).stdout}`,
    /^\+ config\/DB_HOST\n {4}\+ h\n1 key/,
  );
  const keys = (await member.pairs({ key: '\0', rangeEnd: '\0' })).map(({ key }) => key);
  assert.deepEqual(keys, [
    'config/.lockstep-document',
    'config/DB_HOST',
    'config/color',
    'config/db/port',
  ]);
});

test('import writes nothing until it is told what to do with keys that the file lacks', async (t) => {
  const { member, directory, write, stored } = await start(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  const load = (...words: string[]) =>
    lockstep(['import', join(directory, 'app.json'), 'config', ...words], { env });
  write('app.json', '{"admins": {"ada": true, "bob": true}}');
  await load('--yes');
  const before = await stored();
  write('app.json', '{"admins": {"ada": true}}');
  for (const [mode, exitCode] of Object.entries({ '--yes': 1, '--dry-run': 1, '--check': 5 })) {
    const outcome = await load(mode);
    assert.match(outcome.stderr, /file lacks:\n {2}config\/admins\/bob\nAdd --delete .* --merge/);
    assert.deepEqual([outcome.exitCode, `${outcome.stdout}`], [exitCode, '']);
  }
  assertEnds(await load('--merge', '--delete'), 1, /cannot be used together/);
  assertPrints(await load('--merge', '--check'), 'no differences\n');
  assert.deepEqual(await stored(), before);
  await load('--delete', '--yes');
  assertPrints(await load('--check'), 'no differences\n');
  assert.doesNotMatch(`${await stored()}`, /bob/);
});

test('import rejects a value that documents would not show as written', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const load = (input: string) =>
    lockstep(['import', '-', 'app', '--format=yaml', '--yes', '--endpoints', member.address], {
      input,
    });
  await client.put('app/address', 'a', { lease: (await client.leases.grant({ ttl: 60 })).id });
  assertEnds(await load('address: b'), 1, /app\/address has a lease/);
  assertEnds(await load('mask: 0xFFFFFFFFFFFFFFFF'), 1, /put it in quotes/);
  assert.equal((await load('mask: 0xFF')).exitCode, 0);
  assert.equal((await load('%YAML 1.1\n---\nmask: 9_223_372_036_854_775_807')).exitCode, 0);
  assert.equal((await client.get('app/mask')).value, '9223372036854775807');
});

test('import refuses a file that it cannot read whole, and says what to do', async (t) => {
  const { directory, write, member } = await start(t);
  write('a', '1');
  write('a.json', '{\n"a" 1}');
  const at = (path: string, ...words: string[]) =>
    lockstep(['import', join(directory, path), 'config/', ...words]);
  assertEnds(
    await at('a'),
    1,
    /cannot infer the format .*: set --format to .*, or store .*lockstep put KEY/,
  );
  assertEnds(await at('a.json'), 1, /nothing was written: .*a\.json, line 2: invalid JSON/);
  write('empty.yaml', '# nothing');
  assertEnds(
    await at('empty.yaml', '--delete'),
    1,
    /contains no values, so --delete would delete every/,
  );
  assertEnds(await at('a.json', '--hidden'), 1, /--hidden applies only to directories/);
  assertEnds(await at('', '--format', 'json'), 1, /--format applies only to files/);
  assertEnds(await at('b'), 1, /cannot read .*b: no such file or directory/);
  rmSync(join(directory, 'a'));
  assert.equal(member.seen.length, 0);
});
