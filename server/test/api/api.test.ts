import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import test, { type TestContext } from 'node:test';
import { methodNames, paramNames, RequestError } from '@lockstep/client/internal/protocol';
import { WebSocketServer } from 'ws';
import {
  connect,
  type OpenApis,
  openApis,
  type WireClient,
} from '../../../test/support/members/apis.ts';

async function pair(t: TestContext): Promise<{ open: OpenApis; client: WireClient }> {
  const open = await openApis(t);
  return { open, client: await connect(t, open) };
}

test('[W-24] [W-25] a put returns a header, and the previous key-value pair on request', async (t) => {
  const { client } = await pair(t);
  assert.deepEqual(await client.call('kv.put', { key: 'hello', value: 'etcd' }), {
    header: { clusterId: '42', memberId: '7', revision: 2, term: 2 },
  });
  const { prevKv } = await client.call('kv.put', { key: 'hello', value: 'again', prevKv: true });
  assert.deepEqual(prevKv, {
    key: 'hello',
    value: 'etcd',
    createRevision: 2,
    modRevision: 2,
    version: 1,
  });
});

test('[W-20] values are returned as text if they are valid UTF-8, and as base64 otherwise', async (t) => {
  const { client } = await pair(t);
  const cases: [unknown, unknown][] = [
    ['grün 😀', 'grün 😀'],
    [{ base64: 'Z3LDvG4=' }, 'grün'],
    [{ base64: '/wA=' }, { base64: '/wA=' }],
    ['', ''],
    ['\u0000\u0001"\\', '\u0000\u0001"\\'],
  ];
  for (const [sent, got] of cases) {
    const id = client.request('kv.put', { key: 'k', value: sent });
    assert.equal((await client.answer(id)).error, undefined);
    assert.deepEqual((await client.call('kv.range', { key: 'k' })).kvs[0]?.value, got);
  }
  for (const bad of ['\ud800', { base64: 'a' }, { base64: 'Zh==' + ' ' }]) {
    const { data, message } = await client.refusal('kv.put', { key: 'k', value: bad });
    assert.equal(data.code, 'invalid_params');
    assert.match(message, /surrogate|canonical base64/);
  }
});

test('[W-22] a selector is a key, a key with a range end, or a prefix', async (t) => {
  const { client } = await pair(t);
  for (const key of ['a', 'a/1', 'a/2', 'b', { base64: '/w==' }]) {
    await client.call('kv.put', { key, value: 'v' });
  }
  const keys = async (selector: object) =>
    (await client.call('kv.range', selector)).kvs.map((kv) => kv.key);
  assert.deepEqual(await keys({ key: 'a' }), ['a']);
  assert.deepEqual(await keys({ key: 'a', rangeEnd: '' }), ['a']);
  assert.deepEqual(await keys({ key: 'a', rangeEnd: 'b' }), ['a', 'a/1', 'a/2']);
  assert.deepEqual(await keys({ key: 'a/2', rangeEnd: '\0' }), ['a/2', 'b', { base64: '/w==' }]);
  assert.deepEqual(await keys({ prefix: 'a/' }), ['a/1', 'a/2']);
  assert.deepEqual(await keys({ prefix: { base64: '/w==' } }), [{ base64: '/w==' }]);
  assert.equal((await keys({ prefix: '' })).length, 5);
  const refused = async (selector: object) => {
    const { data, message } = await client.refusal('kv.range', selector);
    return `${data.code}: ${message}`;
  };
  assert.match(await refused({}), /invalid_params: params\.key or params\.prefix/);
  assert.match(
    await refused({ key: 'a', prefix: 'a' }),
    /prefix and params\.key are mutually exclusive/,
  );
  assert.match(
    await refused({ prefix: 'a', rangeEnd: 'b' }),
    /params\.rangeEnd are mutually exclusive/,
  );
  assert.match(await refused({ rangeEnd: 'b' }), /params\.key or params\.prefix is required/);
  assert.match(await refused({ key: '' }), /empty_key: .*"prefix": ""/);
});

test('[W-22] every method with a selector refuses an empty key', async (t) => {
  const { client } = await pair(t);
  const params = {
    'kv.range': {},
    'kv.scan': {},
    'kv.history': {},
    'kv.recall': { revision: 1 },
    'kv.deleteRange': {},
    'maintenance.erase': {},
    'watch.create': {},
    'auth.roleGrantPermission': { role: 'a', permission: 'read' },
    'auth.roleRevokePermission': { role: 'a' },
  };
  const withSelector = methodNames.filter((method) => paramNames(method).includes('prefix'));
  assert.deepEqual(Object.keys(params).toSorted(), withSelector.toSorted());
  for (const [method, others] of Object.entries(params)) {
    const { data } = await client.refusal(method, { ...others, key: '' });
    assert.equal(data.code, 'empty_key', method);
  }
  const inRanges = { ranges: [{ key: 'a' }, { key: '' }] };
  assert.equal((await client.refusal('watch.create', inRanges)).data.code, 'empty_key');
});

