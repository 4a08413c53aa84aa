import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openIdentity, TestAuthority } from '../../../test/support/certificates.ts';
import { openApis } from '../../../test/support/members/apis.ts';
import { https } from '../support/tls-calls.ts';

test('a status port serves metrics and health checks only', async (t) => {
  const { apis } = await openApis(t);
  const url = `http://${await apis.openStatusPort('127.0.0.1:0')}`;
  for (const path of ['/metrics', '/health?serializable=true', '/livez', '/readyz?verbose']) {
    assert.equal((await fetch(url + path)).status, 200, path);
  }
  for (const path of ['/v1/kv/a', '/v3/kv/range', '/', '/version', '/metrics2', '/healthy']) {
    const response = await fetch(url + path);
    assert.equal(response.status, 404, path);
    assert.match(await response.text(), /use the client port for other paths/);
  }
  const taken = /is already in use; .*choose another address with --metrics-listen$/;
  await assert.rejects(apis.openStatusPort(apis.address), taken);
  await apis.stop();
  await assert.rejects(fetch(`${url}/metrics`));
});

test('a status port with TLS needs the same certificates as the client port', async (t) => {
  const authority = new TestAuthority(t);
  const { ca, caFile } = authority;
  const { identity } = await openIdentity(authority.issue('server'), { caFile });
  const { apis } = await openApis(t, { tls: { source: identity } });
  const port = Number((await apis.openStatusPort('127.0.0.1:0', true)).split(':')[1]);
  const { cert, key } = authority.issue('client');
  assert.equal((await https(port, '/metrics', { ca, cert, key })).status, 200);
  assert.equal((await https(port, '/v1/kv/a', { ca, cert, key })).status, 404);
  await assert.rejects(https(port, '/metrics', { ca }));
  const plaintext = await apis.openStatusPort('127.0.0.1:0');
  assert.equal((await fetch(`http://${plaintext}/metrics`)).status, 200);
});
