import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { Auth, Client, op, pause } from '@lockstep/client';
import { LiveDocument } from '@lockstep/config';
import { z } from 'zod';
import { lockstep, startLockstep } from '../../test/support/command.ts';
import { connect, startMember } from '../../test/support/members/clients.ts';
import { MemberWithCli } from '../../test/support/members/member-with-cli.ts';
import { warningsOf } from '../../test/support/warnings.ts';

async function start(t) {
  const member = await startMember(t);
  const client = connect(t, member);
  const env = { LOCKSTEP_ENDPOINTS: member.address };
  const run = async (args, stdin = '') => {
    const { exitCode, stdout, stderr } = await lockstep(args, { env, input: stdin });
    assert.equal(exitCode, 0, stderr);
    return stdout.toString();
  };
  const load = (folder, document) =>
    run(['import', '-', folder, '--format', 'json', '--delete', '--yes'], JSON.stringify(document));
  const settled = async (live) => {
    await live.waitFor((await client.range('any')).header.revision);
    return live.value;
  };
  return { member, client, env, run, load, settled };
}

test('a live document is what was imported, and changes once for each import', async (t) => {
  const { client, run, load, settled } = await start(t);
  const first = { db: { port: 5432, pin: '0123' }, 'a/b': [1, { c: null }], ['__proto__']: 'x' };
  await load('app', first);
  await client.put('app-eu/other', '1');
  const live = await LiveDocument.open(client, 'app');
  assert.deepEqual(live.value, first);
  assert.throws(() => live.value['a/b'].push(2), TypeError);
  const seen = [live.value];
  live.subscribe(() => seen.push(live.value));
  const second = { db: { port: '5432', pin: '123' }, added: true };
  await load('app', second);
  await client.put('app/added', 'true');
  await run(['lock', 'app/job', '--', 'true']);
  await settled(live);
  await pause(client.clock, 1);
  assert.deepEqual(seen, [first, second]);
  assert.deepEqual(live.value, JSON.parse(await run(['export', 'app'])));
  live.close();
  assert.deepEqual([live.value, live.isStale], [second, true]);
});

test('revisions that arrive together cause one call of a subscriber', async (t) => {
  const { client, settled } = await start(t);
  const live = await LiveDocument.open(client, 'app');
  let calls = 0;
  live.subscribe(() => calls++);
  await Promise.all(Array.from({ length: 200 }, (_, at) => client.put(`app/${at}`, '1')));
  await settled(live);
  await pause(client.clock, 1);
  assert.ok(calls > 0 && calls < 100, `${calls} calls`);
});

test('a part of a document follows the types of the whole', async (t) => {
  const { client, load, settled } = await start(t);
  await load('app', { db: { pin: '123' } });
  const live = await LiveDocument.open(client, 'app/db/');
  assert.deepEqual(live.value, { pin: '123' });
  await load('app', { db: { pin: 123 } });
  assert.deepEqual(await settled(live), { pin: 123 });
});

test('defaults fill in what the folder lacks, with their own types', async (t) => {
  const { client, load, settled } = await start(t);
  await load('common', { db: { pin: '1', port: 1 }, proxy: null, tls: { on: true } });
  await load('web', { db: { port: 2 }, proxy: { host: 'p' }, tls: false });
  const live = await LiveDocument.open(client, 'web', { defaults: 'common' });
  assert.deepEqual(live.value, { db: { pin: '1', port: 2 }, proxy: { host: 'p' }, tls: false });
  await client.put('web/db/pin', 'false');
  assert.equal((await settled(live)).db.pin, false);
  await client.delete('web/db/pin');
  await client.delete('web/db/port');
  assert.deepEqual((await settled(live)).db, { pin: '1', port: 1 });
  await assert.rejects(
    LiveDocument.open(client, 'web', { defaults: 'web/db' }),
    /must not overlap/,
  );
  await assert.rejects(LiveDocument.open(client, { prefix: 'web/' }), /requires a folder/);
});

