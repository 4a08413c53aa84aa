/**
 * Commands that read and write a folder as a document. Their laws are in test/system/configuration.
 */

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { lockstep } from '../../test/support/command.ts';
import { startMember } from '../../test/support/members/clients.ts';
import { MemberWithCli } from '../../test/support/members/member-with-cli.ts';
import { turn } from '../../test/support/time/turn.ts';
import { assertEnds, assertPrints } from './support/outcomes.ts';

/** These tests build their folders from several files. */
const merging = (words: string[]) => (words.includes('--delete') ? words : [...words, '--merge']);

async function start(t: TestContext) {
  const member = await startMember(t);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-documents-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const run = (...words: string[]) => lockstep(words, { env });
  return {
    member,
    folder,
    run,
    pipe: (format: string, input: string, ...words: string[]) =>
      lockstep(['import', '-', '--format', format, ...merging(words)], { env, input }),
    setSchema(prefix: string, schema: object) {
      writeFileSync(join(folder, 'schema.json'), JSON.stringify(schema));
      return run('schema', 'set', prefix, join(folder, 'schema.json'));
    },
  };
}

test('a change of a type is shown in words, and one in a long list by its items', async (t) => {
  const { pipe } = await start(t);
  const hosts = Array.from({ length: 9 }, (_, at) => `database-${at}.example.com`);
  await pipe('json', JSON.stringify({ pin: '1234', hosts }), 'a', '--yes');
  const { stdout } = await pipe(
    'json',
    JSON.stringify({ pin: 1234, hosts: hosts.with(4, 'other') }),
    'a',
    '--dry-run',
    '--show-values',
  );
  assert.match(
    `${stdout}`,
    /^~ a\/hosts\n +- \[4\] "database-4\.example\.com"\n +\+ \[4\] "other"\n~/,
  );
  assert.match(`${stdout}`, /^~ a\/pin: text to number\n2 keys to change\n$/m);
  assert.doesNotMatch(`${stdout}`, /lockstep-document/);
});

test('what was imported as text stays text, also for a schema', async (t) => {
  const { run, pipe, setSchema } = await start(t);
  await pipe('env', 'PORT=8080\nPW=abc\n', 'a', '--yes');
  assert.equal(
    (await setSchema('a', { additionalProperties: { type: 'string', pattern: '^.{1,5}$' } }))
      .exitCode,
    0,
  );
  assertEnds(await run('put', 'a/PORT', '808080808'), 1, /a\/PORT must match/);
  assertPrints(await run('put', 'a/PW', '2024'), 'OK\n');
  assertPrints(await run('export', 'a', '--format', 'yaml'), 'PORT: "8080"\nPW: "2024"\n');
});

test('a renamed folder keeps its schema', async (t) => {
  const { run, pipe, setSchema } = await start(t);
  await pipe('yaml', 'replicas: 3', 'a', '--yes');
  await setSchema('a', { additionalProperties: { type: 'integer' } });
  await run('rename', 'a', 'b', '--yes');
  assertPrints(await run('schema', 'list'), 'b/\n');
  assertEnds(await run('put', 'b/replicas', 'many'), 1, /must be integer/);
  for (const folder of ['a/', 'b/']) await run('revert', folder, '--change', '4', '--yes');
  assertPrints(await run('schema', 'list'), 'a/\n');
});

test('import --delete leaves a held lock alone, and needs --all-keys for an empty prefix', async (t) => {
  const { member, run, pipe } = await start(t);
  await run('lease', 'grant', '60', '--id', '16');
  await run('put', 'a/held', '', '--lease', '16');
  member.put('a/old', '');
  assertEnds(await pipe('yaml', 'x: 1', '', '--delete', '--yes'), 1, /add --all-keys/);
  await pipe('yaml', 'x: 1', '', '--delete', '--all-keys', '--yes');
  const keys = (await member.pairs({ key: '\0', rangeEnd: '\0' })).map(({ key }) => key);
  assert.deepEqual(keys, ['.lockstep-document', 'a/held', 'x']);
});

test('revert names the keys beside its folder, and undoes no change whose key was changed again', async (t) => {
  const { member, run } = await start(t);
  for (const key of ['web/a', 'web/a', 'web-eu/a']) member.put(key, `${member.store.revision}`);
  assert.match(
    (await run('revert', 'web', '--rev', '2', '--dry-run')).stderr,
    /skipping keys outside the folder web\/: web-eu\/a/,
  );
  const { exitCode, stderr } = await run('revert', 'web', '--change', '2', '--yes');
  assert.match(stderr, /modified since that change: web\/a/);
  assert.equal(exitCode, 1);
});

