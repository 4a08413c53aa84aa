import assert from 'node:assert/strict';
import test from 'node:test';
import { connect, http, openApis } from '../../../test/support/members/apis.ts';

const refused = { status: 403, code: 'forbidden_origin' };

test('[W-53] a foreign Origin is refused for every HTTP method and for the WebSocket', async (t) => {
  const apis = await openApis(t, { advertise: 'db1.example:2379' });
  const { address, port } = apis.apis;
  const ask = async (headers: Record<string, string>, method = 'GET') => {
    const { status, json } = await http(apis, '/v1/kv.range', { method, headers });
    return status === 403 ? { status, code: json.error.data.code } : status;
  };
  for (const method of ['GET', 'PUT', 'POST', 'DELETE', 'OPTIONS']) {
    assert.deepEqual(await ask({ origin: 'http://evil.example' }, method), refused);
    // The page's own host, which now resolves to the member.
    const rebound = { host: `evil.example:${port}`, origin: `http://evil.example:${port}` };
    assert.deepEqual(await ask(rebound, method), refused);
  }
  for (const headers of [
    { origin: 'null' },
    { origin: `http://localhost:${port + 1}` },
    { origin: 'https://localhost' },
    { host: 'db1.example:2379', origin: 'http://evil.example:2379' },
    { host: 'evil.example', origin: 'http://evil.example' },
    { host: 'lockstep', origin: 'http://lockstep.example' },
  ]) {
    assert.deepEqual(await ask(headers), refused, JSON.stringify(headers));
    await assert.rejects(connect(t, apis, { headers }), /HTTP 403: .*forbidden_origin/);
  }
  for (const headers of [
    { host: 'db1.example:2379', origin: 'http://db1.example:2379' },
    { origin: `http://localhost:${port}` },
    { origin: `http://${address}` },
    { host: 'localhost:12379', origin: 'http://localhost:12379' },
    { host: 'lockstep:2379', origin: 'http://lockstep:2379' },
  ]) {
    assert.equal(await ask(headers), 405, JSON.stringify(headers));
    await connect(t, apis, { headers });
  }
});

test('[W-53] only a plaintext GET of keys needs a known host name', async (t) => {
  const apis = await openApis(t, { hostWhitelist: ['store.example'] });
  const ask = async (host: string, path: string, method = 'GET', authorization?: string) => {
    const headers = authorization === undefined ? { host } : { host, authorization };
    const { status, json } = await http(apis, path, { method, headers, body: '' });
    return status === 403 ? json.error.message : status;
  };
  const host = 'lb.example:2379';
  for (const method of ['GET', 'HEAD']) {
    for (const path of ['/v1/kv/?prefix', '/v1/watch?prefix=a', '/v1/snapshot', '/v1/election/a']) {
      const { status } = await http(apis, path, { method, headers: { host } });
      assert.equal(status, 403, `${method} ${path}`);
    }
  }
  assert.equal(
    await ask(host, '/v1/kv/a'),
    'this member does not recognize the host name "lb.example"; add it to --host-whitelist, or use TLS',
  );
  for (const path of ['/health', '/readyz?verbose', '/livez', '/metrics', '/version']) {
    assert.equal(await ask(host, path), 200, path);
  }
  assert.equal(await ask(host, '/v1/kv/a', 'PUT'), 200);
  assert.equal(await ask(host, '/v1/kv/a', 'DELETE'), 200);
  assert.equal(await ask(host, '/v1/maintenance.status', 'POST'), 200);
  assert.equal(await ask(host, '/v3/maintenance/status', 'POST'), 200);
  await (await connect(t, apis, { headers: { host } })).roundTrip();
  assert.equal(await ask('store.example:9', '/v1/kv/?prefix'), 200);
  // A page can set this header too, and a member without authentication does not verify it.
  assert.match(
    await ask(host, '/v1/kv/?prefix', 'GET', 'Bearer x'),
    /does not recognize the host name/,
  );
});

test('[W-53] an allowed origin is accepted and gets CORS headers', async (t) => {
  const apis = await openApis(t, { allowOrigins: ['https://app.example/', 'db.example:8443'] });
  const origin = 'https://app.example';
  const { status, headers } = await http(apis, '/version', { headers: { origin } });
  assert.deepEqual([status, headers['access-control-allow-origin']], [200, origin]);
  const preflight = async (asked: Record<string, string>) => {
    const call = { method: 'OPTIONS', headers: { origin, ...asked } };
    return http(apis, '/v1/kv/a', call);
  };
  const plain = await preflight({});
  assert.equal(plain.status, 204);
  assert.match(plain.headers['access-control-allow-methods'] ?? '', /PUT/);
  assert.match(plain.headers['access-control-allow-headers'] ?? '', /authorization/);
  const names = 'authorization,baggage,sentry-trace,traceparent,x-requested-with';
  const traced = await preflight({ 'access-control-request-headers': names });
  assert.equal(traced.headers['access-control-allow-headers'], names);
  const named = await http(apis, '/v1/kv/?prefix', { headers: { host: 'db.example:8443' } });
  assert.equal(named.status, 200);
  const plaintext = await http(apis, '/version', { headers: { origin: 'http://app.example' } });
  assert.equal(plaintext.status, 403);
  await connect(t, apis, { headers: { origin } });
});

test('[W-53] --allow-origin * accepts every host and origin', async (t) => {
  const apis = await openApis(t, { allowOrigins: ['*'] });
  const headers = { host: 'evil.example', origin: 'http://evil.example' };
  assert.equal((await http(apis, '/v1/kv/?prefix', { headers })).status, 200);
  assert.equal(
    (await http(apis, '/v1/kv/?prefix', { headers: { host: 'evil.example' } })).status,
    200,
  );
});

test('[W-53] --host-whitelist * accepts every host, but no other origins', async (t) => {
  const apis = await openApis(t, { hostWhitelist: ['*'] });
  const host = 'evil.example';
  assert.equal((await http(apis, '/v1/kv/?prefix', { headers: { host } })).status, 200);
  const headers = { host, origin: 'http://evil.example' };
  assert.equal((await http(apis, '/v1/kv/?prefix', { headers })).status, 403);
});