test('digits that override a text default stay text if a number would change them', async (t) => {
  const { client, load, settled } = await start(t);
  const own = { version: '1.20', account: '12345678901234567890', size: '1e3', port: '80' };
  await load('common', { version: '1.10', account: 'x', size: 'small', port: 'http', ratio: 1.5 });
  for (const [name, value] of Object.entries({ ...own, ratio: '2.50' }))
    await client.put(`web/${name}`, value);
  await using live = await LiveDocument.open(client, 'web', { defaults: 'common' });
  assert.deepEqual(await settled(live), { ...own, port: 80, ratio: 2.5 });
});

test('a number that is rounded for the schema causes one warning with its key', async (t) => {
  const warnings = warningsOf(t);
  const { client, load, settled } = await start(t);
  await load('app', { id: '1234567890123456789' });
  const id = z.number().optional();
  const schema = z.object({
    fine: z.number().or(z.string()).optional(),
    channel: id,
    account: id,
    commit: z.unknown().transform(Number).optional(),
    db: z.object({ shards: z.array(z.number().or(z.object({ id }))) }).optional(),
    owner: z.object({ user: z.object({ id }) }).optional(),
  });
  await using live = await LiveDocument.open(client, 'app', { defaults: 'common', schema });
  const put = async (key, text) => {
    await client.put(key, text);
    await settled(live);
    return warnings.splice(0).map((one) => /number in (\S+), .*require a string/.exec(one)?.[1]);
  };
  for (const text of [
    '9007199254740991',
    '1e24',
    '6.0220e123',
    '3.14159265358979323846',
    '"1234567890123456789"',
    '1234567890123456789x',
  ])
    assert.deepEqual(await put('app/fine', text), [], text);
  for (const [key, text] of [
    ['app/channel', '1234567890123456789'],
    ['app/commit', '12e4567'],
    ['app/db/shards', '[1, {"id": -9007199254740993}]'],
    ['app/owner', '{"user": {"id": 1234567890123456789}}'],
    ['common/account', '10000000000000000'],
  ])
    assert.deepEqual(await put(key, text), [key]);
  assert.deepEqual(await put('app/fine', '1'), []);
  assert.deepEqual([live.value.channel, live.value.commit], [1234567890123456800, Infinity]);
});

test('a long ID keeps its digits unless the schema asks for a number', async (t) => {
  warningsOf(t);
  const { client, load } = await start(t);
  const digits = '1234567890123456789';
  await load('app', { limit: 5 });
  await client.put('app/id', digits);
  const read = async (options) => {
    await using live = await LiveDocument.open(client, 'app', options);
    return live.value.id;
  };
  assert.equal(await read({}), digits);
  for (const [id, expected] of [
    [z.string(), digits],
    [z.unknown(), digits],
    [z.coerce.string(), digits],
    [z.coerce.bigint(), BigInt(digits)],
    [z.number().transform(String), String(Number(digits))],
    [z.coerce.number(), Number(digits)],
  ])
    assert.equal(await read({ schema: z.object({ id }) }), expected);
  const repaired = { schema: z.looseObject({ limit: z.number().max(1) }), fallback: { limit: 1 } };
  assert.equal(await read(repaired), digits);
});

test("z.string() gets an untyped key's text, also after an import that leaves it unchanged", async (t) => {
  warningsOf(t);
  const { client, load, settled } = await start(t);
  await client.put('app/version', '2.10');
  const schema = z.object({ version: z.string() });
  await using live = await LiveDocument.open(client, 'app', { schema });
  assert.deepEqual(live.value, { version: '2.10' });
  await client.put('app/version', '3');
  assert.deepEqual([await settled(live), live.staleReason], [{ version: '3' }, undefined]);
  await load('app', { version: 3, other: 1 });
  assert.deepEqual([await settled(live), live.staleReason], [{ version: '3' }, undefined]);
  await load('app', { version: 4, other: 1, more: 2 });
  assert.deepEqual([await settled(live), live.staleReason], [{ version: '3' }, 'invalid']);
});