test('only its owner may read a new export', async (t) => {
  const { member, run, folder } = await start(t);
  member.put('a/password', 'secret');
  const path = join(folder, 'a.env');
  assertPrints(await run('export', 'a', path, '--upcase'), '');
  assert.deepEqual(
    [readFileSync(path, 'utf8'), statSync(path).mode & 0o777],
    ['PASSWORD=secret\n', 0o600],
  );
});

test('a section fills in an empty default, and a mistyped prefix beside defaults is named', async (t) => {
  const { run, pipe, folder } = await start(t);
  await pipe('yaml', 'resources: {}\nproxy: null', 'common', '--yes');
  await pipe('yaml', 'resources: {cpu: 2}\nproxy: {port: 1}', 'web', '--yes');
  const path = join(folder, 'web.json');
  const files = (prefix: string) =>
    run('files', prefix, path, '--format', 'json', '--once', '--defaults', 'common');
  assert.equal((await files('web')).exitCode, 0);
  assert.deepEqual(JSON.parse(readFileSync(path, 'utf8')), {
    resources: { cpu: 2 },
    proxy: { port: 1 },
  });
  const good = readFileSync(path, 'utf8');
  assertEnds(await files('wbe'), 1, /"wbe\/"; leaving the files unchanged/);
  assert.equal(readFileSync(path, 'utf8'), good);
  rmSync(path);
  assert.match(
    (await files('wbe')).stderr,
    /no keys found under "wbe\/", so only the defaults are written/,
  );
  await pipe('yaml', 'proxy: 1', 'common', '--yes');
  assert.equal((await files('wbe')).exitCode, 0);
  assert.equal(JSON.parse(readFileSync(path, 'utf8')).proxy, 1);
});

test('a large change whose response is lost has its revision all the same', async (t) => {
  const { member, pipe } = await start(t);
  // The command first tests whether the change fits.
  const rehearsed = member.next('kv.txn').then(() => member.swallowNext('kv.txn'));
  const document = Object.fromEntries(Array.from({ length: 5_000 }, (_, at) => [`k${at}`, at]));
  const importing = pipe('json', JSON.stringify(document), 'a', '--yes', '--keys-only');
  await rehearsed;
  await member.next('kv.txn');
  while (member.store.revision < 2) await turn();
  member.cut();
  const { stdout, stderr } = await importing;
  assert.match(`${stdout}`.slice(-100), /written at revision 2;/, stderr);
});

test('a value of a .env file that begins with "#" is refused, because readers differ', async (t) => {
  const { pipe } = await start(t);
  assert.match(
    (await pipe('env', 'A= # empty\nCOLOR=#fff\n', 'a', '--yes')).stderr,
    /line 2: quote this value/,
  );
});

test('no command makes a name both a value and a section', async (t) => {
  const { pipe, run, member } = await start(t);
  await pipe('yaml', '{db: url, tls: {verify: false}}', 'a', '--yes');
  await pipe('yaml', '{tls: false}', 'b', '--yes');
  for (const { exitCode, stderr } of [
    await pipe('yaml', '{db: {host: h}}', 'a', '--yes'),
    await pipe('yaml', '{host: h}', 'a/db', '--yes'),
    await run('copy', 'b', 'a', '--yes'),
    await run('copy', 'b/tls', 'a/tls', '--exact', '--yes'),
  ]) {
    assert.match(stderr, /would be both a value and a section/);
    assert.deepEqual([exitCode, member.store.revision], [1, 3]);
  }
});

test('import --delete deletes a section that version 1.1 has left below a value', async (t) => {
  const { pipe, run, member } = await start(t);
  for (const file of ['{tls: false}', '{tls: {cert: x}}']) {
    await run('del', 't/', '--prefix');
    member.put('t/tls/verify', 'false');
    member.put('t/tls', 'false');
    member.put('t/.lockstep-document', '{"indent":"  ","shape":{"tls":0}}');
    await pipe('yaml', file, 't', '--delete', '--yes');
    assert.deepEqual(await member.pairs({ key: 't/tls/verify' }), []);
  }
});

test('a change in key order counts as a difference', async (t) => {
  const { pipe, run } = await start(t);
  await pipe('yaml', '{admin: deny, all: allow}', 's', '--yes');
  await pipe('yaml', '{all: allow, admin: deny}', 'p', '--yes');
  const { exitCode, stdout } = await run('copy', 's', 'p', '--check');
  assert.match(`${stdout}`, /^~ p\/: key order changes$/m);
  assert.equal(exitCode, 5);
});