test('[W-26] a range has a limit, a count and past revisions; a future revision is refused', async (t) => {
  const { client } = await pair(t);
  for (const key of ['a', 'b', 'c']) await client.call('kv.put', { key, value: key });
  const { kvs, more, count } = await client.call('kv.range', { prefix: '', limit: 2 });
  assert.deepEqual([kvs.length, more, count], [2, true, 3]);
  const old = await client.call('kv.range', { prefix: '', revision: 2, serializable: true });
  assert.deepEqual([old.kvs.length, old.more, old.count, old.header.revision], [1, false, 1, 4]);
  const bare = await client.call('kv.range', { prefix: '', keysOnly: true });
  assert.deepEqual(
    bare.kvs.map((kv) => kv.value),
    ['', '', ''],
  );
  const counted = await client.call('kv.range', { prefix: '', countOnly: true });
  assert.deepEqual([counted.kvs.length, counted.count], [0, 3]);
  assert.equal(
    (await client.refusal('kv.range', { key: 'a', revision: 99 })).data.code,
    'future_revision',
  );
});

test('[W-26] a read with minRevision waits for that revision', async (t) => {
  const { client } = await pair(t);
  const read = client.request('kv.range', { key: 'a', minRevision: 3 });
  await client.call('kv.put', { key: 'a', value: '1' });
  assert.ok(!client.frames.some(({ id }) => id === read));
  await client.call('kv.put', { key: 'a', value: '2' });
  assert.equal((await client.answer(read)).result.kvs[0].value, '2');
});

test('[W-27] a response larger than 4 MiB is replaced by an error that names alternatives', async (t) => {
  const { client } = await pair(t);
  const value = 'x'.repeat(1_500_000);
  for (const key of ['a', 'b', 'c']) await client.call('kv.put', { key, value });
  const { data, message } = await client.refusal('kv.range', { prefix: '' });
  assert.equal(data.code, 'answer_too_large');
  assert.match(message, /kv\.scan.*limit.*keysOnly/);
  assert.equal((await client.call('kv.range', { prefix: '', limit: 2 })).kvs.length, 2);
});

test('[W-28] a delete reports that the deleted key-value pairs are too large to return', async (t) => {
  const { client } = await pair(t);
  const value = 'x'.repeat(1_500_000);
  for (const key of ['a', 'b', 'c']) await client.call('kv.put', { key, value });
  const result = await client.call('kv.deleteRange', { prefix: '', prevKv: true });
  assert.deepEqual([result.deleted, result.prevKvs, result.prevKvsOmitted], [3, undefined, true]);
  const again = await client.call('kv.deleteRange', { prefix: '' });
  assert.deepEqual([again.deleted, again.header.revision], [0, result.header.revision]);
});

test('[W-28] a delete returns the deleted key-value pairs on request', async (t) => {
  const { client } = await pair(t);
  await client.call('kv.put', { key: 'a', value: '1' });
  const { deleted, prevKvs } = await client.call('kv.deleteRange', { key: 'a', prevKv: true });
  assert.deepEqual([deleted, prevKvs?.[0]?.value], [1, '1']);
});

test('cluster.members and maintenance.status describe the member', async (t) => {
  const { client } = await pair(t);
  assert.equal((await client.call('cluster.members', {})).members[0]?.name, 'a');
  const status = await client.call('maintenance.status', {});
  assert.deepEqual([status.isLeader, status.leaderId, status.version], [true, '7', '1.2.3']);
});

test('[W-29] leadership can only be transferred to a voter', async (t) => {
  const { client } = await pair(t);
  await client.call('maintenance.moveLeader', { targetId: '7' });
  const { data } = await client.refusal('maintenance.moveLeader', { targetId: '9' });
  assert.equal(data.code, 'bad_leader_transferee');
});

test('[W-5] calls start in the order they were sent', async (t) => {
  const { client } = await pair(t);
  const ids = Array.from({ length: 500 }, (_, n) =>
    client.request('kv.put', { key: 'k', value: String(n) }),
  );
  const answers = await Promise.all(ids.map((id) => client.answer(id)));
  assert.deepEqual(
    answers.map(({ result }) => result.header.revision),
    ids.map((_, n) => n + 2),
  );
});