test('a .env import keeps the text of a hotfixed number, except as the first import', async (t) => {
  const { client, run, settled } = await start(t);
  const load = async (file) => {
    await run(['import', '-', 'app', '--format=env', '--merge', '--yes'], file);
    await run(['import', '-', 'app', '--format=env', '--merge', '--check'], file);
    return settled(live);
  };
  await client.put('app/RATE', '0.25');
  await client.put('app/OLD', '2.9');
  await using live = await LiveDocument.open(client, 'app');
  assert.deepEqual(await load('RATE=0.50\nOLD=2.9\nA=x'), { RATE: 0.5, OLD: 2.9, A: 'x' });
  const { revision } = (await client.put('app/RATE', '0.75')).header;
  await run(['revert', 'app', `--change=${revision}`, '--yes']);
  await run(['import', '-', 'app', '--format=env', '--merge', '--check'], 'RATE=0.50');
  await client.put('app/NEW', '1.10');
  assert.deepEqual(await load('OLD=2.10'), { RATE: 0.5, OLD: '2.10', A: 'x', NEW: 1.1 });
  assert.deepEqual(await load('NEW=1.10'), { RATE: 0.5, OLD: '2.10', A: 'x', NEW: '1.10' });
});

test('only --delete removes entries of a map that is stored in one key', async (t) => {
  const { client, env, load } = await start(t);
  const stored = async () => (await client.range({ prefix: 'app/b' })).kvs.map((kv) => kv.value);
  const run = (file, ...flags) =>
    lockstep(['import', '-', 'app', '--format=json', '--yes', ...flags], { env, input: file });
  await load('app', { blocked: {} });
  await client.put('app/blocked', '{"t1":true,"t2":{"a":[1],"b":2}}');
  await client.txn({ success: [op.put('app/blocked/t1', 'hidden')] });
  const smaller = '{"blocked":{"t2":{"a":[]},"t3":true}}';
  assert.match(
    (await run(smaller)).stderr,
    /lacks:\n {2}app\/blocked\/t1\n {2}app\/blocked\/t2\/b\n/,
  );
  assert.match((await run('{"blocked":false}', '--merge')).stderr, /import or copy with --delete/);
  await run(smaller, '--merge');
  assert.deepEqual(await stored(), ['{"t1":true,"t2":{"a":[],"b":2},"t3":true}', 'hidden']);
  await run(smaller, '--delete');
  assert.deepEqual(await stored(), ['{"t2":{"a":[]},"t3":true}']);
});

test('a map that is emptied again after a hotfix shows no drift', async (t) => {
  const { client, run, load } = await start(t);
  const empty = { blocked: {}, limit: 1 };
  await load('app', empty);
  await client.put('app/blocked/t1', 'true');
  await load('app', { blocked: { t1: true, t2: true }, limit: 1 });
  await load('app', empty);
  await run(['import', '-', 'app', '--format=json', '--delete', '--check'], JSON.stringify(empty));
});

for (const [what, folder, imported, document, value, isStale] of [
  ['its folder', 'app/', 'app/', { db: { port: 2 } }, { db: { port: 2 } }, false],
  ['the file around it', 'app/db/', 'app/', { db: { port: 2 } }, { port: 2 }, false],
  ['a file that has dropped its section', 'app/db/', 'app/', { tag: 'x' }, {}, false],
  ['a subfolder', 'app/', 'app/db/', { port: 2 }, { db: { port: 2 }, tag: '1.10' }, true],
  ['an unrelated file above it', 'app/db/', '', { other: 1 }, { pin: '1', late: true }, true],
] as const) {
  test(`after data loss, a document drops only what an import of ${what} replaces`, async (t) => {
    const warnings = warningsOf(t);
    const { member, client, run, load, settled } = await start(t);
    member.historyId = '1';
    await load('app', { db: { pin: '1' }, tag: '1.10' });
    await client.put('app/db/late', 'true');
    await using live = await LiveDocument.open(client, folder);
    const next = await member.replace({ historyId: '2' });
    t.after(() => next.stop());
    while (warnings.length === 0) await pause(client.clock, 5);
    await run(['import', '-', imported, '--format=json', '--yes'], JSON.stringify(document));
    assert.deepEqual([await settled(live), live.isStale], [value, isStale]);
    assert.deepEqual(
      warnings.map((text) => /lost its data|found no keys/.exec(text)?.[0]),
      isDeepStrictEqual(value, {}) ? ['lost its data', 'found no keys'] : ['lost its data'],
    );
  });
}

