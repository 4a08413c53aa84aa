import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { basename } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { clientsOf, readersOf } from '@lockstep/client/internal';
import { LiveDocument } from '@lockstep/config';
import { WebSocket } from 'ws';
import { z } from 'zod';
import { openApis } from '../../support/members/apis.ts';
import { until } from '../../support/processes/processes.ts';
import { warningsOf } from '../../support/warnings.ts';

async function start(t: TestContext) {
  const { apis } = await openApis(t);
  const connect = (name?: string) => {
    const auth = name === undefined ? undefined : { name, password: 'secret' };
    const client = new Client({ endpoints: apis.address, learnEndpoints: false, auth });
    t.after(() => client.close({ drainMs: 0 }));
    return client;
  };
  /** Returns a function that sends a call on a plain WebSocket, and resolves with its response. */
  const dial = async (headers = {}) => {
    const socket = new WebSocket(`ws://${apis.address}/v1/ws`, { headers });
    t.after(() => socket.terminate());
    await new Promise((resolve) => socket.once('open', resolve));
    const pending = new Map();
    socket.on('message', (data) => pending.get(JSON.parse(data).id)?.(JSON.parse(data)));
    return (method, params) =>
      new Promise((resolve) => {
        pending.set(pending.size + 1, resolve);
        socket.send(JSON.stringify({ jsonrpc: '2.0', id: pending.size, method, params }));
      });
  };
  return { address: apis.address, client: connect(), connect, dial };
}

async function addUsers(client: Client, grants: Record<string, [string, string][]>) {
  const auth = new Auth(client);
  for (const [name, permissions] of Object.entries({ root: [], ...grants })) {
    await auth.addRole(name);
    for (const [kind, prefix] of permissions) await auth.grantPermission(name, kind, { prefix });
    await auth.addUser(name, 'secret');
    await auth.grantRole(name, name);
  }
  await auth.enable();
}

const report = { readerId: 1, folders: ['app/'], revision: 1, seenRevision: 1 };

test('[W-109] the busiest client comes first, with its program and last request', async (t) => {
  const { address, client, connect } = await start(t);
  const scanner = connect();
  await client.put('orders/1', 'x'.repeat(2_000));
  for (let count = 0; count < 50; count++) await scanner.range({ prefix: 'orders/' });
  await scanner.leases.grant({ ttl: 60 });
  const headers = { 'user-agent': 'python-etcd3gw/2.4' };
  const body = JSON.stringify({ key: btoa('zürich') });
  await (await fetch(`http://${address}/v3/kv/range`, { method: 'POST', headers, body })).text();

  const { clients, count, missing } = await clientsOf(client, 100);
  assert.deepEqual([count, missing], [3, []]);
  const [first] = clients;
  assert.deepEqual(
    [first.api, first.program, first.host, first.pid, first.lastRequest],
    [
      'websocket',
      basename(process.argv[1]),
      hostname(),
      process.pid,
      { method: 'kv.range', key: 'orders/' },
    ],
  );
  assert.ok(first.requestsPerSecond > 1 && first.sentBytesPerSecond > first.receivedBytesPerSecond);
  const http = clients.find(({ api }) => api === 'http');
  assert.equal(http.program, 'python-etcd3gw/2.4');
  assert.deepEqual(http.lastRequest, { method: 'kv.range', key: { base64: btoa('zürich') } });
  assert.equal((await clientsOf(client, 1)).clients.length, 1);

  await scanner.close();
  await until('the connection is gone', async () => (await clientsOf(client, 1)).count === 2);
});

test('[W-109] a watch that gets no credits shows how far it is behind', async (t) => {
  const { client, dial } = await start(t);
  const call = await dial({ 'user-agent': `lockstep (program=${'x'.repeat(5_000)}%; pid=x)` });
  await call('watch.create', { prefix: 'a/' });
  await call('watch.create', { prefix: 'b/', credits: 1 });
  for (const key of ['b/1', 'b/2', 'b/3']) await client.put(key, '');
  const { clients } = await clientsOf(client, 100);
  const { program, pid, watches } = clients.find(({ watchCount }) => watchCount === 2);
  assert.deepEqual([program, pid], ['x'.repeat(100), undefined]);
  assert.deepEqual(watches, [
    { key: 'b/', rangeEnd: 'b0', behind: 2 },
    { key: 'a/', rangeEnd: 'a0', behind: 0 },
  ]);
});

