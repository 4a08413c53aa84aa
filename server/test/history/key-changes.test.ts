import assert from 'node:assert/strict';
import test from 'node:test';
import { type ErrorCode, RequestError } from '@lockstep/client/internal/protocol';
import { http, type OpenApis, openApis } from '../../../test/support/members/apis.ts';
import { enforcePermissions } from '../../../test/support/members/secured-apis.ts';
import { TestStore } from '../../../test/support/members/test-store.ts';
import { GatewayService } from '../../src/gateway/service.ts';
import type { Authenticator } from '../../src/service/auth/authenticator.ts';
import { anyone } from '../../src/service/caller.ts';
import { asGatewayStore } from '../support/gateway-store.ts';

const put = (apis: OpenApis, key: string, body: string, headers: Record<string, string> = {}) =>
  http(apis, `/v1/kv/${key}`, { method: 'PUT', body, headers });

const watching = async (apis: OpenApis, count: number) => {
  while (apis.store.watchers !== count) await new Promise((resolve) => setImmediate(resolve));
};

test('[W-51] a read waits until its key has changed since a revision', async (t) => {
  const apis = await openApis(t);
  const { revision } = (await put(apis, 'a', '1')).json.header;
  const waiting = http(apis, `/v1/kv/a?changedSince=${revision}`);
  await watching(apis, 1);
  await put(apis, 'b', 'other');
  assert.equal(apis.store.watchers, 1, 'a change of another key does not end the wait');
  await put(apis, 'a', '2');
  const { text, headers } = await waiting;
  assert.deepEqual([text, headers['lockstep-revision']], ['2', `${revision + 2}`]);
  assert.equal((await http(apis, `/v1/kv/a?changedSince=${revision}`)).text, '2');
  assert.equal((await http(apis, '/v1/kv/a?changedSince=0')).text, '2');
  await watching(apis, 0);
});

test('[W-51] a read of a prefix notices deletions', async (t) => {
  const apis = await openApis(t);
  await put(apis, 'c/1', '1');
  const waiting = http(apis, '/v1/kv/c/?prefix&changedSince=2');
  await watching(apis, 1);
  await http(apis, '/v1/kv/c/1', { method: 'DELETE' });
  const { json, headers } = await waiting;
  assert.deepEqual([json.kvs, headers['lockstep-revision']], [[], '3']);
});

test('[W-51] a long poll ends at its timeout, or immediately if the changes are unknown', async (t) => {
  const apis = await openApis(t);
  for (const value of ['1', '2', '3']) await put(apis, 'a', value);
  const { text, headers } = await http(apis, '/v1/kv/a?changedSince=4&waitSeconds=1');
  assert.deepEqual([text, headers['lockstep-revision']], ['3', '4']);
  const endless = 'waitSeconds=600';
  assert.equal((await http(apis, `/v1/kv/a?changedSince=1000&${endless}`)).text, '3');
  await put(apis, 'b', '');
  await apis.store.run('kv.compact', { revision: 5 });
  assert.equal((await http(apis, `/v1/kv/a?changedSince=2&${endless}`)).text, '3');
});

test('[W-51] invalid waits are refused, and a wait needs permission', async (t) => {
  const apis = await openApis(t);
  const refusal = async (query: string) =>
    (await http(apis, `/v1/kv/a?${query}`)).json.error.message;
  assert.match(await refusal('changedSince=x'), /changedSince must be a whole number/);
  assert.match(await refusal('changedSince=1&waitSeconds=601'), /from 1 to 600; got "601"/);
  assert.match(await refusal('waitSeconds=5'), /requires changedSince/);
  assert.match(await refusal('changedSince=1&revision=1'), /are mutually exclusive/);
  enforcePermissions(apis.store);
  assert.equal((await http(apis, '/v1/kv/a?changedSince=1')).status, 401);
});

test('[W-51] a wait at a gateway ends as soon as the cluster refuses the watch', async (t) => {
  let code: ErrorCode = 'user_name_empty';
  const store = asGatewayStore(new TestStore(), (call) => {
    if (call === 'prepare') throw new RequestError(code);
  });
  const authentication = { identify: () => anyone } as unknown as Authenticator;
  const service = new GatewayService({ store, version: '0', authentication });
  const apis = await openApis(t, { service });
  await put(apis, 'a', '1');
  const statusOf = async () => (await http(apis, '/v1/kv/a?changedSince=2&waitSeconds=600')).status;
  assert.equal(await statusOf(), 401);
  code = 'permission_denied';
  assert.equal(await statusOf(), 403);
  code = 'compacted';
  assert.equal(await statusOf(), 200, 'only the client can tell whether the key has changed');
});

