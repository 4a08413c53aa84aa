import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { Auth, Client, op } from '@lockstep/client';
import { LiveDocument } from '@lockstep/config';
import { lockstep } from '../../../test/support/command.ts';
import { openApis } from '../../../test/support/members/apis.ts';

const git = {
  db: { host: 'db-1', pool: 10 },
  admins: {},
  hosts: ['a'],
  beta: false,
  proxy: null,
  version: '1.10',
  routes: { '/api': 1, '/api/v2': 2 },
};

function connect(t: TestContext, endpoints: string, options = {}) {
  const client = new Client({ endpoints, learnEndpoints: false, ...options });
  t.after(() => client.close({ drainMs: 0 }));
  const env = { LOCKSTEP_ENDPOINTS: endpoints };
  const load = async (folder: string, file: object = git) => {
    const words = ['import', '-', folder, '--format=json', '--delete', '--yes'];
    const { exitCode, stderr } = await lockstep(words, { env, input: JSON.stringify(file) });
    assert.equal(exitCode, 0, stderr);
  };
  return { client, env, load };
}

async function start(t: TestContext) {
  const { apis, store } = await openApis(t);
  return { store, address: apis.address, ...connect(t, apis.address) };
}

/** Each row has its puts as "name value", and the error of the last one. "@" attaches a lease. */
const rows: [title: string, puts: string[], error?: RegExp][] = [
  ['a value on a section', ['db null'], /db is a section.*lockstep txn/],
  ['an empty map over a hotfix', ['admins/bob true', 'admins {}'], /admins is a section/],
  ['a smaller map over a hotfix', ['admins/bob true', 'admins {"ada":true}'], /is a section/],
  ['a boolean over a filled null', ['proxy/host p', 'proxy false'], /proxy is a section/],
  ['an item of a list', ['hosts/0 c'], /whole value instead: lockstep put \S+\/hosts VALUE$/],
  ['a key below a boolean', ['beta/enabled true'], /beta is stored as a single value/],
  ['a field that a key already has', ['admins {"a":1}', 'admins/a 2'], /stored as a single/],
  ['a lease on a setting', ['db/pool 50 @'], /if it had a lease.*pool VALUE$/],
  ['"off" for a boolean', ['beta off'], /is a boolean.*lockstep put \S+\/beta false$/],
  ['"True" for a boolean', ['beta True'], /lockstep put \S+\/beta true$/],
  ['a typo in a boolean', ['beta ture'], /lockstep put \S+\/beta BOOLEAN$/],
  ['a typo in a number', ['db/pool 8o'], /is a number.*pool NUMBER$/],
  ['another type in JSON', ['beta 0.25', 'db/pool [80,443]', 'beta "30s"']],
  ['any text for a string', ['version 2', 'version auto', 'version {}']],
  ['keys below {} and null', ['admins/bob true', 'proxy/host p']],
  ['a new field of a key', ['admins {"a":{"b":1}}', 'admins/c 2', 'admins/a/d 3']],
  ['names with slashes', ['routes//api 3', 'routes//api/v2 4']],
  ["a program's own keys", ['users/1 ada', 'users/1/orders 3', 'users/1 bob', 'users/1 x @']],
  ["a program's keys in an imported map", ['admins/1 ada', 'admins/1/orders 3']],
  ['a key that put created', ['commit 1234567', 'commit a1b2c3d']],
  ['leased keys beside settings', ['db x @', 'db/pool/web-1 up @', 'db/pool 11']],
  ["a semaphore's limit", ['db/pool/limit {"limit":4,"declared":4}', 'db/pool 11']],
];