test('[W-3] a notification runs without a response', async (t) => {
  const { client } = await pair(t);
  client.send({ jsonrpc: '2.0', method: 'kv.put', params: { key: 'a', value: '1' } });
  client.send({ jsonrpc: '2.0', method: 'kv.put', params: { key: '' } });
  assert.equal((await client.call('kv.range', { key: 'a' })).count, 1);
  assert.equal(client.frames.filter(({ method }) => method !== 'heartbeat').length, 1);
});

test('[W-30] [W-31] the response to watch.create precedes the past events of the watch', async (t) => {
  const { client } = await pair(t);
  await client.call('kv.put', { key: 'a/1', value: '1' });
  await client.call('kv.put', { key: 'a/2', value: '2' });
  const id = client.request('watch.create', { prefix: 'a/', startRevision: 2 });
  await client.frame(({ params }) => params?.revision === 3);
  const order = client.frames.slice(2).map((frame) => frame.id ?? frame.params.revision);
  assert.deepEqual(order, [id, 2, 3]);
  assert.deepEqual(
    client.events().map(({ keys }) => keys),
    [['a/1'], ['a/2']],
  );
});

test('[W-30] a watch gets the id that the client chose or the smallest free id, and ids are unique', async (t) => {
  const { client } = await pair(t);
  const create = async (watchId?: number) =>
    (
      await client.call(
        'watch.create',
        watchId === undefined ? { key: 'a' } : { key: 'a', watchId },
      )
    ).watchId;
  assert.deepEqual([await create(), await create(3), await create(), await create()], [1, 3, 2, 4]);
  const { data, message } = await client.refusal('watch.create', { key: 'a', watchId: 3 });
  assert.equal(data.code, 'watch_id_taken');
  assert.match(message, /watchId 3/);
});

test('[W-32] watches that match the same events share one notification', async (t) => {
  const { client } = await pair(t);
  for (const prefix of ['a', 'a', 'b']) await client.call('watch.create', { prefix });
  await client.call('watch.create', { prefix: 'a', prevKv: true });
  await client.call('kv.put', { key: 'a', value: '1' });
  await client.call('kv.put', { key: 'a', value: '2' });
  await client.call('kv.deleteRange', { key: 'a' });
  await client.roundTrip();
  assert.deepEqual(
    client.events().map(({ revision, watchIds }) => [revision, watchIds]),
    [
      [2, [1, 2]],
      [2, [4]],
      [3, [1, 2]],
      [3, [4]],
      [4, [1, 2]],
      [4, [4]],
    ],
  );
  const last = client.frames.findLast(({ method }) => method === 'watch.events')?.params.events[0];
  assert.equal(last.type, 'delete');
  assert.deepEqual([last.kv.key, last.kv.modRevision, last.prevKv.value], ['a', 4, '2']);
});

test('[W-31] [W-33] no event follows the response to watch.cancel', async (t) => {
  const { client } = await pair(t);
  const { watchId } = await client.call('watch.create', { key: 'a' });
  assert.equal((await client.call('watch.cancel', { watchId })).canceled, true);
  await client.call('kv.put', { key: 'a', value: '1' });
  await client.roundTrip();
  assert.deepEqual(client.events(), []);
  assert.equal((await client.call('watch.cancel', { watchId })).canceled, false);
});

test('[W-31] [W-34] a watch that the member cancels gets the reason and the revision to resume from', async (t) => {
  const { open, client } = await pair(t);
  await client.call('watch.create', { key: 'a' });
  await client.call('kv.put', { key: 'a', value: '1' });
  open.store.endWatches('no_leader');
  await client.call('kv.put', { key: 'a', value: '2' });
  await client.roundTrip();
  const end = await client.frame(({ method }) => method === 'watch.end');
  assert.deepEqual(end.params, { watchId: 1, reason: 'no_leader', resumeRevision: 3 });
  assert.deepEqual(
    client.events().map(({ revision }) => revision),
    [2],
  );
});

test('[W-35] a watch resumed at its resumeRevision gets every event once', async (t) => {
  const { open, client } = await pair(t);
  await client.call('watch.create', { key: 'a' });
  await client.call('kv.put', { key: 'a', value: '1' });
  open.store.endWatches('no_leader');
  await client.call('kv.put', { key: 'a', value: '2' });
  const end = await client.frame(({ method }) => method === 'watch.end');
  const other = await connect(t, open);
  await other.call('watch.create', { key: 'a', startRevision: end.params.resumeRevision });
  await other.roundTrip();
  const seen = [...client.events(), ...other.events()].map(({ revision }) => revision);
  assert.deepEqual(seen, [2, 3]);
});

