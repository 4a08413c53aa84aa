import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { http, type OpenApis, openApis } from '../../../test/support/members/apis.ts';
import { turn } from '../../../test/support/time/turn.ts';
import { byteMutations, fuzz, mutatedBytes } from '../support/fuzz/fuzz.ts';
import {
  data,
  frame,
  framesIn,
  frameTypes,
  headers,
  opening,
  reset,
} from '../support/http2-frames.ts';
import { closeOf } from '../support/socket-close.ts';

const streams = fc.constantFrom(1, 1, 1, 3, 3, 5, 7, 2, 0, 2 ** 31 - 1);
const paths = fc.constantFrom(
  '/version',
  '/v1/kv/a',
  '/v1/watch?prefix=a',
  '/v3/watch',
  '/v3/kv/put',
  '/v3/nothing',
  '/etcdserverpb.KV/Put',
  '/etcdserverpb.KV/Range',
  '/etcdserverpb.Watch/Watch',
  '/etcdserverpb.Lease/LeaseKeepAlive',
  '/etcdserverpb.Maintenance/Snapshot',
  '*',
  '',
);
const requests = fc
  .record({
    stream: streams,
    method: fc.constantFrom('POST', 'POST', 'GET', 'PUT', 'HEAD', 'DELETE', 'CONNECT'),
    path: paths,
    type: fc.constantFrom('application/grpc', 'application/grpc', 'application/json', 'text/plain'),
    timeout: fc.constantFrom('1S', '0n', 'soon'),
  })
  .map(({ stream, method, path, type, timeout }) =>
    headers(stream, {
      ':method': method,
      ':path': path,
      'content-type': type,
      'grpc-timeout': timeout,
    }),
  );
const bodies = fc.constantFrom(
  // gRPC messages with the key "a" that are valid for each method above, and JSON for the gateway.
  '0000000005' + '0a030a0161',
  '0000000003' + '0a0161',
  '0000000000',
  '00000000',
  'ff',
  Buffer.from('{"key":"YQ==","create_request":{"key":"YQ=="}}').toString('hex'),
);
const frames = fc.oneof(
  { weight: 6, arbitrary: requests },
  {
    weight: 6,
    arbitrary: fc
      .tuple(streams, bodies, fc.boolean())
      .map(([stream, body, isLast]) => data(stream, Buffer.from(body, 'hex'), { isLast })),
  },
  { weight: 1, arbitrary: fc.constant(frame(frameTypes.ping, 0, 0, Buffer.alloc(8))) },
  { weight: 2, arbitrary: fc.tuple(streams, fc.nat(20)).map(([id, code]) => reset(id, code)) },
  {
    weight: 3,
    arbitrary: fc
      .record({
        type: fc.nat(11),
        flags: fc.nat(255),
        stream: streams,
        payload: fc.oneof(
          fc.uint8Array({ maxLength: 20 }),
          // Payloads of SETTINGS (initial window size, header table size) and WINDOW_UPDATE.
          fc.constantFrom('000400000000', '000400000005', '000100000000', '00000001', '7fffffff'),
        ),
      })
      .map(({ type, flags, stream, payload }) => {
        const bytes = typeof payload === 'string' ? Buffer.from(payload, 'hex') : payload;
        return frame(type, flags, stream, Buffer.from(bytes));
      }),
  },
);

/** Sends the bytes in two parts, half-closes the connection and returns the whole response. */
async function answerTo(open: OpenApis, bytes: Uint8Array, cut: number): Promise<Buffer> {
  const socket = connect(open.apis.port, '127.0.0.1');
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk));
  const closed = closeOf(socket);
  await once(socket, 'connect');
  socket.write(opening);
  socket.write(bytes.subarray(0, cut));
  await turn();
  socket.write(bytes.subarray(cut));
  // When later requests have responses, the server has handled the bytes. Some bytes take two turns
  // of the event loop.
  for (let round = 0; round < 2; round++) await http(open, '/livez');
  socket.end();
  await closed;
  return Buffer.concat(chunks);
}

test('random frames get well-formed frames in response, and other connections still work', async (t) => {
  const open = await openApis(t);
  const seen = new Map<number, number>();
  const mutations = fc.oneof(
    { weight: 3, arbitrary: fc.constant([]) },
    { weight: 1, arbitrary: fc.array(byteMutations, { maxLength: 3 }) },
  );
  const sent = fc.tuple(fc.array(frames, { maxLength: 14 }), mutations, fc.nat(300));
  await fuzz(500, sent, async ([list, changes, cut]) => {
    const answer = await answerTo(open, mutatedBytes(Buffer.concat(list), changes), cut);
    assert.deepEqual(open.internalErrors, []);
    for (const { type } of framesIn(answer)) seen.set(type, (seen.get(type) ?? 0) + 1);
  });
  const { data, headers, reset, goaway, ping } = frameTypes;
  for (const type of [data, headers, reset, goaway, ping]) {
    assert.ok((seen.get(type) ?? 0) > 0, `no frame of type ${type}`);
  }
  while (open.store.watchers > 0) await turn();
  assert.deepEqual(open.apis.counts(), { webSockets: 0, unsentBytes: 0 });
});
