import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { http, openApis } from '../../../test/support/members/apis.ts';
import { turn } from '../../../test/support/time/turn.ts';
import { PipelinedRequests } from '../../src/api/connections/http-request.ts';

const create = '{"create_request":{"key":"YQ=="}}';

test('pipelined watches wait for the first one, and do not start after their connection has closed', async (t) => {
  const open = await openApis(t);
  const { address, port } = open.apis;
  const host = `HTTP/1.1\r\nHost: ${address}\r\n`;
  const asked = [
    `GET /v1/watch?prefix=a ${host}\r\n`,
    `POST /v3/watch ${host}Content-Length: ${create.length}\r\n\r\n${create}`,
  ];
  for (const ask of asked) {
    const socket = connect(port, '127.0.0.1', () => socket.write(ask.repeat(3)));
    t.after(() => socket.destroy());
    socket.resume();
    while (open.store.watchers === 0) await turn();
    await http(open, '/version');
    assert.equal(open.store.watchers, 1);
    socket.destroy();
    while (open.store.watchers > 0) await turn();
    await http(open, '/version');
    assert.equal(open.store.watchers, 0);
  }
  assert.deepEqual(open.internalErrors, []);
});

test('pipelined requests are answered in order', async (t) => {
  const open = await openApis(t);
  const { address, port } = open.apis;
  const socket = connect(port, '127.0.0.1');
  t.after(() => socket.destroy());
  socket.write(`GET /version HTTP/1.1\r\nHost: ${address}\r\n\r\n`.repeat(2));
  socket.write(`GET /health HTTP/1.1\r\nHost: ${address}\r\nConnection: close\r\n\r\n`);
  let answers = '';
  for await (const chunk of socket) answers += String(chunk);
  assert.equal(answers.split('HTTP/1.1 200').length, 4);
  assert.equal((await http(open, '/version')).status, 200);
});

test('[W-12] each of many pipelined requests runs after the one before it', async (t) => {
  const { apis } = await openApis(t);
  const socket = connect(apis.port, '127.0.0.1');
  t.after(() => socket.destroy());
  const head = `/v1/kv/a HTTP/1.1\r\nHost: ${apis.address}\r\n`;
  // More than the member reads in one go.
  const values = Array.from({ length: 300 }, (_, at) => `value ${at}`.padEnd(1_000));
  for (const value of values) {
    socket.write(`PUT ${head}Content-Length: ${value.length}\r\n\r\n${value}GET ${head}\r\n`);
  }
  socket.write(`DELETE ${head}Connection: close\r\n\r\n`);
  assert.deepEqual((await text(socket)).match(/value \d+ +/g), values);
});

test('a connection with many waiting requests is not read', async (t) => {
  const pipelined = new PipelinedRequests();
  let received = 0;
  const server = createServer((request, response) => {
    received++;
    pipelined.whenNext(request, response, () => {});
  }).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  t.after(() => socket.destroy());
  const request = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n';
  socket.write(request.repeat(20_000));
  while (received === 0) await turn();
  for (let turns = 0; turns < 100; turns++) await turn();
  assert.ok(received * request.length <= 64 * 1024, `${received} requests were read`);
});

test('an incomplete HTTP/1.1 request causes no internal error', async (t) => {
  const open = await openApis(t);
  const { address, port } = open.apis;
  const head = `HTTP/1.1\r\nHost: ${address}\r\nContent-Length: 100\r\n\r\n{"key":`;
  for (const path of ['/v3/kv/put', '/v3/watch', '/v1/kv.put']) {
    const closed = new Promise((resolve) => {
      const socket = connect(port, '127.0.0.1', () => socket.write(`POST ${path} ${head}`));
      socket.on('error', () => {});
      socket.on('close', resolve).resume();
      t.after(() => socket.destroy());
      setImmediate(() => socket.end());
    });
    await closed;
  }
  assert.equal((await http(open, '/version')).status, 200);
  assert.deepEqual(open.internalErrors, []);
});
