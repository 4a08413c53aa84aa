import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import test, { type TestContext } from 'node:test';
import { Client } from '@lockstep/client';
import { openApis } from '../../test/support/members/apis.ts';

/** Returns why a client cannot connect to the endpoint. */
async function reasonAt(endpoint: string): Promise<string> {
  const client = new Client({ endpoints: endpoint });
  try {
    client.ready().catch(() => {});
    for await (const { reason } of client.connections()) {
      if (reason !== undefined) return reason.slice(endpoint.length + 2);
    }
    return 'none';
  } finally {
    await client.close();
  }
}

/** Serves a proxy or another program, which does not accept WebSockets. */
async function serve(t: TestContext, answer: RequestListener): Promise<string> {
  const server = createServer(answer).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a client repeats the sentence of a member that refuses the connection', async (t) => {
  const { url } = await openApis(t);
  assert.match(
    await reasonAt(`${url}/v1/other`),
    /^the member rejected the connection: unknown WebSocket path; connect to \/v1\/ws$/,
  );
  // A proxy that does not forward the upgrade.
  const proxy = await serve(t, async (request, response) => {
    const answer = await fetch(url + request.url);
    response.writeHead(answer.status).end(await answer.text());
  });
  assert.match(
    await reasonAt(proxy),
    /^the member rejected the connection: this path requires a WebSocket connection/,
  );
});

test('a client names the HTTP status of another server, and advises TLS only if the server does', async (t) => {
  const answers: readonly [number, Record<string, string>, string, RegExp][] = [
    [400, {}, 'Bad Request', /^the server returned HTTP 400$/],
    [
      400,
      {},
      'The plain HTTP request was sent to HTTPS port',
      /HTTP 400: if it requires TLS, use h/,
    ],
    [502, {}, '<html>', /^the server returned HTTP 502$/],
    [
      301,
      { location: 'https://a.example/' },
      '',
      /HTTP 301, a redirect to https:\/\/a\.example\/$/,
    ],
    [403, {}, '{"error":"no"}', /^the server returned HTTP 403$/],
    [500, {}, `{"error":{"message":"${'x'.repeat(1e6)}"}}`, /^the server returned HTTP 500$/],
  ];
  for (const [status, headers, body, expected] of answers) {
    const url = await serve(t, (_, response) => response.writeHead(status, headers).end(body));
    assert.match(await reasonAt(url), expected);
  }
  const missing = await serve(t, (_, response) => response.writeHead(404).end());
  assert.match(await reasonAt(`${missing}/lockstep`), /404: .*add a trailing slash$/);
  assert.match(
    await reasonAt(missing),
    /404: if this is an etcd server, connect through a gateway/,
  );
});

test('an endpoint may be the path of a member behind a proxy', async (t) => {
  const { apis } = await openApis(t);
  const proxy = createServer().listen(0, '127.0.0.1');
  t.after(() => proxy.close());
  await once(proxy, 'listening');
  proxy.on('upgrade', (request, socket) => {
    const to = connect(apis.port, '127.0.0.1');
    const headers = Object.entries(request.headers).map(([name, value]) => `${name}: ${value}\r\n`);
    const path = request.url?.replace(/^\/lockstep\//, '/');
    to.write(`GET ${path} HTTP/1.1\r\n${headers.join('')}\r\n`);
    to.pipe(socket).pipe(to);
  });
  const { port } = proxy.address() as AddressInfo;
  for (const path of ['/lockstep/', '/lockstep/v1/ws']) {
    const client = new Client({
      endpoints: `http://127.0.0.1:${port}${path}`,
      learnEndpoints: false,
    });
    await client.put('a', path);
    await client.close();
  }
});

test('an error tells the CLI which endpoints refused or reset the connection', async (t) => {
  const { url } = await openApis(t);
  const resetting = await serve(t, (request) => request.socket.resetAndDestroy());
  const other = await serve(t, (_, response) => response.writeHead(502).end());
  const endpoints = [`${url}/v1/other`, resetting, other];
  const client = new Client({ endpoints });
  t.after(() => client.close());
  client.ready().catch(() => {});
  for await (const { reason } of client.connections()) if (reason?.includes(`${other}: `)) break;
  const { failures } = await client.ready({ timeoutMs: 1 }).catch((error) => error);
  assert.deepEqual(
    failures.map(([endpoint, { fault }]) => [endpoint, fault]),
    [
      [endpoints[0], 'refused'],
      [resetting, 'reset'],
      [other, undefined],
    ],
  );
});
