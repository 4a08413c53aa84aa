import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { lockstep } from '../../test/support/command.ts';
import { openApis } from '../../test/support/members/apis.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { enforcePermissions } from '../../test/support/members/secured-apis.ts';
import { assertEnds, assertPrints } from './support/outcomes.ts';

async function start(t: TestContext) {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-schema-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  const file = (name: string, content: string | Uint8Array): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  return { member, file, run: (...words: string[]) => lockstep(words, { env }) };
}

const numbers = '{"additionalProperties": {"type": "integer"}}';

test('schema sets, prints, lists and deletes the schema of a prefix', async (t) => {
  const { file, run } = await start(t);
  const windows = file('schema.json', `\ufeff${numbers}\r\n`);
  assert.equal((await run('schema', 'set', 'app', windows)).exitCode, 0);
  assertPrints(await run('schema', 'get', 'app/'), `${numbers}\n`);
  assertPrints(await run('schema', 'list'), 'app/\n');
  assertEnds(await run('put', 'app/port', '80a'), 1, /app\/port must be integer, not string/);
  assertPrints(await run('schema', 'delete', 'app/'), 'deleted the schema for app/\n');
  assertEnds(await run('schema', 'get', 'app/'), 1, /app\/ has no schema/);
  assertEnds(await run('schema', 'delete', 'app/'), 1, /app\/ has no schema/);
  assertEnds(await run('schema', 'set', '', windows), 1, /a schema requires a prefix/);
  assertPrints(await run('put', 'app/port', '80a'), 'OK\n');
});

test('import checks the whole change before it writes, also in a dry run', async (t) => {
  const { member, file, run } = await start(t);
  await run('schema', 'set', 'app/', file('schema.json', numbers));
  const { revision } = member.store;
  const values = Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`n${at}`, at]));
  const typo = file('typo.json', JSON.stringify({ ...values, z: '1' }));
  for (const mode of ['--dry-run', '--check', '--yes']) {
    const { exitCode, stderr } = await run('import', typo, 'app/', mode);
    assert.match(stderr, /schema validation failed for app\/: app\/z must be integer, not string/);
    assert.equal(exitCode, 1);
  }
  assert.equal(member.store.revision, revision);
  const good = file('good.json', JSON.stringify(values));
  assert.equal((await run('import', good, 'app/', '--yes')).exitCode, 0);
  assert.equal(member.store.revision, revision + 1);
});

