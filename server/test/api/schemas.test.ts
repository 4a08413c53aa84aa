import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Client, type ClientOptions, compare, op } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import { openApis } from '../../../test/support/members/apis.ts';
import { putMessage } from '../../src/core/messages/requests.ts';
import { folderRange } from '../../src/core/schema-keys.ts';

const schemaKey = '.lockstep-schema/app/';
const db = {
  properties: { host: { type: 'string' }, port: { type: 'integer' } },
  required: ['host', 'port'],
  additionalProperties: false,
};

const violation = (message: RegExp) => ({
  name: 'InvalidError',
  code: 'schema_violation',
  message,
});

async function start(t: TestContext, schema: object = { properties: { db } }, members = 1) {
  const cluster = await createTestCluster({ members });
  t.after(() => cluster.close());
  const client = cluster.client();
  await client.put(schemaKey, JSON.stringify(schema));
  return { cluster, client };
}

/** Starts a store whose single steps a test can control. All keys below app/ must be integers. */
async function startAlone(t: TestContext) {
  const { apis, store } = await openApis(t);
  const clientOf = (options: ClientOptions = {}): Client => {
    const client = new Client({ endpoints: apis.address, learnEndpoints: false, ...options });
    t.after(() => client.close({ drainMs: 0 }));
    return client;
  };
  const client = clientOf();
  await client.put(schemaKey, '{"additionalProperties": {"type": "integer"}}');
  return { store, client, clientOf };
}

const putDb = (client: Client) =>
  client.txn({ success: [op.put('app/db/host', 'db-1'), op.put('app/db/port', '5432')] });

