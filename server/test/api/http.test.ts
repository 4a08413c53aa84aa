import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import test from 'node:test';
import { promisify } from 'node:util';
import { isUnaryMethodName, methodNames } from '@lockstep/client/internal/protocol';
import {
  connect,
  http,
  type OpenApis,
  open,
  openApis,
} from '../../../test/support/members/apis.ts';
import { withPrograms } from '../../../test/support/processes/programs.ts';
import { blocksOf, eventsOf } from '../support/event-stream.ts';

const put = (apis: OpenApis, path: string, body: string | Uint8Array) =>
  http(apis, path, { method: 'PUT', body });

test('[W-50] every unary method is a POST with its parameters as the body', async (t) => {
  const apis = await openApis(t);
  const post = (method: string, body?: string) =>
    http(apis, `/v1/${method}`, body === undefined ? { method: 'POST' } : { method: 'POST', body });
  assert.equal((await post('kv.put', '{"key":"a","value":"1"}')).json.header.revision, 2);
  assert.equal((await post('kv.range', '{"key":"a"}')).json.kvs[0].value, '1');
  assert.equal((await post('kv.deleteRange', '{"prefix":""}')).json.deleted, 1);
  assert.equal((await post('cluster.members')).json.members[0].name, 'a');
  assert.equal((await post('maintenance.status', '')).json.version, '1.2.3');
  for (const method of methodNames.filter(isUnaryMethodName)) {
    const { error } = (await post(method, '{"noSuchParam":1}')).json;
    assert.deepEqual([method, error.data.code], [method, 'invalid_params']);
  }
});

