import assert from 'node:assert/strict';
import { once } from 'node:events';
import { constants, createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { isLockstepMember } from './detect-lockstep.ts';

async function serve(t: TestContext, answer: (stream: ServerHttp2Stream) => void): Promise<string> {
  const server = createServer();
  server.on('stream', (stream) => {
    stream.on('error', () => {});
    answer(stream);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const answers = {
  'a Lockstep member': [
    true,
    200,
    '{"etcdserver":"3.6.2","lockstep":"0.1.0","protocol":"lockstep.v1"}',
  ],
  'an etcd': [false, 200, '{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}'],
  'a server for gRPC only': [false, 415, ''],
  'a member that stops': [undefined, 503, '{"error":{}}'],
} as const;

for (const [server, [expected, status, body]] of Object.entries(answers)) {
  test(`${server} is recognized as ${expected}`, async (t) => {
    const url = await serve(t, (stream) => {
      stream.respond({ ':status': Number(status) });
      stream.end(body);
    });
    assert.equal(await isLockstepMember(url, undefined), expected);
  });
}

test('an etcd that resets the request is no Lockstep member, but a busy server may be one', async (t) => {
  const etcd = await serve(t, (stream) => stream.close(constants.NGHTTP2_PROTOCOL_ERROR));
  assert.equal(await isLockstepMember(etcd, undefined), false);
  const busy = await serve(t, (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM));
  assert.equal(await isLockstepMember(busy, undefined), undefined);
});

test('a server that closes the connection is not recognized', async (t) => {
  const url = await serve(t, (stream) => stream.session?.destroy());
  assert.equal(await isLockstepMember(url, undefined), undefined);
});