test('[W-51] a wait ends when its client disconnects, and with an error when the member stops', async (t) => {
  const apis = await openApis(t);
  const path = '/v1/kv/a?changedSince=1';
  const run = t.mock.method(apis.store, 'run');
  const controller = new AbortController();
  const aborted = fetch(`${apis.url}${path}`, { signal: controller.signal }).catch(() => 'aborted');
  await watching(apis, 1);
  controller.abort();
  assert.equal(await aborted, 'aborted');
  await watching(apis, 0);
  const waiting = http(apis, path);
  await watching(apis, 1);
  assert.equal(run.mock.callCount(), 0, 'nothing is read for a client that is gone');
  const stopped = apis.apis.stop();
  assert.equal((await waiting).json.error.data.code, 'server_stopped');
  await stopped;
});

test('[W-51] an ETag changes with the value, and If-None-Match saves the transfer', async (t) => {
  const apis = await openApis(t);
  await put(apis, 'a', '1');
  const etag = `${(await http(apis, '/v1/kv/a')).headers.etag}`;
  for (const ifNoneMatch of [etag, `W/${etag}`, `"x", ${etag}`, '*']) {
    const headers = { 'if-none-match': ifNoneMatch };
    const unchanged = await http(apis, '/v1/kv/a', { headers });
    assert.deepEqual([unchanged.status, unchanged.text, unchanged.headers.etag], [304, '', etag]);
  }
  await put(apis, 'a', '2');
  const changed = await http(apis, '/v1/kv/a', { headers: { 'if-none-match': etag } });
  assert.deepEqual([changed.status, changed.text], [200, '2']);
});

test('[W-51] If-Match and If-None-Match protect a write from overwriting another one', async (t) => {
  const apis = await openApis(t);
  const isNew = { 'if-none-match': '*' };
  assert.equal((await put(apis, 'a', '1', isNew)).json.header.revision, 2);
  const second = await put(apis, 'a', '2', isNew);
  assert.deepEqual([second.status, second.json.error.data.code], [412, 'precondition_failed']);
  const ifMatch = { 'if-match': `${(await http(apis, '/v1/kv/a')).headers.etag}` };
  assert.equal((await put(apis, 'a?prevKv', '2', ifMatch)).json.prevKv.value, '1');
  assert.equal((await put(apis, 'a', '3', ifMatch)).status, 412);
  const remove = (headers: Record<string, string>, query = '') =>
    http(apis, `/v1/kv/a${query}`, { method: 'DELETE', headers });
  assert.equal((await remove(ifMatch)).status, 412);
  assert.equal((await remove({ 'if-match': '*' }, '?prefix')).status, 400);
  assert.equal((await http(apis, '/v1/kv/a')).text, '2');
  assert.equal((await remove({ 'if-match': '*' })).json.deleted, 1);
  assert.equal((await put(apis, 'a', '4', { 'if-match': '*' })).status, 412);
  const changed = put(apis, 'a', '5', { 'if-none-match': '"x"' });
  assert.match((await changed).json.error.message, /If-None-Match: \*/);
});

test('[W-51] If-Match with GET returns the value only if the tag matches', async (t) => {
  const apis = await openApis(t);
  await put(apis, 'a', '1');
  const { etag } = (await http(apis, '/v1/kv/a')).headers;
  const get = async (key: string, headers: Record<string, string>) =>
    (await http(apis, `/v1/kv/${key}`, { headers })).status;
  assert.equal(await get('a', { 'if-match': `${etag}` }), 200);
  assert.equal(await get('a', { 'if-match': '*' }), 200);
  assert.equal(await get('a', { 'if-match': '"x"' }), 412);
  assert.equal(await get('a', { 'if-match': '"x"', 'if-none-match': `${etag}` }), 412);
  assert.equal(await get('missing', { 'if-match': '*' }), 412);
});

test('[W-55] a part of a value is refused, because it would replace the whole value', async (t) => {
  const apis = await openApis(t);
  await put(apis, 'a', '0123456789');
  const { status, json } = await put(apis, 'a', '56789', { 'content-range': 'bytes 5-9/10' });
  assert.deepEqual([status, json.error.data.code], [400, 'invalid_request']);
  assert.match(json.error.message, /send the whole value/);
  assert.equal((await http(apis, '/v1/kv/a')).text, '0123456789');
});