test('[W-110] a document reports its revision and rejected keys, outside the log', async (t) => {
  warningsOf(t);
  const { client, connect } = await start(t);
  const good = (await client.put('app/pool', '5')).header.revision;
  const schema = z.object({
    pool: z.number(),
    limits: z.record(z.string(), z.number()).optional(),
  });
  const document = await LiveDocument.open(connect(), 'app/', { schema, defaults: 'common/' });
  const seen = (revision) =>
    until('the reader has reported', async () => {
      const [reader] = (await readersOf(client, 'app/')).readers;
      return reader?.seenRevision === revision && reader;
    });
  assert.deepEqual((await seen(good)).folders, ['app/', 'common/']);

  const bad = (await client.put('app/limits', '{"hunter2":"x"}')).header.revision;
  const { revision, staleReason, rejectedKeys } = await seen(bad);
  assert.deepEqual([revision, staleReason, rejectedKeys], [good, 'invalid', ['app/limits']]);
  assert.equal((await readersOf(client, 'common/db/')).readers.length, 1);
  assert.equal((await readersOf(client, 'application/')).readers.length, 0);
  assert.equal((await client.range('any')).header.revision, bad);

  document.close();
  await until('it is gone', async () => (await readersOf(client, 'app/')).readers.length === 0);
});

test('[W-110] a report needs a watch on its folder, and is cut to a bounded size', async (t) => {
  const { client, dial } = await start(t);
  const call = await dial({ origin: 'http://localhost', host: 'localhost' });
  assert.equal((await call('watch.report', report)).error.data.code, 'invalid_params');
  await call('watch.create', { prefix: 'app/' });
  const rejectedKeys = ['x'.repeat(2_000), ...Array.from({ length: 50 }, (_, at) => `app/${at}`)];
  await call('watch.report', { ...report, staleReason: '\x1b[2J', rejectedKeys });
  const [reader] = (await readersOf(client, 'app/')).readers;
  assert.deepEqual(
    [reader.isBrowser, reader.staleReason, reader.rejectedKeys],
    [true, undefined, rejectedKeys.slice(1, 11)],
  );

  const large = Array(10).fill('x'.repeat(1_000));
  for (let readerId = 2; readerId < 1_700; readerId++)
    await call('watch.report', { ...report, readerId, rejectedKeys: large });
  const { missing } = await readersOf(client, 'other/');
  assert.deepEqual(
    missing.map(({ reason }) => reason),
    ['too_many'],
  );
});

test('[W-111] clients need root, and readers show a writer only names it may read', async (t) => {
  warningsOf(t);
  const { client, connect } = await start(t);
  await client.put('app/db/pool', '5');
  await client.put('app/secret', '1');
  await addUsers(client, { service: [['read', '']], team: [['readwrite', 'app/db/']] });
  const [root, service, team] = ['root', 'service', 'team'].map(connect);
  const schema = z.object({ db: z.object({ pool: z.number() }), secret: z.number() });
  await using _ = await LiveDocument.open(service, 'app/', { schema, defaults: 'hidden/' });
  await root.put('app/secret', 'x');
  await root.put('app/db/pool', 'x');
  await until('both keys are rejected', async () => {
    const [reader] = (await readersOf(root, 'app/')).readers;
    return reader?.rejectedKeys?.length === 2;
  });

  const [reader] = (await readersOf(team, 'app/db/')).readers;
  assert.deepEqual(
    [reader.user, reader.folders, reader.rejectedKeys],
    ['service', ['app/'], ['app/db/pool']],
  );
  const denied = { code: 'permission_denied' };
  await assert.rejects(readersOf(team, 'app/'), denied);
  await assert.rejects(readersOf(service, 'app/'), denied);
  await assert.rejects(clientsOf(team, 1), denied);
  const users = (await clientsOf(root, 100)).clients.map(({ user }) => user);
  assert.deepEqual(users.sort(), ['root', 'service', 'team', undefined]);
});