test('text from JSON does not take the place of a word without quotes', async (t) => {
  const { pipe, run } = await start(t);
  await pipe('yaml', '{country: NO}', 'w', '--yes');
  await pipe('json', '{"country": "no"}', 'w', '--yes');
  assertPrints(await run('export', 'w', '--format', 'yaml'), 'country: "no"\n');
});

test('put rejects empty input, but stores an empty argument', async (t) => {
  const { member, run } = await start(t);
  member.put('set', 'x');
  const stored = async () =>
    (await member.pairs({ key: 'a', rangeEnd: 'z' })).map(({ value }) => value);
  for (const key of ['set', 'new'])
    assertEnds(await run('put', key), 1, /standard input is empty; .* lockstep put KEY ''/);
  assertPrints(await run('put', 'set', '--ignore-value'), 'OK\n');
  assert.deepEqual(await stored(), ['x']);
  assertPrints(await run('put', 'set', ''), 'OK\n');
  assert.deepEqual(await stored(), ['']);
});

test('undoing a change also undoes its types, and none of a later change', async (t) => {
  const { run, pipe } = await start(t);
  const load = async (text) =>
    /revision (\d+)/.exec(`${(await pipe('json', text, 'v', '--yes')).stdout}`)[1];
  await load('{"pin": "1234", "n": 1}');
  const change = await load('{"pin": 1234, "n": 2}');
  await load('{"new": 1}');
  await run('revert', 'v/', '--change', change, '--yes');
  assert.deepEqual(JSON.parse(`${(await run('export', 'v')).stdout}`), {
    pin: '1234',
    n: 1,
    new: 1,
  });
  const second = await load('{"n": 2}');
  await load('{"n": "2"}');
  assert.match(
    (await run('revert', 'v/', '--change', second, '--yes')).stderr,
    /modified since that change: v\/n/,
  );
});

test('undoing a change of several revisions keeps what others wrote between them', async (t) => {
  const { member, run } = await start(t);
  for (const key of ['a', 'hotfix', 'b']) member.put(`l/${key}`, '1');
  await run('revert', 'l/', '--change', '2,4', '--yes');
  assert.deepEqual(JSON.parse(`${(await run('export', 'l')).stdout}`), { hotfix: 1 });
});

test('a file of an imported directory can become a directory', async (t) => {
  const { folder, run } = await start(t);
  writeFileSync(join(folder, 'tls'), 'off');
  await run('import', folder, 'g', '--yes');
  rmSync(join(folder, 'tls'));
  mkdirSync(join(folder, 'tls'));
  writeFileSync(join(folder, 'tls/cert'), 'pem');
  await run('import', folder, 'g', '--delete', '--yes');
  assert.deepEqual(JSON.parse(`${(await run('export', 'g')).stdout}`), { tls: { cert: 'pem' } });
});

test('a copy from a folder without values does not empty the target', async (t) => {
  const { run, pipe } = await start(t);
  for (const folder of ['from', 'to']) await pipe('json', '{"pin": "1"}', folder, '--yes');
  await run('del', 'from/pin');
  assert.match(
    (await run('copy', 'from', 'to', '--delete', '--yes')).stderr,
    /from\/ has no values/,
  );
  assert.deepEqual(JSON.parse(`${(await run('export', 'to')).stdout}`), { pin: '1' });
});

test('a parse error quotes the file only on a terminal or with --show-values', async (t) => {
  const { pipe } = await start(t);
  const words = ['import', '-', 's', '--format', 'yaml', '--yes'];
  for (const value of [
    '*hunter2',
    '!hunter2 x',
    '"hunter2\\q"',
    '|hunter2',
    '&hunter2 [*hunter2]',
  ]) {
    const input = `a: 1\npin: ${value}\n`;
    for (const { stderr } of [
      await lockstep(words, { input, columns: 80 }),
      await lockstep([...words, '--keys-only'], { input, errorIsTerminal: true }),
    ]) {
      assert.match(stderr, /line 2 cannot be stored/);
      assert.doesNotMatch(stderr, /hunter2/);
    }
  }
  const input = 'pin: *hunter2';
  assert.match((await lockstep(words, { input, errorIsTerminal: true })).stderr, /hunter2/);
  assert.match((await lockstep([...words, '--show-values'], { input })).stderr, /hunter2/);
  assert.match((await pipe('yaml', 'a: 1\na: 2', 's')).stderr, /line 2: duplicate key "a"/);
});

