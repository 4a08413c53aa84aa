import assert from 'node:assert/strict';
import test from 'node:test';
import {
  connect,
  http,
  type OpenApis,
  open,
  openApis,
} from '../../../test/support/members/apis.ts';
import { enforcePermissions } from '../../../test/support/members/secured-apis.ts';
import { turn } from '../../../test/support/time/turn.ts';
import { eventsOf, PageValues } from '../support/event-stream.ts';

const put = (apis: OpenApis, key: string, body: string) =>
  http(apis, `/v1/kv/${key}`, { method: 'PUT', body });

const asBrowser = { accept: 'text/event-stream' };

test("[W-52] proxies are told to forward each event immediately, including by etcd's JSON gateway", async (t) => {
  const apis = await openApis(t);
  const gatewayWatch = { method: 'POST', body: '{"create_request":{"key":"YQ=="}}' };
  for (const response of [
    await open(apis, '/v1/watch?key=a'),
    await open(apis, '/v3/watch', gatewayWatch),
  ]) {
    assert.equal(response.headers['x-accel-buffering'], 'no');
    assert.equal(response.headers['cache-control'], 'no-store, no-transform');
    response.destroy();
  }
});

test('[W-52] a stream watches several keys and prefixes', async (t) => {
  const apis = await openApis(t);
  const response = await open(apis, '/v1/watch?prefix=a/&key=b&prefix=c%2F&keysOnly');
  const events = eventsOf(response);
  await events.next();
  for (const key of ['a/1', 'b', 'b/1', 'c/1']) await put(apis, key, '');
  const keys = [];
  for (let n = 0; n < 3; n++)
    keys.push(JSON.parse((await events.next()).value.data).events[0].kv.key);
  assert.deepEqual(keys, ['a/1', 'b', 'c/1']);
  response.destroy();
  const message = async (query: string) =>
    (await http(apis, `/v1/watch?${query}`)).json.error.message;
  assert.match(await message('key=a&key=c&rangeEnd=b'), /rangeEnd requires exactly one key/);
  assert.match(
    await message('prefix=a&startRevision=1&startRevision=2'),
    /may be specified only once/,
  );
  const many = Array.from({ length: 65 }, (_, n) => `key=${n}`).join('&');
  assert.match(await message(many), /must contain between 1 and 64 selectors; got 65/);
});

test('[W-52] a browser that resumes before the compacted revision gets all current values and further events', async (t) => {
  const apis = await openApis(t);
  const keys = Array.from({ length: 700 }, (_, n) => `config/${n}`);
  for (const key of keys) await put(apis, key, 'x'.repeat(200));
  await put(apis, 'flag', 'on');
  const page = new PageValues();
  page.lastEventId = '2';
  page.values.set('flag', 'on');
  await http(apis, '/v1/kv/flag', { method: 'DELETE' });
  const { revision } = (await put(apis, 'config/7', 'new')).json.header;
  await apis.store.run('kv.compact', { revision });
  const headers = { 'last-event-id': page.lastEventId };
  const response = await open(apis, '/v1/watch?prefix=config/&key=flag', { headers });
  assert.equal(response.statusCode, 200);
  const events = eventsOf(response);
  const first = (await events.next()).value;
  assert.deepEqual([first.event, first.id], [undefined, undefined]);
  assert.equal(JSON.parse(first.data).reset, 'compacted');
  page.take(first);
  assert.ok(page.values.size < keys.length, 'the values are sent in parts');
  await page.read(events, () => page.lastEventId !== '2');
  assert.deepEqual([...page.values.keys()], [...keys].sort());
  assert.deepEqual([page.values.get('config/7'), page.lastEventId], ['new', `${revision}`]);
  await put(apis, 'config/8', 'later');
  await page.read(events, () => page.values.get('config/8') === 'later');
  response.destroy();
});