test('[W-108] a put fails if readers would ignore or misread it, and only then', async (t) => {
  const { client, load } = await start(t);
  const { id: lease } = await client.leases.grant({ ttl: 600 });
  for (const [at, [title, puts, error]] of rows.entries()) {
    await t.test(`${error ? 'rejects' : 'accepts'} ${title}`, async () => {
      const folder = `app${at}/`;
      await load(folder);
      const put = (line: string) => {
        const [name, value, isLeased] = line.split(' ');
        return client.put(folder + name, value, isLeased ? { lease } : {});
      };
      for (const line of puts.slice(0, -1)) await put(line);
      const { revision } = (await client.range(folder)).header;
      const last = put(puts.at(-1));
      if (error === undefined) return assert.equal((await last).header.revision, revision + 1);
      await assert.rejects(last, {
        name: 'InvalidError',
        code: 'document_conflict',
        message: error,
      });
      assert.equal((await client.range(folder)).header.revision, revision);
    });
  }
});

test('[W-108] a key above the imported folder, a transaction and a schema are exempt', async (t) => {
  const { client, load } = await start(t);
  await client.put('app', 'x');
  await load('app/');
  await client.put('app/admins/bob', 'true');
  await client.txn({ success: [op.put('app/db/pool', '8o')] });
  await client.put('.lockstep-schema/app/', '{}');
  await client.put('app/beta', 'off');
  await assert.rejects(client.put('app/admins', '{}'), { code: 'document_conflict' });
});

test('[W-5] accepted puts in an imported folder keep their order', async (t) => {
  const { client, load } = await start(t);
  await load('app/');
  const accepted = rows.filter(([title, , error]) => !error && !title.includes('semaphore'));
  const puts = accepted.flatMap(([, lines]) => lines).filter((line) => !line.endsWith('@'));
  const inOrder = puts.filter((line) => !line.startsWith('admins {'));
  const replies = await Promise.all(inOrder.map((line) => client.put(...`app/${line}`.split(' '))));
  const revisions = replies.map(({ header }) => header.revision);
  assert.deepEqual(
    revisions,
    revisions.toSorted((one, other) => one - other),
  );
});

test('the command in the error replaces a section in one step', async (t) => {
  const { client, env, load } = await start(t);
  await load("team's app/", { admins: { ada: true, bob: true }, limit: 1 });
  const { message } = await client.put("team's app/admins", '{}').catch((error) => error);
  const [, printf] = /: (printf .*) \| lockstep txn --yes$/.exec(message);
  const input = execFileSync('sh', ['-c', printf]);
  const { exitCode, stderr } = await lockstep(['txn', '--yes'], { env, input });
  assert.equal(exitCode, 0, stderr);
  await using document = await LiveDocument.open(client, "team's app/");
  assert.deepEqual(document.value, { admins: {}, limit: 1 });
});

test('the error has no value, and no key that the user may not read', async (t) => {
  const { client, address, load } = await start(t);
  await load('app/', { secret: 1, section: { hidden: 1 } });
  const auth = new Auth(client);
  await auth.addUser('root', 'secret');
  await auth.addRole('root');
  await auth.grantRole('root', 'root');
  await auth.addRole('writer');
  await auth.grantPermission('writer', 'write', { prefix: 'app/' });
  await auth.addUser('writer', 'secret');
  await auth.grantRole('writer', 'writer');
  await auth.enable();
  const { client: writer } = connect(t, address, { auth: { name: 'writer', password: 'secret' } });
  for (const key of ['app/secret/below', 'app/section']) {
    const { code, message } = await writer.put(key, 'hunter2').catch((error) => error);
    assert.equal(code, 'document_conflict');
    assert.doesNotMatch(message, /hunter2|hidden|app\/secret(?!\/below)/);
  }
});

test("[W-108] etcd's API rejects such a put too", async (t) => {
  const { address, load } = await start(t);
  await load('app/');
  const body = JSON.stringify({ key: btoa('app/beta'), value: btoa('off') });
  const response = await fetch(`http://${address}/v3/kv/put`, { method: 'POST', body });
  assert.match((await response.json()).message, /app\/beta is a boolean/);
});