test('[W-35] [W-42] a watch from a compacted revision is refused, and the error has the oldest available revision', async (t) => {
  const { open, client } = await pair(t);
  for (let n = 0; n < 5; n++) await client.call('kv.put', { key: 'a', value: String(n) });
  await open.store.run('kv.compact', { revision: 4 });
  const { data } = await client.refusal('watch.create', { key: 'a', startRevision: 2 });
  assert.deepEqual([data.code, data.compactRevision], ['compacted', 4]);
  await client.call('watch.create', { key: 'a', startRevision: 4 });
});

test('[W-30] a watch from a future revision waits for that revision', async (t) => {
  const { client } = await pair(t);
  await client.call('watch.create', { key: 'a', startRevision: 4 });
  for (let n = 0; n < 3; n++) await client.call('kv.put', { key: 'a', value: String(n) });
  await client.roundTrip();
  assert.deepEqual(
    client.events().map(({ revision }) => revision),
    [4],
  );
});

test('[W-30] a watch with minRevision is created once the member has applied that revision', async (t) => {
  const { client } = await pair(t);
  const id = client.request('watch.create', { key: 'a', minRevision: 2 });
  await client.roundTrip();
  assert.ok(!client.frames.some((frame) => frame.id === id));
  await client.call('kv.put', { key: 'a', value: '1' });
  assert.equal((await client.answer(id)).result.startRevision, 3);
});

test('[W-30] the watches of a connection are canceled when the connection closes', async (t) => {
  const { open, client } = await pair(t);
  await client.call('watch.create', { key: 'a' });
  assert.equal(open.store.watchers, 1);
  client.socket.close();
  await client.closed;
  const other = await connect(t, open);
  await other.roundTrip();
  assert.equal(open.store.watchers, 0);
});

test('[W-10] the member sends its ids when a client connects', async (t) => {
  const { client, open } = await pair(t);
  await client.roundTrip();
  const ids = { clusterId: '42', memberId: '7', historyId: open.store.status().history?.id };
  assert.equal(client.greeting?.method, 'heartbeat');
  assert.deepEqual(client.greeting.params, {
    ...ids,
    revision: 1,
    hasLeader: true,
    offersTurns: true,
    offersHandoff: true,
  });
});

test('[W-10] the member sends pings and heartbeats with its revision and whether it has a leader', async (t) => {
  const open = await openApis(t, { limits: { heartbeatMs: 20 } });
  const client = await connect(t, open);
  const pinged = once(client.socket, 'ping');
  const beat = await client.frame(({ method }) => method === 'heartbeat');
  assert.deepEqual([beat.params.revision, beat.params.hasLeader], [1, true]);
  await pinged;
  open.store.hasLeader = false;
  await client.frame(({ params }) => params?.hasLeader === false);
});

function startWatchScript(t: TestContext, address: string) {
  const document = readFileSync(
    new URL('../../../docs/reference/protocol.md', import.meta.url),
    'utf8',
  );
  const script = /```js\n([\s\S]*?)```/.exec(document)?.[1] ?? '';
  const code = script.replace('127.0.0.1:2379', address);
  assert.notEqual(code, script);
  const child = spawn(process.execPath, ['--input-type=module', '-e', code], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.after(() => child.kill());
  return child;
}

test('[W-41] the script in docs/reference/protocol.md tries again while there is no leader', async (t) => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  t.after(() => server.close());
  await once(server, 'listening');
  const exited = once(startWatchScript(t, `127.0.0.1:${server.address().port}`), 'exit');
  const [socket] = await once(server, 'connection');
  const error = new RequestError('no_leader').toWire();
  socket.send(JSON.stringify({ jsonrpc: '2.0', id: 1, error }));
  const reconnected = once(server, 'connection').then(() => 'reconnected');
  assert.equal(await Promise.race([reconnected, exited]), 'reconnected');
});

test('[W-1] [W-35] the script in docs/reference/protocol.md watches a prefix', async (t) => {
  const open = await openApis(t);
  const child = startWatchScript(t, open.apis.address);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const client = await connect(t, open);
  while (open.store.watchers === 0) await client.roundTrip();
  await client.call('kv.put', { key: 'config/a', value: 'one' });
  await client.call('kv.put', { key: 'other', value: 'no' });
  await client.call('kv.deleteRange', { key: 'config/a' });
  assert.equal((await lines.next()).value, '2 put config/a one');
  assert.equal((await lines.next()).value, '4 delete config/a ');
});