test('[W-52] a browser that has seen later revisions than the store has gets all current values', async (t) => {
  const apis = await openApis(t);
  await put(apis, 'flag', 'new');
  const headers = { 'last-event-id': '400' };
  const response = await open(apis, '/v1/watch?key=flag', { headers });
  const page = new PageValues();
  await page.read(eventsOf(response), () => page.lastEventId === '2');
  assert.deepEqual([...page.values], [['flag', 'new']]);
  response.destroy();
});

test('[W-52] a browser that waits for a future revision reconnects without the current values', async (t) => {
  const apis = await openApis(t);
  await put(apis, 'flag', 'on');
  const first = await open(apis, '/v1/watch?key=flag&startRevision=4', { headers: asBrowser });
  const { id } = (await eventsOf(first).next()).value;
  first.destroy();
  const headers = { ...asBrowser, 'last-event-id': id };
  const events = eventsOf(await open(apis, '/v1/watch?key=flag&startRevision=4', { headers }));
  await events.next();
  for (const value of ['2', '3']) await put(apis, 'flag', value);
  const { events: changes, reset } = JSON.parse((await events.next()).value.data);
  assert.deepEqual([changes[0].kv.value, reset], ['3', undefined]);
});

test('[W-52] a browser without an event id starts over if startRevision is compacted', async (t) => {
  const apis = await openApis(t);
  for (const value of ['1', '2', '3']) await put(apis, 'a', value);
  await apis.store.run('kv.compact', { revision: 4 });
  const path = '/v1/watch?key=a&startRevision=2';
  const response = await open(apis, path, { headers: asBrowser });
  const { events, reset } = JSON.parse((await eventsOf(response).next()).value.data);
  assert.deepEqual([events[0].kv.value, reset], ['3', 'compacted']);
  response.destroy();
  assert.equal((await http(apis, path)).status, 400);
  const head = await http(apis, path, { method: 'HEAD', headers: asBrowser });
  assert.equal(head.status, 200);
});

test('[W-52] a browser that reads too slowly loses no change to a compaction', async (t) => {
  const apis = await openApis(t);
  const response = await open(apis, '/v1/watch?prefix=', { headers: asBrowser });
  const plain = await open(apis, '/v1/watch?prefix=');
  // More data than the socket buffers of any system can hold.
  const value = 'x'.repeat(1_000_000);
  for (let n = 0; n < 20; n++) await put(apis, 'large', `${n}${value}`);
  await put(apis, 'flag', 'on');
  const { revision } = (await put(apis, 'large', 'small')).json.header;
  await apis.store.run('kv.compact', { revision });
  const page = new PageValues();
  await page.read(eventsOf(response), () => page.lastEventId === `${revision}`);
  assert.deepEqual(
    [...page.values],
    [
      ['large', 'small'],
      ['flag', 'on'],
    ],
  );
  response.destroy();
  let last: Record<string, string> = {};
  for await (const event of eventsOf(plain)) last = event;
  assert.deepEqual(
    [last.event, last.id, JSON.parse(`${last.data}`).reason],
    ['end', undefined, 'compacted'],
  );
});

test('[W-52] with initial, a stream starts with the current values, and resumes without them', async (t) => {
  const apis = await openApis(t);
  for (const key of ['a', 'b', 'c']) await put(apis, key, '1');
  const response = await open(apis, '/v1/watch?key=a&key=c&initial');
  const page = new PageValues();
  const events = eventsOf(response);
  const first = (await events.next()).value;
  assert.equal(JSON.parse(first.data).reset, 'initial');
  page.take(first);
  await put(apis, 'c', '2');
  await page.read(events, () => page.values.get('c') === '2');
  assert.deepEqual([...page.values.keys()], ['a', 'c']);
  response.destroy();
  const headers = { 'last-event-id': page.lastEventId };
  const resumed = await open(apis, '/v1/watch?key=a&key=c&initial', { headers });
  const id = page.lastEventId;
  assert.equal(id, `5-42-${apis.store.status().history?.id}`);
  assert.deepEqual((await eventsOf(resumed).next()).value, { comment: 'watching from 6', id });
  resumed.destroy();
  const foreign = { headers: { 'last-event-id': '5-123-' } };
  const replaced = await open(apis, '/v1/watch?key=a&key=c&initial', foreign);
  assert.equal(JSON.parse((await eventsOf(replaced).next()).value.data).reset, 'replaced');
  replaced.destroy();
  const refused = await http(apis, '/v1/watch?key=a&initial&startRevision=2');
  assert.match(refused.json.error.message, /are mutually exclusive/);
  apis.store.hasLeader = false;
  assert.equal((await http(apis, '/v1/watch?key=a&initial')).status, 503);
});