test('a diff shows values only on a terminal or with --show-values', async (t) => {
  const { member, run, pipe } = await start(t);
  await pipe('env', 'PIN=hunter1', 'a', '--yes');
  await pipe('env', 'PIN=hunter2', 'a', '--yes');
  const options = { env: { LOCKSTEP_ENDPOINTS: member.address }, input: 'NEW=hunter3' };
  for (const command of [
    'import - a --format env --delete',
    'revert a --rev 2',
    'copy a b',
    'rename a b',
  ]) {
    const printed = async (flags: string[], terminal = {}) => {
      const words = [...command.split(' '), '--dry-run', ...flags];
      const { stdout, stderr, exitCode } = await lockstep(words, { ...options, ...terminal });
      assert.equal(exitCode, 0, stderr);
      return stdout + stderr;
    };
    assert.match(await printed([]), /PIN\n(.*\n)*values are hidden; add --show-values/);
    assert.doesNotMatch(await printed([], { errorIsTerminal: true }), /hunter/);
    assert.doesNotMatch(await printed(['-w', 'json']), /hunter|hidden/);
    assert.doesNotMatch(await printed(['--keys-only'], { columns: 80 }), /hunter|hidden/);
    assert.match(await printed([], { columns: 80 }), /hunter2/);
    assert.match(await printed(['--show-values']), /hunter2/);
  }
  assertEnds(await run('copy', 'a', 'b', '--show-values', '--keys-only'), 1, /used together/);
});

test('revert selects no other folder, and all keys only if asked in words', async (t) => {
  const { run, pipe } = await start(t);
  await pipe('json', '{"c": "blue"}', 'web-eu', '--yes');
  assert.match(
    (await run('revert', 'web', '--rev', '1', '--yes')).stderr,
    /is in a different folder/,
  );
  assert.match((await run('revert', '', '--rev', '1', '--yes')).stderr, /add --all-keys/);
  assert.match(
    (await run('revert', 'typo/', '--change', '2', '--yes')).stderr,
    /did not affect these keys/,
  );
  assert.deepEqual(JSON.parse(`${(await run('export', 'web-eu')).stdout}`), { c: 'blue' });
});

test('a section of a deleted document comes back with its structure', async (t) => {
  const { run, pipe } = await start(t);
  const web = { tag: '1.10', labels: { 'app.io/name': 'web' } };
  await pipe('json', JSON.stringify({ web, api: { port: 81 } }), 'p', '--yes');
  await run('del', 'p/', '--prefix');
  await run('revert', 'p/web', '--rev', '2', '--yes');
  assert.equal(
    JSON.stringify(JSON.parse(`${(await run('export', 'p/web')).stdout}`)),
    JSON.stringify(web),
  );
});

test('a rename within a folder is undone by one change', async (t) => {
  const { run, pipe } = await start(t);
  await pipe('json', '{"old": 1}', 'u', '--yes');
  assert.match(
    `${(await run('rename', 'u/old', 'u/new', '--exact', '--yes')).stdout}`,
    /to undo: lockstep revert u\/ --change 3\n$/,
  );
  await run('revert', 'u/', '--change', '3', '--yes');
  assert.deepEqual(JSON.parse(`${(await run('export', 'u')).stdout}`), { old: 1 });
});

test('a Git hash in YAML stays text, and a number of that form stays a number', async (t) => {
  const { run, pipe } = await start(t);
  await pipe('yaml', 'tag: 1234e56\n', 'h', '--yes');
  await pipe('json', '{"n": 1234e56}', 'h', '--yes');
  assert.deepEqual(JSON.parse(`${(await run('export', 'h')).stdout}`), {
    tag: '1234e56',
    n: 1234e56,
  });
  const yaml = `${(await run('export', 'h', '--format', 'yaml')).stdout}`;
  assert.equal((await pipe('yaml', yaml, 'h', '--check')).exitCode, 0, yaml);
});

test('a change of type is shown also with a new value', async (t) => {
  const { pipe } = await start(t);
  await pipe('json', '{"pin": "1234"}', 't', '--yes');
  assert.match(
    `${(await pipe('json', '{"pin": 5678}', 't', '--dry-run', '--show-values')).stdout}`,
    /t\/pin: text to number\n1 key to change/,
  );
});

test('defaults give the same settings in a flat file and in a directory as in a document', async (t) => {
  const { folder, run, pipe } = await start(t);
  await pipe('json', '{"proxy": {"host": "squid"}, "res": {"cpu": 1}}', 'common', '--yes');
  await pipe('json', '{"proxy": null, "res": {}}', 'web', '--yes');
  const write = (name: string, ...words: string[]) =>
    run('files', 'web', join(folder, name), '--defaults', 'common', '--once', ...words);
  await write('env', '--format', 'env', '--upcase');
  await write('all');
  assert.deepEqual(
    ['env', 'all/proxy', 'all/res/cpu'].map((name) => readFileSync(join(folder, name), 'utf8')),
    ['PROXY=null\nRES_CPU=1\n', 'null', '1'],
  );
});

