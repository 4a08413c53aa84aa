import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { http, type OpenApis, open, openApis } from '../../../test/support/members/apis.ts';
import { eventsOf } from '../support/event-stream.ts';

/**
 * Enables auth with the users root and ada; ada may read `a`. The password of each user is the user
 * name.
 */
async function openForAda(t: TestContext) {
  const apis = await openApis(t);
  const { store } = apis;
  for (const name of ['root', 'ada']) {
    const passwordHash = `hash of ${name}`;
    store.changePermissions({ action: 'userAdd', name, passwordHash, noPassword: false });
  }
  store.changePermissions({ action: 'userGrantRole', name: 'root', role: 'root' });
  store.changePermissions({ action: 'roleAdd', role: 'as' });
  const permission = { kind: 'read', key: 'a' as never, rangeEnd: '' as never } as const;
  store.changePermissions({ action: 'roleGrantPermission', role: 'as', permission });
  store.changePermissions({ action: 'userGrantRole', name: 'ada', role: 'as' });
  store.changePermissions({ action: 'authEnable', secret: 's' });
  return { apis, ada: bearer(await login(apis, 'ada')), root: bearer(await login(apis, 'root')) };
}

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });

async function login(apis: OpenApis, name: string): Promise<string> {
  const body = JSON.stringify({ name, password: name });
  return (await http(apis, '/v1/auth.login', { method: 'POST', body })).json.token;
}

const ticketFor = (apis: OpenApis, query: string, headers: Record<string, string> = {}) =>
  http(apis, `/v1/watch-ticket?${query}`, { method: 'POST', headers });

const codeOf = async (apis: OpenApis, path: string) =>
  (await http(apis, path)).json.error.data.code;

test('[W-58] a ticket opens the event stream of its keys, and no other', async (t) => {
  const { apis, ada, root } = await openForAda(t);
  const { ticket, url, expiresInMs } = (await ticketFor(apis, 'key=a', ada)).json;
  assert.ok(expiresInMs > 0 && expiresInMs <= 300_000);
  const response = await open(apis, url);
  const events = eventsOf(response);
  await events.next();
  await http(apis, '/v1/kv/a', { method: 'PUT', body: '1', headers: root });
  assert.equal(JSON.parse((await events.next()).value.data).events[0].kv.value, '1');
  response.destroy();
  assert.equal(
    (await open(apis, `/v1/watch?startRevision=2&${url.split('?')[1]}`)).statusCode,
    200,
  );
  for (const query of ['prefix=a', 'key=a&key=b', 'key=a&rangeEnd=b']) {
    assert.equal(await codeOf(apis, `/v1/watch?${query}&ticket=${ticket}`), 'invalid_auth_token');
  }
  const asToken = await http(apis, '/v1/kv/a', { headers: bearer(ticket) });
  assert.equal(asToken.status, 401);
  const token = encodeURIComponent(await login(apis, 'ada'));
  assert.equal(await codeOf(apis, `/v1/watch?key=a&ticket=${token}`), 'invalid_auth_token');
});

test('[W-58] a ticket requires a caller who may read the keys', async (t) => {
  const { apis, ada } = await openForAda(t);
  const refusal = async (query: string, headers?: Record<string, string>) => {
    const { status, json } = await ticketFor(apis, query, headers);
    return [status, json.error.data.code];
  };
  assert.deepEqual(await refusal('key=a'), [401, 'user_name_empty']);
  assert.deepEqual(await refusal('key=a&key=b', ada), [403, 'permission_denied']);
  assert.deepEqual(await refusal('', ada), [400, 'invalid_params']);
  assert.equal((await http(apis, '/v1/watch-ticket?key=a')).status, 405);
  apis.store.changePermissions({ action: 'authDisable' });
  assert.deepEqual(await refusal('key=a', ada), [409, 'auth_not_enabled']);
});

test('[W-58] a stream with a ticket ends with the permission of its user, and a ticket with the password', async (t) => {
  const { apis, ada } = await openForAda(t);
  const { url, ticket } = (await ticketFor(apis, 'key=a', ada)).json;
  const events = eventsOf(await open(apis, url));
  await events.next();
  apis.store.changePermissions({ action: 'userRevokeRole', name: 'ada', role: 'as' });
  const end = (await events.next()).value;
  assert.deepEqual([end.event, JSON.parse(end.data).reason], ['end', 'permission_denied']);
  assert.equal(await codeOf(apis, url), 'permission_denied');
  apis.store.changePermissions({ action: 'userGrantRole', name: 'ada', role: 'as' });
  assert.equal((await open(apis, url)).statusCode, 200);
  const passwordHash = 'hash of new';
  apis.store.changePermissions({
    action: 'userChangePassword',
    name: 'ada',
    passwordHash,
  });
  const refused = await http(apis, url);
  assert.equal(refused.status, 401);
  assert.ok(!refused.text.includes(ticket));
  const metrics = await http(apis, '/metrics');
  assert.ok(!metrics.text.includes('ticket'));
});