for (const [older, newer, expected] of [
  ['db/host', 'db', { db: { host: 'first' } }],
  ['db', 'db/host', { db: 'first' }],
  ['a/b/c/d', 'a/b', { a: { b: { c: { d: 'first' } } } }],
] as const) {
  test(`${older} keeps its place beside a later ${newer}, in a program, an export and a file`, async (t) => {
    const { client, env, settled } = await start(t);
    const warned = t.mock.method(process, 'emitWarning', () => {});
    const folder = mkdtempSync(join(tmpdir(), 'lockstep-live-'));
    t.after(() => rmSync(folder, { recursive: true }));
    await client.put(`shop/${older}`, 'first');
    await using live = await LiveDocument.open(client, 'shop');
    await client.put(`shop/${newer}`, 'slip');
    assert.deepEqual([await settled(live), live.omitted], [expected, [`shop/${newer}`]]);
    assert.match(warned.mock.calls[0].arguments[0], new RegExp(`omits shop/${newer}:`));
    const path = join(folder, 'shop.json');
    const files = await lockstep(['files', 'shop', path, '--format=json', '--nested', '--once'], {
      env,
    });
    const exported = await lockstep(['export', 'shop'], { env });
    assert.deepEqual([files.exitCode, exported.exitCode], [1, 1]);
    for (const text of [readFileSync(path), exported.stdout])
      assert.deepEqual(JSON.parse(`${text}`), expected);
  });
}

test('files and programs read the same document, also with defaults and after a change of only a type', async (t) => {
  const { client, env, load, settled } = await start(t);
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-live-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'out.json');
  await load('common', { db: { pw: '123', v: '1.10' } });
  await load('all', { web: { db: {}, on: 'false' } });
  const live = await LiveDocument.open(client, 'all/web', { defaults: 'common' });
  const files = startLockstep(
    ['files', 'all/web', path, '--format', 'json', '--defaults', 'common'],
    { env },
  );
  t.after(() => {
    files.stop('SIGINT');
    return files.done;
  });
  await files.seen('wrote');
  for (const [web, expected] of [
    [
      { db: {}, on: 'false' },
      { db: { pw: '123', v: '1.10' }, on: 'false' },
    ],
    [
      { db: {}, on: false },
      { db: { pw: '123', v: '1.10' }, on: false },
    ],
    [{ db: { pw: 5 } }, { db: { pw: 5, v: '1.10' } }],
    [{ db: null }, { db: null }],
  ]) {
    await load('all', { web });
    assert.deepEqual(await settled(live), expected);
    while (!isDeepStrictEqual(JSON.parse(readFileSync(path, 'utf8')), expected))
      await pause(client.clock, 10);
  }
});

describe('with users', () => {
  const member = new MemberWithCli();

  test('keys that do not fit the document are reported, and read permission on the folder is enough', async (t) => {
    const { client } = member;
    await client.txn({ success: [op.put('c/app/a', '1'), op.put('c/app/a/b', '2')] });
    await client.put('c/app/logo', Uint8Array.of(0xff));
    const auth = new Auth(client);
    await auth.addUser('root', 'secret');
    await auth.grantRole('root', 'root');
    await auth.addRole('app');
    await auth.grantPermission('app', 'read', { prefix: 'c/app/' });
    await auth.addUser('app', 'secret');
    await auth.grantRole('app', 'app');
    await auth.enable();
    const limited = new Client({
      endpoints: member.env.LOCKSTEP_ENDPOINTS,
      auth: { name: 'app', password: 'secret' },
    });
    t.after(() => limited.close());
    const warned = t.mock.method(process, 'emitWarning', () => {});
    const live = await LiveDocument.open(limited, 'c/app');
    const [conflict, encoding, ...others] = warned.mock.calls.map((call) => call.arguments[0]);
    assert.match(conflict, /omits c\/app\/a\/b: it conflicts with another key/);
    assert.match(encoding, /omits c\/app\/logo: its value is not valid UTF-8/);
    assert.deepEqual(others, []);
    assert.deepEqual([live.value, live.omitted], [{ a: 1 }, ['c/app/logo', 'c/app/a/b']]);
  });
});