describe('with users', () => {
  const member = new MemberWithCli();

  test('an import by a user of one section gives its values one type for all readers', async () => {
    const { at: run, client, env } = member;
    const pipe = (format: string, input: string, ...words: string[]) =>
      lockstep(['import', '-', '--format', format, ...merging(words)], { env, input });
    await pipe(
      'json',
      '{"db": {"port": 5, "pin": "1", "deep": {"n": 1}}, "name": "x"}',
      'p',
      '--yes',
    );
    const auth = new Auth(client);
    await auth.addRole('db');
    await auth.grantPermission('db', 'readwrite', { prefix: 'p/db/' });
    for (const name of ['root', 'db']) {
      await auth.addUser(name, 'secret');
      await auth.grantRole(name, name);
    }
    await auth.enable();
    const read = async (folder: string, user: string) =>
      JSON.parse(`${(await run('export', folder, '--user', `${user}:secret`)).stdout}`);
    const load = (folder: string, user: string, document: object) =>
      pipe('json', JSON.stringify(document), folder, '--yes', '--user', `${user}:secret`);
    for (const [user, db] of [
      ['db', { port: 6, pin: 2, deep: { n: 2 } }],
      ['db', { port: '7', pin: 2, deep: { n: '2' } }],
      ['root', { port: 7, pin: '2', deep: { n: 1 } }],
    ] as const) {
      await (user === 'db' ? load('p/db', user, db) : load('p', user, { db, name: 'x' }));
      assert.deepEqual(await read('p/db', 'db'), db);
      assert.deepEqual(await read('p', 'root'), { db, name: 'x' });
      assert.deepEqual(await read('p/db/deep', 'root'), db.deep);
    }
  });

  test('a user who cannot read the type metadata changes only one value', async (t) => {
    const as = (user: string, words: string[], input?: string) =>
      lockstep([...words, '--user', `${user}:secret`], { env: member.env, input });
    const read = async (folder: string, format: string) =>
      `${(await as('root', ['export', folder, '--format', format])).stdout}`;
    const file = (port: number) =>
      `db:\n  pin: "1234"\n  port: ${port}\n  tls: yes\n  v: "1.10"\nname: x\n`;
    const root = new Client({
      endpoints: member.env.LOCKSTEP_ENDPOINTS,
      auth: { name: 'root', password: 'secret' },
    });
    t.after(() => root.close());
    for (const format of ['json', 'yaml', 'env']) {
      await root.delete({ prefix: 'p/' });
      await as('root', ['import', '-', 'p', '--format', 'yaml', '--yes'], file(5));
      const edit = async () => {
        const { stdout } = await as('db', ['export', 'p/db', '--format', format]);
        return as(
          'db',
          ['import', '-', 'p/db', '--format', format, '--merge', '--yes'],
          `${stdout}`.replace('5', '6'),
        );
      };
      const { exitCode, stderr } = await edit();
      assert.equal(exitCode, 0, stderr);
      assert.doesNotMatch(stderr, /type metadata/);
      assert.equal(await read('p', 'yaml'), file(6), format);
    }
  });

  test('a user of sections keeps the types of what it moves and undoes', async (t) => {
    const as = (user: string, words: string, input?: string) =>
      lockstep([...words.split(' '), '--user', `${user}:secret`], { env: member.env, input });
    const load = (user: string, folder: string, document: object) =>
      as(user, `import - ${folder} --format json --merge --yes`, JSON.stringify(document));
    const read = async () => JSON.parse(`${(await as('root', 'export q')).stdout}`);
    const root = new Client({
      endpoints: member.env.LOCKSTEP_ENDPOINTS,
      auth: { name: 'root', password: 'secret' },
    });
    t.after(() => root.close());
    const auth = new Auth(root);
    for (const prefix of ['q/a/', 'q/b/'])
      await auth.grantPermission('db', 'readwrite', { prefix });
    const start = async () => {
      await root.delete({ prefix: 'q/' });
      await load('root', 'q', { a: { tls: true, v: '1.10' }, b: { tls: 'auto' } });
    };

    await start();
    await load('db', 'q/a', { tls: false });
    const typesWarning = /cannot read the type metadata in q\/.lockstep-document/;
    assert.equal((await as('db', 'export q/a')).stderr, '');
    await as('db', 'copy q/a q/b --yes');
    assert.deepEqual((await read()).b, { tls: false, v: '1.10' });

    await auth.grantPermission('db', 'read', 'q/.lockstep-document');
    await start();
    const { revision } = (await root.range('q/')).header;
    await load('root', 'q', { a: { v: 2 } });
    for (const words of [
      `revert q/a --rev ${revision}`,
      'copy q/a q/b',
      'rename q/a/v q/a/w --exact',
    ]) {
      const { exitCode, stderr } = await as('db', `${words} --yes`);
      assert.equal(exitCode, 0, stderr);
      assert.doesNotMatch(stderr, typesWarning);
    }
    assert.deepEqual(await read(), { a: { tls: true, w: '1.10' }, b: { tls: true, v: '1.10' } });
  });
});

