import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { turn } from '../../../test/support/time/turn.ts';
import { ClientConnection } from '../../src/etcd/client/client-connection.ts';
import { withLengthPrefix } from '../../src/etcd/client/message-codec.ts';
import { callUnary } from '../../src/etcd/client/unary-call.ts';
import { numbersFrame, settingIds, settingsFrame } from '../../src/etcd/http2/frames.ts';
import { encodeHeaders } from '../../src/etcd/http2/header-encoder.ts';
import { GrpcError } from '../../src/etcd/messages/grpc-status.ts';
import { byteMutations, fuzz, mutatedBytes } from '../support/fuzz/fuzz.ts';
import { data, frame, frameTypes, reset } from '../support/http2-frames.ts';
import { ScriptedSocket } from '../support/scripted-socket.ts';

const block = encodeHeaders({ ':method': 'POST', ':path': '/service/method' });
const header = encodeHeaders({ ':status': 200, 'content-type': 'application/grpc' });
const trailer = encodeHeaders({ 'grpc-status': 0, 'grpc-message': 'a%20b' });
const streams = fc.constantFrom(1, 1, 3, 5, 7, 0);
const frames = fc.oneof(
  streams.map((stream) => frame(frameTypes.headers, 4, stream, header)),
  streams.map((stream) => data(stream, withLengthPrefix(Buffer.from('answer')))),
  streams.map((stream) => frame(frameTypes.headers, 5, stream, trailer)),
  streams.map((stream) => numbersFrame(frameTypes.windowUpdate, stream, 1_000)),
  fc.tuple(streams, fc.nat(12)).map(([stream, code]) => reset(stream, code)),
  streams.map((stream) => numbersFrame(frameTypes.goaway, 0, stream, 0)),
  fc.nat(100_000).map((window) => settingsFrame([[settingIds.initialWindowSize, window]])),
  fc.nat(3).map((count) => settingsFrame([[settingIds.streamsMax, count]])),
  fc.constant(frame(frameTypes.ping, 0, 0, Buffer.alloc(8))),
);

test('each call settles once, with a response or an error, if the server sends damaged frames', async () => {
  const responses = [1, 3, 5].flatMap((stream) => [
    frame(frameTypes.headers, 4, stream, header),
    data(stream, withLengthPrefix(Buffer.from('a'))),
    frame(frameTypes.headers, 5, stream, trailer),
  ]);
  const sent = fc.record({
    list: fc.oneof(fc.array(frames, { maxLength: 14 }), fc.shuffledSubarray(responses)),
    mutations: fc.array(byteMutations, { maxLength: 2 }),
    cut: fc.nat(300),
  });
  let answers = 0;
  let errors = 0;
  await fuzz(1_000, sent, async ({ list, mutations, cut }) => {
    const socket = new ScriptedSocket();
    const connection = new ClientConnection(socket);
    const calls = [10, 70_000, 10].map((size) =>
      callUnary(connection, block, new Uint8Array(size), { timeoutMs: 60_000, answerBytesMax: 99 }),
    );
    const results = Promise.allSettled(calls);
    const bytes = mutatedBytes(Buffer.concat(list), mutations);
    socket.push(Buffer.concat([settingsFrame([]), bytes.subarray(0, cut)]));
    await turn();
    if (!socket.destroyed) socket.push(bytes.subarray(cut));
    await turn();
    connection.close();
    for (const result of await results) {
      if (result.status === 'fulfilled') answers++;
      else {
        errors++;
        assert.ok(result.reason instanceof GrpcError, String(result.reason));
      }
    }
    assert.equal(connection.isOpen, false);
  });
  assert.ok(answers > 50 && errors > 500, `${answers} responses, ${errors} errors`);
});
