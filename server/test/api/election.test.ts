import assert from 'node:assert/strict';
import { test } from 'node:test';
import { http, type OpenApis, openApis } from '../../../test/support/members/apis.ts';

const since = Date.UTC(2026, 0, 2);

async function put(apis: OpenApis, key: string, value: string, lease?: number): Promise<number> {
  const query = lease === undefined ? '' : `?lease=${lease}`;
  const path = `/v1/kv/${encodeURIComponent(key)}${query}`;
  const { status, json } = await http(apis, path, { method: 'PUT', body: value });
  assert.equal(status, 200);
  return json.header.revision;
}

async function grant(apis: OpenApis, ...ids: number[]): Promise<void> {
  for (const id of ids) {
    const body = JSON.stringify({ ttl: 60, id: String(id) });
    await http(apis, '/v1/lease.grant', { method: 'POST', body });
  }
}

function record(identity: string, inOffice: boolean): string {
  return JSON.stringify({ identity, metadata: {}, priority: 0, inOffice, since });
}

test('[W-57] the leader is the oldest candidate, and other keys with the prefix of the election are ignored', async (t) => {
  const apis = await openApis(t);
  await grant(apis, 10, 11);
  await put(apis, 'billing/note', 'without a lease');
  await put(apis, 'billing/host-1', 'a member of a group', 10);
  await put(apis, 'billing/a.mutex-x1', 'a lock', 10);
  await put(apis, 'billing/eu/a.election-x2', 'another election', 10);
  assert.equal((await http(apis, '/v1/election/billing')).status, 404);
  const token = await put(apis, 'billing/b.election-x3', '10.0.0.7:8080', 11);
  await put(apis, 'billing.candidates/b.election-x3', record('host-2', true), 11);
  await put(apis, 'billing/a.election-x4', '10.0.0.8:8080', 10);
  await put(apis, 'billing.candidates/a.election-x4', record('host-1', false), 10);
  const { status, json, headers } = await http(apis, '/v1/election/billing');
  assert.deepEqual([status, headers['content-type']], [200, 'application/json']);
  const leader = { value: '10.0.0.7:8080', identity: 'host-2', token, lease: '11' };
  assert.deepEqual(json, { ...leader, since: '2026-01-02T00:00:00.000Z' });
  assert.equal((await http(apis, '/v1/election/billing', { method: 'HEAD' })).status, 200);
});

test('[W-57] a periodic job, and candidates of early 0.1 and of etcdctl, have a leader', async (t) => {
  const apis = await openApis(t);
  await grant(apis, 10);
  for (const id of ['a.job-x1', 'a.V1StGXR8_Z5jdHi6B-myT', 'a']) {
    const token = await put(apis, `jobs/${id}`, 'v', 10);
    const { json } = await http(apis, '/v1/election/jobs');
    assert.deepEqual(json, { value: 'v', identity: '', token, lease: '10' }, id);
    await http(apis, `/v1/kv/jobs/${id}`, { method: 'DELETE' });
  }
});

test('[W-57] without a leader, the response is 404 and names the election', async (t) => {
  const apis = await openApis(t);
  await grant(apis, 10);
  await put(apis, 'a/b/a.election-x1', 'v', 10);
  await put(apis, 'a/b.candidates/a.election-x1', record('host-1', false), 10);
  await put(apis, 'a//a.election-x2', 'v', 10);
  for (const path of ['a/b', 'a%2Fb']) {
    const { status, json } = await http(apis, `/v1/election/${path}`);
    assert.deepEqual([status, json.error.data.code], [404, 'not_found']);
    assert.equal(json.error.message, 'the election "a/b" has no leader');
  }
  assert.equal((await http(apis, '/v1/election/a')).status, 404);
  assert.equal((await http(apis, '/v1/election/a/')).json.value, 'v');
  await put(apis, 'a/b.candidates/a.election-x1', record('host-1', true), 10);
  for (const path of ['a/b', 'a%2Fb']) {
    assert.equal((await http(apis, `/v1/election/${path}`)).json.identity, 'host-1');
  }
});

test('[W-57] an invalid name, an option and other methods are refused', async (t) => {
  const apis = await openApis(t);
  for (const path of ['', '%FF', 'a?value']) {
    const { status, json } = await http(apis, `/v1/election/${path}`);
    assert.deepEqual([status, json.error.data.code], [400, 'invalid_params'], path);
  }
  const { status, headers } = await http(apis, '/v1/election/a', { method: 'DELETE' });
  assert.deepEqual([status, headers.allow], [405, 'GET, HEAD']);
});

test('[W-57] the caller needs permission to read the candidates and their records', async (t) => {
  const apis = await openApis(t);
  const { store } = apis;
  await grant(apis, 10);
  await put(apis, 'billing/a.election-x1', 'v', 10);
  for (const name of ['root', 'ada']) {
    const passwordHash = `hash of ${name}`;
    store.changePermissions({ action: 'userAdd', name, passwordHash, noPassword: false });
  }
  store.changePermissions({ action: 'userGrantRole', name: 'root', role: 'root' });
  store.changePermissions({ action: 'roleAdd', role: 'balancer' });
  store.changePermissions({ action: 'userGrantRole', name: 'ada', role: 'balancer' });
  store.changePermissions({ action: 'authEnable', secret: 's' });
  const authorization = `Basic ${Buffer.from('ada:ada').toString('base64')}`;
  const status = async (headers = {}): Promise<number> =>
    (await http(apis, '/v1/election/billing', { headers })).status;
  const allow = (key: string, rangeEnd: string): void => {
    const permission = { kind: 'read', key: key as never, rangeEnd: rangeEnd as never } as const;
    store.changePermissions({ action: 'roleGrantPermission', role: 'balancer', permission });
  };
  assert.equal(await status(), 401);
  allow('billing/', 'billing0');
  assert.equal(await status({ authorization }), 403);
  allow('billing.candidates/', 'billing.candidates0');
  assert.equal(await status({ authorization }), 200);
});

test('[W-57] the leader of a long queue is found without reading the values of the others', async (t) => {
  const apis = await openApis(t);
  await grant(apis, 10);
  // Older keys that are no candidates.
  for (let n = 0; n < 40; n++) await put(apis, `jobs/note-${n}`, '');
  const token = await put(apis, 'jobs/a.election-x1', 'v', 10);
  const large = 'x'.repeat(1_000_000);
  for (let n = 0; n < 40; n++) await put(apis, `jobs/b${n}.election-x2`, large, 10);
  const { json } = await http(apis, '/v1/election/jobs');
  assert.deepEqual(json, { value: 'v', identity: '', token, lease: '10' });
});