describe('a change of the password', () => {
  const member = new MemberWithCli();

  test('makes a document stale until the function returns the new password', async (t) => {
    const auth = new Auth(member.client);
    for (const name of ['root', 'app']) {
      await auth.addUser(name, 'old');
      await auth.grantRole(name, 'root');
    }
    await auth.enable();
    const endpoints = member.env.LOCKSTEP_ENDPOINTS ?? '';
    let password = 'old';
    await using root = new Client({ endpoints, auth: { name: 'root', password } });
    await using app = new Client({ endpoints, auth: () => ({ name: 'app', password }) });
    await root.put('app/color', 'blue');
    const cacheFile = join(mkdtempSync(join(tmpdir(), 'lockstep-live-')), 'app.cache');
    t.after(() => rmSync(dirname(cacheFile), { recursive: true }));
    await (await LiveDocument.open(app, 'app', { cacheFile }))[Symbol.asyncDispose]();
    await using live = await LiveDocument.open(app, 'app');
    await new Auth(root).changePassword('app', 'new');
    const { header } = await root.put('app/color', 'red');
    await assert.rejects(app.get('app/color'), { code: 'auth_failed' });
    await pause(app.clock, 1_000);
    assert.deepEqual([live.value, live.staleReason], [{ color: 'blue' }, 'denied']);
    await assert.rejects(LiveDocument.open(app, 'app', { cacheFile }), { code: 'auth_failed' });
    password = 'new';
    await live.waitFor(header.revision, { timeoutMs: 30_000 });
    assert.deepEqual(live.value, { color: 'red' });
  });
});

test('a document keeps its values if a gateway, which knows no history, has an empty store', async (t) => {
  t.mock.method(process, 'emitWarning', () => {});
  const old = await startMember(t);
  old.historyId = undefined;
  old.put('flags/maintenance', 'true');
  const client = connect(t, old);
  const live = await LiveDocument.open(client, 'flags/');
  const next = await old.replace({
    clusterId: '78',
    formerClusterIds: [old.clusterId],
    historyId: undefined,
  });
  t.after(() => next.stop());
  for (const key of ['a', 'b', 'c']) next.put(key, '');
  await client.get('a');
  await live.waitFor(next.store.revision);
  assert.deepEqual([live.value, live.isStale], [{ maintenance: true }, true]);
});

test('a document keeps its values if an emptied store is written before it has told its history', async (t) => {
  t.mock.method(process, 'emitWarning', () => {});
  const old = await startMember(t);
  old.historyId = '5';
  for (const name of ['maintenance', 'beta', 'dark']) old.put(`flags/${name}`, 'true');
  const client = connect(t, old);
  const live = await LiveDocument.open(client, 'flags/');
  const next = await old.replace({ historyId: undefined });
  t.after(() => next.stop());
  next.put('flags/beta', 'false');
  await new Promise((resolve) => live.subscribe(() => live.value.beta || resolve()));
  await live.waitFor(next.store.revision);
  assert.deepEqual(
    [live.value, live.isStale],
    [{ maintenance: true, beta: false, dark: true }, true],
  );
});

test('behind a gateway, a restarted document tells an emptied store from a deleted folder', async (t) => {
  warningsOf(t);
  const cacheFile = join(mkdtempSync(join(tmpdir(), 'lockstep-live-')), 'app.cache');
  t.after(() => rmSync(dirname(cacheFile), { recursive: true }));
  const visit = async (member) => {
    await using live = await LiveDocument.open(connect(t, member), 'flags/', { cacheFile });
    return [live.value, live.staleReason];
  };
  const old = await startMember(t);
  old.historyId = undefined;
  for (const name of ['maintenance', 'beta']) old.put(`flags/${name}`, 'true');
  await visit(old);
  const saved = readFileSync(cacheFile);
  await connect(t, old).delete({ prefix: 'flags/' });
  assert.deepEqual(await visit(old), [{}, undefined]);

  writeFileSync(cacheFile, saved);
  const next = await old.replace({ historyId: undefined });
  t.after(() => next.stop());
  assert.deepEqual(await visit(next), [{ maintenance: true, beta: true }, 'data-lost']);
});

test("a map's last entry can be deleted even if it is the only imported setting", async (t) => {
  warningsOf(t);
  const { client, load, settled } = await start(t);
  const schema = z.object({ blocked: z.record(z.string(), z.boolean()) });
  await load('app', { blocked: { 'tenant-7': true } });
  await using live = await LiveDocument.open(client, 'app', { schema });
  await client.delete('app/blocked/tenant-7');
  assert.deepEqual([await settled(live), live.isStale], [{ blocked: {} }, false]);
});