test('[W-52] a stream that starts with values is refused before the first one if a range is forbidden', async (t) => {
  const apis = await openApis(t);
  await put(apis, 'a', '1');
  const { revision } = (await put(apis, 'a', '2')).json.header;
  await apis.store.run('kv.compact', { revision });
  enforcePermissions(apis.store);
  const { store } = apis;
  const permission = { kind: 'read', key: 'a' as never, rangeEnd: '' as never } as const;
  for (const change of [
    { action: 'userAdd', name: 'ada', passwordHash: 'hash of ada', noPassword: false },
    { action: 'roleAdd', role: 'as' },
    { action: 'roleGrantPermission', role: 'as', permission },
    { action: 'userGrantRole', name: 'ada', role: 'as' },
  ] as const) {
    store.changePermissions(change);
  }
  const ada = { ...asBrowser, authorization: `Basic ${btoa('ada:ada')}` };
  for (const [query, lastEventId] of [
    ['initial', undefined],
    ['initial', '5-123-'],
    ['keysOnly', '400'],
    ['startRevision=2', undefined],
  ] as const) {
    const headers = { ...ada, ...(lastEventId && { 'last-event-id': lastEventId }) };
    const answer = await http(apis, `/v1/watch?key=a&key=b&${query}`, { headers });
    assert.deepEqual([answer.status, answer.json?.error.data.code], [403, 'permission_denied']);
    const permitted = await open(apis, `/v1/watch?key=a&${query}`, { headers });
    assert.equal(permitted.statusCode, 200);
    permitted.destroy();
  }
});

test('[W-13] a stream or WebSocket whose login is checked while the member stops is refused', async (t) => {
  const headers = { authorization: `Basic ${btoa('root:root')}` };
  const refusals = [
    async (apis: OpenApis) => {
      const { status, json } = await http(apis, '/v1/watch?key=a', { headers });
      assert.deepEqual([status, json.error.data.code], [503, 'server_stopped']);
    },
    (apis: OpenApis) => assert.rejects(connect(t, apis, { headers }), /HTTP 503: .*server_stopped/),
  ];
  for (const isRefused of refusals) {
    const apis = await openApis(t, { limits: { stopMs: 10_000 } });
    enforcePermissions(apis.store);
    apis.credentials.hold();
    const refused = isRefused(apis);
    while (apis.credentials.checks === 0) await turn();
    const stopped = apis.apis.stop();
    apis.credentials.release();
    await Promise.all([refused, stopped]);
  }
});

test('unread events count towards the common limit until the client disconnects', async (t) => {
  const apis = await openApis(t);
  const unread = () => apis.apis.counts().unsentBytes;
  const gatewayWatch = { method: 'POST', body: '{"create_request":{"key":"YQ=="}}' };
  for (const openStream of [
    () => open(apis, '/v1/watch?key=a'),
    () => open(apis, '/v3/watch', gatewayWatch),
  ]) {
    const response = await openStream();
    while (unread() === 0) {
      await put(apis, 'a', 'x'.repeat(1_000_000));
      await turn();
    }
    response.destroy();
    while (unread() > 0) await turn();
  }
});