test('the key with the types holds no value', async (t) => {
  const { run, pipe } = await start(t);
  const file = 'pin: 04711234\nlist:\n  - 8812_4471\n  - "8812_4471"\n  - 7741e52\n';
  await pipe('yaml', file, 'a', '--yes');
  assert.doesNotMatch(`${(await run('get', 'a/.lockstep-document')).stdout}`, /\d\d/);
  assert.equal(`${(await run('export', 'a', '--format', 'yaml')).stdout}`, file);
});

test('a YAML export has the quotes and tags that Ruby, Go and Python need', async (t) => {
  const { run, pipe } = await start(t);
  const texts = [':8080', '80,443', 'yEs', '0X1F', '-_1', '1e_3', '0_x1F'];
  const list = `[${texts.map((text) => `"${text}"`)},1e-05,1.5e+10,"10.0.0.1"]`;
  await pipe('json', `{"list":${list}}`, 'a', '--yes');
  const rows = [...texts.map((text) => `"${text}"`), '!!float 1e-05', '1.5e+10', '10.0.0.1'];
  assert.equal(
    `${(await run('export', 'a', '--format', 'yaml')).stdout}`,
    `list:\n${rows.map((row) => `  - ${row}\n`).join('')}`,
  );
});

test('a text in a file becomes text also in a folder of plain keys', async (t) => {
  const { run, pipe } = await start(t);
  await run('put', 'a/V', '1.10');
  assert.match(`${(await pipe('json', '{"V":"1.10"}', 'a', '--yes')).stdout}`, /number to text/);
  assert.deepEqual(JSON.parse(`${(await run('export', 'a')).stdout}`), { V: '1.10' });
});

test('a copy says if it gives the file of a folder another form', async (t) => {
  const { run, pipe, folder } = await start(t);
  const written = async () => {
    await run('files', 'a', join(folder, 'a.json'), '--format', 'json', '--once');
    return JSON.parse(readFileSync(join(folder, 'a.json'), 'utf8'));
  };
  await run('put', 'a/PORT', '80');
  assert.doesNotMatch(`${(await pipe('env', 'PORT=80\nN=5\n', 'a', '--yes')).stdout}`, /files/);
  assert.deepEqual(await written(), { N: '5', PORT: '80' });
  await pipe('json', '{"pin":"12"}', 'b', '--yes');
  await run('copy', 'b/pin', 'a/pin', '--exact', '--yes');
  assert.deepEqual(await written(), { N: '5', PORT: '80', pin: '12' });
  assert.deepEqual(JSON.parse(`${(await run('export', 'a')).stdout}`), {
    N: '5',
    PORT: 80,
    pin: '12',
  });
  const nested = `${(await pipe('json', '{"db":{"port":1}}', 'a', '--yes')).stdout}`;
  assert.doesNotMatch(nested, /files/);
  assert.deepEqual(await written(), { N: '5', PORT: 80, pin: '12', db: { port: 1 } });
  await run('put', 'c/PORT', '80');
  const flat = `${(await run('copy', 'c', 'a', '--delete', '--yes')).stdout}`;
  assert.match(flat, /^~ a\/: .* will write a flat list of strings/m);
  assert.deepEqual(await written(), { PORT: '80' });
});

for (const selection of ['app/', 'app/db/', 'app/db/pin --exact']) {
  test(`revert ${selection} keeps types whose history is lost`, async (t) => {
    const { member, run, pipe } = await start(t);
    await pipe('json', '{"db": {"pin": "12", "a": 1}}', 'app', '--yes');
    const { revision } = member.store;
    await pipe('json', '{"b": 1}', 'app', '--yes');
    assert.equal((await run('erase', 'app/', '--prefix', '--yes')).exitCode, 0);
    await run('put', 'app/db/pin', '34');
    const words = ['revert', ...selection.split(' '), '--rev', `${revision}`, '--yes'];
    assertEnds(await run(...words), 1, /app\/\.lockstep-document starts at.*add --partial/s);
    await run(...words, '--partial');
    assertPrints(await run('export', 'app/db', '--format', 'yaml'), 'pin: "12"\na: 1\n');
  });
}