test('a file has to say {} to empty a required map', async (t) => {
  const { member, file, run } = await start(t);
  const schema = `{"required": ["blocked"], "properties": {"blocked": ${numbers}}}`;
  await run('schema', 'set', 'app/', file('schema.json', schema));
  const load = (text: string, mode: string) =>
    run('import', file('app.json', text), 'app/', '--delete', mode);
  await load('{"limit": 5, "blocked": {"t7": 1}}', '--yes');
  const { revision } = member.store;
  for (const mode of ['--dry-run', '--yes']) {
    const { exitCode, stderr } = await load('{"limit": 5}', mode);
    assert.match(stderr, /app\/blocked is missing \(to delete all of its entries, set it to {} in/);
    assert.deepEqual([exitCode, member.store.revision], [1, revision]);
  }
  assert.equal((await load('{"limit": 5}', '--check')).exitCode, 5);
  assert.equal((await load('{"limit": 5, "blocked": {}}', '--yes')).exitCode, 0);
  await run('put', 'app/blocked', '{"t8": 1}');
  assert.match((await load('{"limit": 5}', '--yes')).stderr, /app\/blocked is missing/);
  await run('put', 'app/blocked', '{}');
  assert.equal((await load('{"limit": 6}', '--yes')).exitCode, 0);
});

test('a schema accepts map entries whose names contain or end with a slash', async (t) => {
  const { file, run } = await start(t);
  await run('schema', 'set', 'app/', file('schema.json', `{"properties": {"limits": ${numbers}}}`));
  const load = (limits: object) =>
    run('import', file('app.json', JSON.stringify({ limits })), 'app/', '--delete', '--yes');
  for (const limits of [
    { '/': 100, '/api': 10 },
    { 'api/': 1 },
    { 'v1/a': 1 },
    { 'v1/a': 1, v1: 2 },
  ])
    assert.equal((await load(limits)).stderr, '', JSON.stringify(limits));
  assert.match((await load({ '/': 'many' })).stderr, /app\/limits\/\/ must be integer/);
});

test('a schema describes keys, whichever names and folder the imported file had', async (t) => {
  const { file, run } = await start(t);
  const properties = { port: { type: 'integer' }, version: { type: 'string' } };
  await run('schema', 'set', 'app/db/', file('schema.json', JSON.stringify({ properties })));
  const imported = (document: object) =>
    run('import', file('app.json', JSON.stringify(document)), 'app/', '--merge', '--yes');
  assert.equal((await imported({ db: { version: '1.10', port: 1 } })).exitCode, 0);
  // Only the shape above the prefix would change.
  assert.match((await imported({ db: { port: '1' } })).stderr, /port must be integer/);
  assertEnds(await run('del', 'app/.lockstep-document'), 1, /version must be string/);
  await run('schema', 'delete', 'app/db/');
  await run(
    'schema',
    'set',
    'app/',
    file('schema.json', JSON.stringify({ properties: { db: { properties } } })),
  );
  assert.match((await imported({ 'db/port': 'x' })).stderr, /app\/db\/port must be integer/);
});

test('a schema sees a name with a slash as programs get it', async (t) => {
  const { file, run } = await start(t);
  const load = (document: object, schema: object) =>
    run(
      'import',
      file('a.json', JSON.stringify(document)),
      'r',
      '--yes',
      '--schema',
      file('s.json', JSON.stringify(schema)),
    );
  const routes = { additionalProperties: { properties: { timeout: { type: 'integer' } } } };
  assert.match(
    (await load({ '/api': { timeout: 'soon' } }, routes)).stderr,
    /timeout must be integer/,
  );
  const labels = { additionalProperties: { type: 'string' } };
  assert.equal((await load({ 'app.kubernetes.io/name': 'web' }, labels)).exitCode, 0);
});

test('a schema and its values change in one step, which one command undoes', async (t) => {
  const { file, run } = await start(t);
  const schemaOf = (name: string) => file('s.json', `{"required": ["${name}"]}`);
  const load = (name: string, ...words: string[]) =>
    run('import', file('a.json', `{"${name}": 1}`), 'a', '--delete', '--yes', ...words);
  await load('old', '--schema', schemaOf('old'));
  assert.match((await load('new')).stderr, /--schema SCHEMA/);
  assert.match((await run('schema', 'set', 'a', schemaOf('new'))).stderr, /--schema SCHEMA/);
  const { stdout } = await load('new', '--schema', schemaOf('new'));
  assert.match(`${stdout}`, /to undo: lockstep revert a\/ --change 3\n$/);
  await run('revert', 'a/', '--change', '3', '--yes');
  assertPrints(await run('schema', 'get', 'a'), '{"required": ["old"]}\n');
});

test('a schema and a file to import may be UTF-16', async (t) => {
  const { file, run } = await start(t);
  const utf16 = (name: string, text: string) => file(name, Buffer.from(`\ufeff${text}`, 'utf16le'));
  const schema = '{"required": ["Zürich"]}';
  assert.equal((await run('schema', 'set', 'app/', utf16('schema.json', schema))).exitCode, 0);
  assertPrints(await run('schema', 'get', 'app/'), `${schema}\n`);
  assert.equal((await run('import', utf16('a.yaml', 'Zürich: 1'), 'app/', '--yes')).exitCode, 0);
  assertPrints(await run('export', 'app/'), '{\n  "Zürich": 1\n}\n');
});

test('import checks the schema for a user whose only permission is the folder', async (t) => {
  const { apis, store } = await openApis(t);
  const run = (line: string, input = '') =>
    lockstep(line.split(' '), { input, env: { LOCKSTEP_ENDPOINTS: apis.address } });
  const blocked = { type: 'object', additionalProperties: { type: 'boolean' } };
  const schema = JSON.stringify({ properties: { blocked }, required: ['blocked'] });
  await run('import - app/ --format=json --yes', '{"port": 1, "blocked": {"eve": true}}');
  await run('put .lockstep-schema/app/', schema);
  await run('user add ada:ada');
  await run('role add app');
  await run('role grant-permission app readwrite app/ --prefix');
  await run('user grant-role ada app');
  enforcePermissions(store);
  const { exitCode, stderr } = await run(
    'import - app/ --format=json --delete --yes --user ada:ada',
    '{"port": 2}',
  );
  assert.match(stderr, /schema validation failed for app\/: .*blocked/);
  assert.equal(exitCode, 1);
});

test("a folder's user can undo the values of a change that also set the schema", async (t) => {
  const { apis, store } = await openApis(t);
  const run = (line: string, input = '') =>
    lockstep(line.split(' '), { input, env: { LOCKSTEP_ENDPOINTS: apis.address } });
  await run('import - app/ --format=json --yes', '{"port": 1}');
  const changed = await run('txn', '\nput app/port 2\nput .lockstep-schema/app/ {}\n\n\n');
  assert.equal(changed.exitCode, 0, changed.stderr);
  await run('user add ada:ada');
  await run('role add app');
  await run('role grant-permission app readwrite app/ --prefix');
  await run('user grant-role ada app');
  enforcePermissions(store);
  const { exitCode, stderr } = await run('revert app/ --change=3 --yes --user ada:ada');
  assert.equal(exitCode, 0, stderr);
  assert.match(stderr, /kept \.lockstep-schema\/app\/: you do not have permission/);
  assert.equal(`${(await run('get app/port --user ada:ada')).stdout}`, 'app/port\n1\n');
});