test('[W-50] streaming methods, unknown methods and other HTTP methods are refused', async (t) => {
  const apis = await openApis(t);
  const watch = await http(apis, '/v1/watch.create', { method: 'POST', body: '{"key":"a"}' });
  assert.equal(watch.status, 404);
  assert.match(watch.json.error.message, /GET \/v1\/watch/);
  const unknown = await http(apis, '/v1/kv.gett', { method: 'POST' });
  assert.equal(unknown.json.error.data.code, 'unknown_method');
  const get = await http(apis, '/v1/kv.range');
  assert.deepEqual([get.status, get.headers.allow], [405, 'POST']);
  const nothing = await http(apis, '/v2/keys');
  assert.equal(nothing.status, 404);
  assert.match(nothing.json.error.message, /\/v1\/kv\/<key>/);
  assert.match((await http(apis, '/v1/ws')).json.error.message, /connect with ws:\/\//);
});

test('[W-51] a value is put and read raw, with its revisions as headers', async (t) => {
  const apis = await openApis(t);
  assert.equal((await put(apis, '/v1/kv/a', '1')).json.header.revision, 2);
  await put(apis, '/v1/kv/a', '2');
  const { status, text, headers } = await http(apis, '/v1/kv/a');
  assert.deepEqual(
    [status, text, headers['content-type']],
    [200, '2', 'text/plain; charset=utf-8'],
  );
  assert.deepEqual(
    ['revision', 'create-revision', 'mod-revision', 'version'].map(
      (name) => headers[`lockstep-${name}`],
    ),
    ['3', '2', '3', '2'],
  );
  const head = await http(apis, '/v1/kv/a', { method: 'HEAD' });
  assert.deepEqual([head.status, head.text, head.headers['content-length']], [200, '', '1']);
});

test('[W-51] bytes that are not UTF-8 are returned unchanged', async (t) => {
  const apis = await openApis(t);
  const bytes = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
  await put(apis, '/v1/kv/b', bytes);
  const { text, headers } = await http(apis, '/v1/kv/b');
  assert.equal(headers['content-type'], 'application/octet-stream');
  assert.deepEqual(Buffer.from(text, 'latin1'), bytes);
});

test('[W-51] the raw path is decoded once and not normalized', async (t) => {
  const apis = await openApis(t);
  const cases: [string, unknown][] = [
    ['a/../b', 'a/../b'],
    ['a%2Fb', 'a/b'],
    ['a%252Fb', 'a%2Fb'],
    ['//x//', '//x//'],
    ['a+b', 'a+b'],
    ['gr%C3%BCn', 'grün'],
    ['%FF', { base64: '/w==' }],
    ['.', '.'],
    ['..', '..'],
    ['q%3Fx', 'q?x'],
  ];
  const client = await connect(t, apis);
  for (const [path, key] of cases) {
    await put(apis, `/v1/kv/${path}`, 'v');
    const { kvs } = await client.call('kv.range', { prefix: '' });
    assert.deepEqual(
      kvs.map((kv) => kv.key),
      [key],
    );
    assert.equal((await http(apis, `/v1/kv/${path}`)).text, 'v');
    await http(apis, `/v1/kv/${path}`, { method: 'DELETE' });
  }
  const { status, json } = await http(apis, '/v1/kv/100%');
  assert.equal(status, 400);
  assert.match(json.error.message, /encode a literal % as %25/);
});

test('[W-51] a missing key gets status 404, and an empty key gets status 400', async (t) => {
  const apis = await openApis(t);
  const missing = await http(apis, '/v1/kv/nothing');
  assert.deepEqual([missing.status, missing.json.error.data.code], [404, 'not_found']);
  assert.equal(missing.headers['lockstep-revision'], '1');
  const empty = await http(apis, '/v1/kv/');
  assert.deepEqual([empty.status, empty.json.error.data.code], [400, 'empty_key']);
});

test('[W-51] ?prefix returns key-value pairs and accepts the parameters of a range', async (t) => {
  const apis = await openApis(t);
  for (const key of ['c/1', 'c/2', 'd']) await put(apis, `/v1/kv/${key}`, key);
  const keys = async (path: string) =>
    (await http(apis, path)).json.kvs.map((kv: { key: string }) => kv.key);
  assert.deepEqual(await keys('/v1/kv/c/?prefix'), ['c/1', 'c/2']);
  assert.deepEqual(await keys('/v1/kv/c/?prefix=true&limit=1'), ['c/1']);
  assert.deepEqual(await keys('/v1/kv/?prefix'), ['c/1', 'c/2', 'd']);
  assert.deepEqual(await keys('/v1/kv/c?rangeEnd=c%2F2'), ['c/1']);
  assert.equal((await http(apis, '/v1/kv/?prefix&countOnly')).json.count, 3);
  assert.equal((await http(apis, '/v1/kv/c/1?revision=2&serializable')).text, 'c/1');
});

test('[W-51] query parameters are checked as strictly as JSON parameters', async (t) => {
  const apis = await openApis(t);
  const message = async (path: string) => (await http(apis, path)).json.error.message;
  assert.match(await message('/v1/kv/a?limt=1'), /params\.limt is not .*did you mean limit\?/);
  assert.match(await message('/v1/kv/a?limit=ten'), /limit must be a whole number.*"ten"/);
  assert.match(await message('/v1/kv/a?limit=1&limit=2'), /limit may be specified only once/);
  assert.match(await message('/v1/kv/a?serializable=maybe'), /true or false/);
  assert.match(await message('/v1/kv/a?prefix=b'), /put the prefix in the path/);
  assert.match(await message('/v1/watch?prefx=a'), /did you mean prefix\?/);
});

test('[W-51] DELETE returns the number of deleted keys; PUT and DELETE return previous key-value pairs on request', async (t) => {
  const apis = await openApis(t);
  await put(apis, '/v1/kv/a', '1');
  assert.equal((await put(apis, '/v1/kv/a?prevKv', '2')).json.prevKv.value, '1');
  await put(apis, '/v1/kv/ab', '1');
  const remove = (path: string) => http(apis, path, { method: 'DELETE' });
  assert.equal((await remove('/v1/kv/a?prefix&prevKv')).json.prevKvs[0].value, '2');
  assert.equal((await remove('/v1/kv/a')).json.deleted, 0);
  const other = await http(apis, '/v1/kv/a', { method: 'PATCH' });
  assert.deepEqual([other.status, other.headers.allow], [405, 'GET, HEAD, PUT, DELETE']);
});

test('[W-51] a value sent by curl -d is stored raw', withPrograms('curl'), async (t) => {
  const apis = await openApis(t);
  const curl = promisify(execFile);
  const url = `${apis.url}/v1/kv/a`;
  await curl('curl', ['-s', '-X', 'PUT', url, '-d', '1']);
  assert.equal((await curl('curl', ['-s', url])).stdout, '1');
});

test('[W-52] a watch streams events with revisions as ids, after a first id to resume from', async (t) => {
  const apis = await openApis(t);
  const response = await open(apis, '/v1/watch?prefix=config/');
  assert.equal(response.headers['content-type'], 'text/event-stream');
  const events = eventsOf(response);
  assert.deepEqual((await events.next()).value, { comment: 'watching from 2', id: '1' });
  await put(apis, '/v1/kv/config/a', '1');
  await put(apis, '/v1/kv/other', '1');
  await http(apis, '/v1/kv/config/a', { method: 'DELETE' });
  const first = (await events.next()).value;
  assert.equal(first.id, '2');
  assert.equal(JSON.parse(first.data).events[0].kv.key, 'config/a');
  const second = (await events.next()).value;
  assert.deepEqual([second.id, JSON.parse(second.data).events[0].type], ['4', 'delete']);
  response.destroy();
});

test('[W-52] Last-Event-ID resumes a watch at the next revision', async (t) => {
  const apis = await openApis(t);
  for (const value of ['1', '2', '3']) await put(apis, '/v1/kv/a', value);
  const headers = { 'last-event-id': '2' };
  const response = await open(apis, '/v1/watch?key=a&startRevision=2', { headers });
  const events = eventsOf(response);
  const ids = [];
  for (let n = 0; n < 3; n++) ids.push((await events.next()).value.id);
  assert.deepEqual(ids, ['2', '3', '4']);
  response.destroy();
  const bad = await http(apis, '/v1/watch?key=a', { headers: { 'last-event-id': 'x' } });
  assert.match(bad.json.error.message, /Last-Event-ID must be an event ID.*"x"/);
});

test('[W-52] a canceled watch sends the reason and the revision to resume from, then closes the stream', async (t) => {
  const apis = await openApis(t);
  const events = eventsOf(await open(apis, '/v1/watch?key=a'));
  await events.next();
  apis.store.endWatches('no_leader');
  const end = (await events.next()).value;
  assert.deepEqual([end.event, end.id], ['end', '1']);
  assert.deepEqual(JSON.parse(end.data), { reason: 'no_leader', resumeRevision: 2 });
  assert.equal((await events.next()).done, true);
});

test('[W-52] a watch that cannot start gets an error status', async (t) => {
  const apis = await openApis(t);
  for (const value of ['1', '2', '3']) await put(apis, '/v1/kv/a', value);
  await apis.store.run('kv.compact', { revision: 3 });
  const { status, json } = await http(apis, '/v1/watch?key=a&startRevision=2');
  assert.deepEqual([status, json.error.data.compactRevision], [400, 3]);
  assert.equal((await http(apis, '/v1/watch')).status, 400);
  assert.equal(apis.store.watchers, 0);
});

test('[W-52] the event stream has heartbeats, and closing the stream cancels the watch', async (t) => {
  const apis = await openApis(t, { limits: { heartbeatMs: 20 } });
  const response = await open(apis, '/v1/watch?key=a');
  const blocks = blocksOf(response);
  await blocks.next();
  assert.deepEqual((await blocks.next()).value, { comment: 'heartbeat' });
  assert.equal(apis.store.watchers, 1);
  response.destroy();
  while (apis.store.watchers > 0) await new Promise((resolve) => setImmediate(resolve));
});

test('[W-52] [W-36] a slow reader of an event stream gets every event', async (t) => {
  const apis = await openApis(t, { limits: { heartbeatMs: 20 } });
  const response = await open(apis, '/v1/watch?key=a');
  const value = 'x'.repeat(1_000_000);
  // More data than the socket buffers of any system can hold.
  const revisions = 30;
  for (let n = 0; n < revisions; n++) await put(apis, '/v1/kv/a', `${n}${value}`);
  const ids = [];
  for await (const event of eventsOf(response)) {
    ids.push(Number(event.id));
    if (ids.length === revisions + 1) break;
  }
  assert.deepEqual(
    ids,
    Array.from({ length: revisions + 1 }, (_, n) => n + 1),
  );
});

test('[W-54] /health needs a quorum unless the request is serializable; /readyz always needs a quorum, /livez and /version never', async (t) => {
  const apis = await openApis(t);
  assert.deepEqual((await http(apis, '/health')).json, { health: 'true', reason: '' });
  assert.equal((await http(apis, '/readyz')).text, 'ok\n');
  apis.store.hasLeader = false;
  const sick = await http(apis, '/health');
  assert.deepEqual([sick.status, sick.json], [503, { health: 'false', reason: 'RAFT NO LEADER' }]);
  assert.equal((await http(apis, '/health?serializable=true')).status, 200);
  assert.equal((await http(apis, '/health?linear=1')).status, 400);
  assert.equal((await http(apis, '/readyz')).status, 503);
  assert.equal((await http(apis, '/livez')).status, 200);
  assert.deepEqual((await http(apis, '/version')).json, {
    etcdserver: '3.6.2',
    etcdcluster: '3.6.0',
    storage: '3.6.0',
    lockstep: '1.2.3',
    protocol: 'lockstep.v1',
  });
  assert.equal((await http(apis, '/health', { method: 'POST' })).status, 405);
});

test('[W-54] /health fails during an alarm unless the alarm is excluded', async (t) => {
  const apis = await openApis(t);
  apis.store.raise({ memberId: '7', alarm: 'nospace' });
  const health = async (query: string) => {
    const { status, json } = await http(apis, `/health${query}`);
    return [status, json.reason];
  };
  assert.deepEqual(await health(''), [503, 'ALARM NOSPACE']);
  assert.deepEqual(await health('?serializable=true'), [503, 'ALARM NOSPACE']);
  assert.deepEqual(await health('?exclude=NOSPACE'), [200, '']);
  apis.store.raise({ memberId: '7', alarm: 'corrupt' });
  assert.deepEqual(await health('?exclude=NOSPACE'), [503, 'ALARM CORRUPT']);
  assert.deepEqual(await health('?exclude=NOSPACE&exclude=CORRUPT'), [200, '']);
  apis.store.hasLeader = false;
  assert.deepEqual(await health('?exclude=NOSPACE&exclude=CORRUPT'), [503, 'RAFT NO LEADER']);
});

test('[W-54] /livez and /readyz report all checks, a single check, or all checks except excluded ones', async (t) => {
  const apis = await openApis(t);
  const page = async (path: string) => {
    const { status, text } = await http(apis, path);
    return [status, text];
  };
  assert.deepEqual(await page('/livez?verbose'), [200, '[+]serializable_read ok\nok\n']);
  assert.deepEqual(await page('/readyz?verbose'), [
    200,
    '[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\n[+]disk ok\nok\n',
  ]);
  apis.store.hasLeader = false;
  const [status, text] = await page('/readyz');
  assert.equal(status, 503);
  assert.match(`${text}`, /^\[-\]linearizable_read failed: etcdserver: no leader$/m);
  assert.deepEqual(await page('/readyz?exclude=linearizable_read'), [200, 'ok\n']);
  assert.equal((await page('/readyz/linearizable_read'))[0], 503);
  assert.deepEqual(await page('/readyz/serializable_read'), [200, 'ok\n']);
  apis.store.hasLeader = true;
  apis.store.raise({ memberId: '7', alarm: 'corrupt' });
  assert.match(`${(await page('/readyz/data_corruption'))[1]}`, /^\[-\]data_corruption failed/);
  assert.deepEqual(await page('/livez'), [200, 'ok\n']);
  assert.equal((await page('/readyz/toString'))[0], 404);
  assert.equal((await page('/livez/serializable_read/x'))[0], 404);
  assert.equal((await page('/livez?loud'))[0], 400);
});

test('[W-40] an error has the HTTP status of its code, and Retry-After if it can be retried', async (t) => {
  const apis = await openApis(t);
  apis.store.hasLeader = false;
  const { status, headers, json } = await http(apis, '/v1/kv/a');
  assert.deepEqual([status, headers['retry-after'], json.error.data.code], [503, '1', 'no_leader']);
  apis.store.hasLeader = true;
  apis.store.failure = new RangeError('an internal secret');
  const internal = await http(apis, '/v1/kv/a');
  assert.equal(internal.status, 500);
  assert.ok(!internal.text.includes('secret'));
  assert.equal(apis.internalErrors.length, 1);
});

test('[W-13] stop cancels watches, finishes running requests and refuses new connections', async (t) => {
  const apis = await openApis(t, { limits: { stopMs: 10_000 } });
  const client = await connect(t, apis);
  await client.call('watch.create', { key: 'a' });
  const stream = eventsOf(await open(apis, '/v1/watch?key=a'));
  await stream.next();
  apis.store.hold();
  const call = client.request('kv.put', { key: 'a', value: '1' });
  const slow = http(apis, '/v1/kv.put', {
    method: 'POST',
    body: '{"key":"b","value":""}',
    headers: { connection: 'keep-alive' },
  });
  while (apis.store.heldCalls < 2) await new Promise((resolve) => setImmediate(resolve));
  const stopped = apis.apis.stop();
  const end = await client.frame(({ method }) => method === 'watch.end');
  assert.deepEqual(end.params, { watchId: 1, reason: 'server_stopped', resumeRevision: 2 });
  assert.equal((await stream.next()).value.event, 'end');
  await assert.rejects(http(apis, '/version'), { code: 'ECONNREFUSED' });
  apis.store.release();
  assert.equal((await client.answer(call)).result.header.revision, 2);
  assert.deepEqual(await client.closed, { code: 1001, reason: 'the member is shutting down' });
  const { status, headers } = await slow;
  assert.deepEqual([status, headers.connection], [200, 'close']);
  await stopped;
});

test('[W-13] stop closes connections whose requests do not finish in time', async (t) => {
  const apis = await openApis(t, { limits: { stopMs: 50 } });
  const client = await connect(t, apis);
  apis.store.hold();
  client.request('kv.put', { key: 'a', value: '1' });
  while (apis.store.heldCalls < 1) await new Promise((resolve) => setImmediate(resolve));
  const stopped = apis.apis.stop();
  assert.equal((await client.closed).code, 1006);
  await stopped;
});

test('paths that other stores have are answered with their equivalent', async (t) => {
  const apis = await openApis(t);
  for (const [path, code, hint] of [
    ['/v1/kv?prefix=app/', 'unknown_method', /as in \/v1\/kv\/app\/\?prefix$/],
    ['/healthz', 'not_found', /use \/livez \(liveness\) or \/readyz \(readiness\)$/],
  ] as const) {
    const { status, json } = await http(apis, path);
    assert.deepEqual([status, json.error.data.code], [404, code]);
    assert.match(json.error.message, hint);
  }
  assert.equal((await http(apis, '/v1/kv/app/?prefix')).status, 200);
});