for (const neighbor of ['web-eu/a', 'webhook']) {
  test(`erase refuses the name of a folder that also selects ${neighbor}`, async (t) => {
    const { run } = await start(t);
    const erase = (prefix) => run('erase', prefix, '--prefix', '--yes');
    await run('put', 'web/a', '1');
    assert.equal((await erase('web')).exitCode, 0);
    await run('put', neighbor, 'earlier');
    await run('del', neighbor);
    assertEnds(await erase('web'), 1, new RegExp(`nothing was erased.* but also ${neighbor};`));
    assert.equal((await erase('web/')).exitCode, 0);
    assert.match(`${(await run('history', neighbor)).stdout}`, /earlier/);
    const { events } = JSON.parse(`${(await run('history', neighbor, '-w', 'json')).stdout}`);
    assert.deepEqual(Object.keys(events.at(-1)), ['type', 'kv', 'isInitial']);
  });
}

test('a key that revert --partial leaves keeps its place', async (t) => {
  const { member, run, pipe } = await start(t);
  await pipe('yaml', 'z: 1\nsecret: old\na: 1', 'app', '--yes');
  const { revision } = member.store;
  await pipe('yaml', 'z: 2\nsecret: new', 'app', '--yes');
  await run('erase', 'app/secret', '--yes');
  await run('revert', 'app', '--rev', `${revision}`, '--yes', '--partial');
  assertPrints(await run('export', 'app', '--format', 'yaml'), 'z: 1\nsecret: new\na: 1\n');
});

test('revert selects a key alone, and else the keys that begin with the name', async (t) => {
  const { member, run } = await start(t);
  for (const key of ['g/port', 'g/portal', 'g/pin']) member.put(key, 'old');
  const back = ['--rev', `${member.store.revision}`, '--yes'];
  for (const key of ['g/port', 'g/portal', 'g/port_admin', 'g/pin']) member.put(key, 'new');
  const values = async () => `${(await run('get', 'g/', '--prefix', '--print-value-only')).stdout}`;
  await run('revert', 'g/port', ...back);
  assert.equal(await values(), 'new\nold\nnew\nnew\n');
  await run('revert', 'g/po', ...back);
  assert.equal(await values(), 'new\nold\nold\n');
});

test('the import of an export with --upcase is refused, because it would set nothing', async (t) => {
  const { member, run, pipe } = await start(t);
  member.put('a/db/host', 'h');
  member.put('a/PORT', '1');
  const { revision } = member.store;
  const file = `${(await run('export', 'a', '--format', 'env', '--upcase')).stdout}`;
  assertEnds(
    await pipe('env', file, 'a', '--yes'),
    1,
    /DB_HOST would create a new key instead of updating a\/db\/host/,
  );
  assert.equal(member.store.revision, revision);
  assert.equal((await pipe('env', file, 'b', '--yes')).exitCode, 0);
});

test('an import can change the case of a variable, or add it in another case', async (t) => {
  const { run, pipe } = await start(t);
  await pipe('env', 'port=1\n', 'e', '--yes');
  assert.equal((await pipe('env', 'PORT=1\nhttp_proxy=a\n', 'e', '--yes', '--delete')).exitCode, 0);
  assert.equal((await pipe('env', 'HTTP_PROXY=b\n', 'e', '--yes')).exitCode, 0);
  assertPrints(await run('export', 'e', '--format=env'), 'HTTP_PROXY=b\nPORT=1\nhttp_proxy=a\n');
});

test('an env file has a variable that can run code only if the user permits its name', async (t) => {
  const { folder, run, pipe } = await start(t);
  await pipe('env', 'NODE_OPTIONS=--max-old-space-size=4096\nLD_PRELOAD=x.so\n', 'n', '--yes');
  const line = "NODE_OPTIONS='--max-old-space-size=4096'\n";
  const permit = (...names) => ['--format=env', ...names.map((one) => `--permit-variable=${one}`)];
  assertEnds(await run('export', 'n', ...permit()), 1, /--permit-variable NODE_OPTIONS/);
  const path = join(folder, 'n.env');
  const { exitCode, stderr } = await run('files', 'n', path, '--once', ...permit('NODE_OPTIONS'));
  assert.match(stderr, /LD_PRELOAD affects how/);
  assert.deepEqual([exitCode, readFileSync(path, 'utf8')], [1, line]);
  assertPrints(
    await run('export', 'n', ...permit('NODE_OPTIONS', 'LD_PRELOAD')),
    `LD_PRELOAD=x.so\n${line}`,
  );
  assertEnds(await run('export', 'n', ...permit('A,B')), 1, /must be a single variable name/);
  assertEnds(await run('export', 'n', '--permit-variable=PATH'), 1, /requires --format env/);
});