test('[W-69] puts, deletes and transactions that would violate a schema change nothing', async (t) => {
  const { client } = await start(t);
  const { header } = await putDb(client);
  await assert.rejects(
    client.put('app/db/port', '54x32'),
    violation(/port must be integer, not string/),
  );
  await assert.rejects(
    client.put('app/db/prot', '1'),
    violation(/prot is not allowed \(did you mean port/),
  );
  await assert.rejects(client.put('app/db', '1'), violation(/same name for a value and a folder/));
  await assert.rejects(client.put('app/db/host', Uint8Array.of(255)), violation(/not valid UTF-8/));
  await assert.rejects(
    client.put(`app/${'a/'.repeat(30_000)}`, ''),
    violation(/nested too deeply/),
  );
  await assert.rejects(client.delete('app/db/host'), violation(/app\/db\/host is missing/));
  await assert.rejects(
    client.delete({ key: 'a', rangeEnd: 'app/db/i' }),
    violation(/host is missing/),
  );
  const nested = op.txn({ success: [op.put('app/db/port', 'true')] });
  await assert.rejects(
    client.txn({ success: [op.put('other', ''), nested] }),
    violation(/not boolean/),
  );
  assert.equal((await client.range('other')).header.revision, header.revision);

  const { prevKv } = await client.put('app/db/port', '5433', { prevKv: true });
  assert.equal(prevKv?.value, '5432');
  await client.put('app/db/port', undefined, { ignoreValue: true });
  await client.put('application/db/port', 'is below another prefix');
  assert.equal((await client.delete({ prefix: 'app/' })).deleted, 2);
});

test('only the branch that a transaction takes is checked', async (t) => {
  const { client } = await start(t);
  await putDb(client);
  const txn = () =>
    client.txn({
      compare: [compare.missing('switch')],
      success: [op.put('app/db/port', '1')],
      failure: [op.put('app/db/port', 'bad')],
    });
  assert.equal((await txn()).succeeded, true);
  await client.put('switch', '');
  await assert.rejects(txn(), violation(/must be integer/));
});

test('a schema must be valid and match the present keys, and ends with its key', async (t) => {
  const { client } = await start(t);
  await putDb(client);
  const refused = (key: string, schema: string, message: RegExp) =>
    assert.rejects(client.put(key, schema), violation(message));
  await refused(schemaKey, '{"required": ["name"]}', /app\/name is missing/);
  await refused(schemaKey, '{"type": "intger"}', /invalid: #\/type must be one of/);
  await refused(schemaKey, '{"requried": []}', /did you mean "required"/);
  await refused(schemaKey, '{\n"type" "object"}', /line 2: invalid JSON/);
  await refused(schemaKey, '{"$ref": "other.json"}', /can't resolve reference/);
  await refused(schemaKey, `{"title": "${'x'.repeat(70_000)}"}`, /the limit is 65536/);
  await refused('.lockstep-schema/app', '{}', /a prefix that ends with "\/"/);
  await refused('.lockstep-schema/', '{}', /a prefix that ends with "\/"/);
  await client.put(
    '.lockstep-schema/app/db/',
    '{"properties": {"port": {"maximum": 9999}}, "x-unit": 1}',
  );
  await assert.rejects(
    client.put('app/db/port', '10000'),
    violation(/failed for app\/db\/: .* <= 9999/),
  );
  await client.delete({ prefix: '.lockstep-schema/' });
  await client.put('app/db/port', 'anything');
});

test('numbers and formats count as the standard says', async (t) => {
  const properties = { price: { multipleOf: 0.01 }, n: { maximum: 5 }, at: { format: 'iri' } };
  const { client } = await start(t, { properties });
  await client.put('app/price', '19.99');
  await assert.rejects(client.put('app/price', '19.991'), violation(/multiple of 0.01/));
  await assert.rejects(client.put('app/n', '1e999'), violation(/app\/n must be <= 5/));
  await assert.rejects(
    client.put('app/.lockstep-document', 'x'),
    violation(/not contain valid document metadata/),
  );
});

test('after the end of a lease has left a document invalid, writes pass that make it no worse', async (t) => {
  const { client } = await start(t, {
    properties: { db },
    additionalProperties: { type: 'integer' },
  });
  await putDb(client);
  const { id: lease } = await client.leases.grant({ ttl: 60 });
  await client.put('app/db/host', 'db-2', { lease });
  await client.leases.revoke(lease);
  await client.put('app/other', '1');
  await assert.rejects(
    client.put('app/other', 'x'),
    violation(/failed for app\/: app\/other [^;]*$/),
  );
  await assert.rejects(client.put('app/db/host', '1'), violation(/host must be string/));
  await assert.rejects(
    client.put(schemaKey, JSON.stringify({ properties: { db } })),
    violation(/host is missing/),
  );
});

test('writes that are valid alone cannot violate a schema together, at different members', async (t) => {
  const { cluster, client } = await start(t, { maxProperties: 4 }, 3);
  const clients = cluster.members.map(({ address }) =>
    cluster.client({ endpoints: [address], exactlyOnce: true }),
  );
  // Loads the validator, for which virtual time would not wait.
  for (const one of clients) await one.put('app/first', '');
  const writes = clients.flatMap((one, at) => [1, 2, 3].map((n) => one.put(`app/${at}-${n}`, '')));
  const outcomes = await cluster.advanceUntil(Promise.allSettled(writes));
  const codes = outcomes.map((one) => (one.status === 'fulfilled' ? 'ok' : one.reason.code));
  assert.deepEqual(codes.toSorted(), [
    ...Array(3).fill('ok'),
    ...Array(6).fill('schema_violation'),
  ]);
  assert.equal((await client.range({ prefix: 'app/' })).count, 4);
});

test('a condition that changes after the check cannot select an unchecked branch', async (t) => {
  const { client, store } = await startAlone(t);
  const putSwitch = () => void store.run('kv.put', putMessage.of({ key: 'switch' }));
  // The second proposal is the checked one.
  store.meanwhile = () => {
    store.meanwhile = putSwitch;
  };
  const txn = client.txn({
    compare: [compare.missing('switch')],
    success: [op.put('app/a', '1')],
    failure: [op.put('app/a', 'bad')],
  });
  await assert.rejects(txn, violation(/must be integer/));
});

test('a checked write whose reply is lost runs once, and schemas hold after a restart', async (t) => {
  const { cluster, client } = await start(t);
  await putDb(client);
  const once = cluster.client({ exactlyOnce: true });
  await once.put('other', '');
  cluster.dropReplies(1);
  await cluster.advanceUntil(once.put('app/db/port', '1'));
  assert.equal((await once.get('app/db/port'))?.version, 2);
  cluster.kill('a');
  cluster.restart('a');
  await cluster.advance(3_000);
  await cluster.advanceUntil(once.put('other', ''));
  // The clock stands still, because the member takes real time to load its validators.
  await assert.rejects(once.put('app/db/port', 'x'), violation(/integer/));
});

async function withUser(t: TestContext, schema: object, permissions: Record<string, string>) {
  const { store, client, clientOf } = await startAlone(t);
  await client.put(schemaKey, JSON.stringify(schema));
  await client.txn({
    success: [op.put('app/hr/tokens', '{"tok_9f3a": 1}'), op.put('app/team/a', '1')],
  });
  for (const name of ['root', 'ada']) {
    const passwordHash = `hash of ${name}`;
    store.changePermissions({ action: 'userAdd', name, passwordHash, noPassword: false });
    store.changePermissions({ action: 'roleAdd', role: name });
    store.changePermissions({ action: 'userGrantRole', name, role: name });
  }
  for (const [folder, kind] of Object.entries(permissions)) {
    const permission = { kind, ...folderRange(folder) };
    store.changePermissions({ action: 'roleGrantPermission', role: 'ada', permission });
  }
  store.changePermissions({ action: 'authEnable', secret: 's' });
  return clientOf({ auth: { name: 'ada', password: 'ada' } });
}

test('a user who may write the keys is checked, and cannot change their schema', async (t) => {
  const ada = await withUser(t, { properties: { a: { type: 'integer' } } }, { 'app/': 'write' });
  await ada.put('app/a', '1');
  await assert.rejects(ada.put('app/a', 'x'), violation(/must be integer/));
  await assert.rejects(ada.delete(schemaKey), { code: 'permission_denied' });
});

const isPermitted = (call: PromiseLike<unknown>) =>
  call.then(
    () => true,
    ({ code }) => assert.equal(code, 'permission_denied') ?? false,
  );

for (const [permissions, mayRead] of [
  [{ 'app/': 'readwrite' }, true],
  [{ 'app/': 'read' }, false],
  [{ 'app/': 'write' }, false],
  [{ 'app/team/': 'readwrite' }, false],
  [{ 'app/': 'read', 'app/team/': 'readwrite' }, false],
  [{ 'app/': 'write', 'app/team/': 'readwrite' }, false],
  [{ 'ap/': 'readwrite', 'apps/': 'readwrite' }, false],
]) {
  test(`[W-69] a user with ${JSON.stringify(permissions)} ${mayRead ? 'can' : 'cannot'} read the schema for app/`, async (t) => {
    const ada = await withUser(t, {}, permissions);
    for (const read of [
      () => ada.get(schemaKey),
      () => ada.range({ prefix: schemaKey }),
      () => ada.txn({ success: [op.get(schemaKey)] }),
      () => ada.txn({ compare: [compare.modRevision(schemaKey, '>', 0)] }),
    ])
      assert.equal(await isPermitted(read()), mayRead, `${read}`);
  });
}

test("[W-69] a folder's user can read no other schema, and write none", async (t) => {
  const ada = await withUser(t, {}, { 'app/team/': 'readwrite' });
  const own = `${schemaKey}team/`;
  for (const [call, expected] of [
    [() => ada.get(own), true],
    [() => ada.get(`${own}web/`), true],
    [() => ada.range({ key: `${own}web/\0`, rangeEnd: `${schemaKey}team0` }), true],
    [() => ada.range({ key: own, rangeEnd: `${schemaKey}team1` }), false],
    [() => ada.range({ key: own, rangeEnd: '\0' }), false],
    [() => ada.range({ prefix: `${schemaKey}team` }), false],
    [() => ada.range({ prefix: '.lockstep-schema/' }), false],
    [() => ada.get(`${schemaKey}hr/`), false],
    [() => ada.put(own, '{}'), false],
    [() => ada.delete(own), false],
  ])
    assert.equal(await isPermitted(call()), expected, `${call}`);
});

test('setting a schema needs permission to read its whole prefix', async (t) => {
  const ada = await withUser(t, {}, { '.lockstep-schema/': 'write', 'app/team/': 'read' });
  const denied = {
    code: 'permission_denied',
    message: /permission to read all keys under its prefix/,
  };
  const probe = op.put(schemaKey, '{"additionalProperties": false}');
  await assert.rejects(ada.put(schemaKey, '{"additionalProperties": false}'), denied);
  await assert.rejects(ada.txn({ failure: [op.txn({ success: [probe] })] }), denied);
  await ada.put(`${schemaKey}team/`, '{}');
});

test('a refusal names only keys that the user may read or has written', async (t) => {
  const closed = { properties: { tokens: { additionalProperties: false } }, required: ['date'] };
  const schema = {
    properties: { team: { additionalProperties: { type: 'integer' }, required: ['a'] } },
    if: { properties: { team: { required: ['b'] } } },
    // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
    then: { properties: { hr: closed } },
  };
  const ada = await withUser(t, schema, { 'app/team/': 'readwrite', 'app/hr/tokens/': 'read' });
  await assert.rejects(
    ada.put('app/team/b', '1'),
    violation(
      /failed for \S+: the keys that would violate the schema are not readable by this user$/,
    ),
  );
  await assert.rejects(
    ada.put('app/team/b', 'x'),
    violation(/failed for app\/: app\/team\/b must be [^;]*$/),
  );
});