describe('users of one subfolder', () => {
  const member = new MemberWithCli();
  const as = (user, words, input = '') =>
    lockstep([...words.split(' '), `--user=${user}:secret`], { env: member.env, input });
  const change = async (user, words, input = '') => {
    const { stdout } = await as(user, `${words} --output=json`, input);
    const answer = JSON.parse(`${stdout}`.trim().split('\n').at(-1));
    return (answer.header ?? answer).revision;
  };
  const load = (user, folder, document) =>
    change(user, `import - ${folder} --format=json --delete --yes`, JSON.stringify(document));
  const exported = async (folder) => JSON.parse(`${(await as('root', `export ${folder}`)).stdout}`);

  test('undo the changes of others in a folder that nobody imported, without a warning', async () => {
    const auth = new Auth(member.client);
    await auth.addRole('team');
    for (const prefix of ['team/a/', 'config/web/'])
      await auth.grantPermission('team', 'readwrite', { prefix });
    for (const name of ['root', 'ada', 'bob']) {
      await auth.addUser(name, 'secret');
      await auth.grantRole(name, name === 'root' ? 'root' : 'team');
    }
    await auth.enable();
    await change('ada', 'put config/web/limit 5');
    const first = await change('ada', 'put config/web/checkout true');
    for (const [words, undo] of [
      ['put config/web/checkout false', (at) => `config/web/ --change=${at}`],
      ['put config/web/checkout false', () => `config/web/ --rev=${first}`],
      ['del config/web/limit', () => `config/web/limit --exact --rev=${first}`],
    ]) {
      const undone = await as('bob', `revert ${undo(await change('ada', words))} --yes`);
      const { stdout, stderr } = await as('bob', 'export config/web/');
      assert.deepEqual(
        [undone.exitCode, undone.stderr, stderr, JSON.parse(`${stdout}`)],
        [0, '', '', { checkout: true, limit: 5 }],
      );
    }
    assertPrints(await as('root', 'get config/web/.lockstep-document'), '');
  });

  test('import their own export again after a put', async () => {
    await change('ada', 'put config/web/beta false');
    for (const [format, limit] of [
      ['json', 6],
      ['yaml', 7],
      ['env', 8],
    ]) {
      const { stdout } = await as('ada', `export config/web/ --format=${format}`);
      const edited = `${stdout}`.replace(/\d/, limit);
      const { exitCode, stderr } = await as(
        'ada',
        `import - config/web/ --format=${format} --yes`,
        edited,
      );
      assert.equal(exitCode, 0, stderr);
      assert.deepEqual(await exported('config/web/'), { beta: false, checkout: true, limit });
    }
  });

  test('keep the types of an import that they cannot read', async () => {
    const first = { a: { port: 80, tag: '1.10' } };
    await load('root', 'team/', first);
    for (const [write, selection] of [
      [() => change('ada', 'put team/a/port 81'), 'team/a/port --exact'],
      [() => change('ada', 'put team/a/tag 1.20'), 'team/a/'],
      [() => change('ada', 'del team/a/tag'), 'team/a/'],
      [() => load('ada', 'team/a/', { port: '81', tag: 2 }), 'team/a/'],
      [() => load('root', 'team/', { a: { port: 81, tag: '1.20' } }), 'team/a/'],
    ]) {
      const undone = await as('bob', `revert ${selection} --yes --change=${await write()}`);
      assert.deepEqual([undone.exitCode, await exported('team/')], [0, first], undone.stderr);
    }
  });

  test('restore a type that such an import has changed', async () => {
    const retyped = await load('root', 'team/', { a: { port: 81, tag: 2 } });
    const { exitCode, stderr } = await as('ada', `revert team/a/ --yes --change=${retyped}`);
    assert.deepEqual([exitCode, stderr], [0, '']);
    assert.deepEqual(await exported('team/'), { a: { port: 80, tag: '1.10' } });
  });

  test('undo a change between a value and a section if they can only read the types', async () => {
    await as('root', 'role grant-permission team read team/.lockstep-document');
    for (const [before, after] of [
      [{ db: { pin: '1' } }, { db: 2 }],
      [{ db: '1' }, { db: { pin: 2 } }],
    ]) {
      await load('root', 'team/', { a: before });
      const at = await load('root', 'team/', { a: after });
      const { exitCode, stderr } = await as('ada', `revert team/a/ --yes --change=${at}`);
      assert.deepEqual([exitCode, stderr], [0, '']);
      assert.deepEqual(
        [await exported('team/'), await exported('team/a/')],
        [{ a: before }, before],
      );
    }
  });
});
