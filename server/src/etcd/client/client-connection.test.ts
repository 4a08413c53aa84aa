import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  data,
  frame,
  frameTypes,
  type ReceivedFrame,
  reset,
} from '../../../test/support/http2-frames.ts';
import { ScriptedSocket } from '../../../test/support/scripted-socket.ts';
import { errorCodes, numbersFrame, settingIds, settingsFrame } from '../http2/frames.ts';
import { encodeHeaders } from '../http2/header-encoder.ts';
import type { ResponseHeaders } from '../http2/header-list.ts';
import { GrpcError, grpcCodes } from '../messages/grpc-status.ts';
import { NotSentError } from './call-status.ts';
import { ClientConnection, type ConnectionOptions } from './client-connection.ts';
import type { ClientStream, StreamListener } from './client-stream.ts';
import { AnswerQueue } from './etcd-stream.ts';
import { withLengthPrefix } from './message-codec.ts';

const endStream = 1;
const endHeaders = 4;
const padded = 8;
const block = encodeHeaders({ ':method': 'POST', ':path': '/service/method' });
const responseBlock = encodeHeaders({ ':status': 200, 'content-type': 'application/grpc' });
const trailers = (stream: number): Buffer =>
  frame(
    frameTypes.headers,
    endHeaders | endStream,
    stream,
    encodeHeaders({ ':status': 200, 'grpc-status': 0 }),
  );
const goaway = (lastStream: number): Buffer => numbersFrame(frameTypes.goaway, 0, lastStream, 0);
const widen = (stream: number, bytes: number): Buffer =>
  numbersFrame(frameTypes.windowUpdate, stream, bytes);

/** Records a response. */
class Response implements StreamListener {
  readonly headerLists: ResponseHeaders[] = [];
  body = '';
  /** Null if the response is complete. */
  result: GrpcError | null | undefined;

  get isOpen(): boolean {
    return this.result === undefined;
  }

  headers(headers: ResponseHeaders): void {
    this.headerLists.push({ ...headers });
  }

  data(bytes: Buffer, stream: ClientStream): void {
    this.body += bytes.toString();
    stream.consumed(bytes.length);
  }

  closed(error: GrpcError | undefined): void {
    assert.ok(this.isOpen, 'the stream was closed twice');
    this.result = error ?? null;
  }
}

async function connect(
  t: TestContext,
  settings: Parameters<typeof settingsFrame>[0] = [],
  options: ConnectionOptions = {},
): Promise<{ socket: ScriptedSocket; connection: ClientConnection }> {
  const socket = new ScriptedSocket();
  const connection = new ClientConnection(socket, options);
  t.after(() => connection.close());
  await socket.exchange(settingsFrame(settings));
  return { socket, connection };
}

function begin(connection: ClientConnection, request: string): Response {
  const response = new Response();
  connection.open(block, response).send(Buffer.from(request), true);
  return response;
}

/** Describes frames as `type stream payload`. */
function textOf(frames: readonly ReceivedFrame[]): string[] {
  const names = Object.entries(frameTypes);
  return frames.map(({ type, flags, stream, payload }) => {
    const name = names.find(([, number]) => number === type)?.[0] ?? type;
    const end = type === frameTypes.data && flags & endStream ? ' end' : '';
    const text = type === frameTypes.data ? ` ${payload.toString()}` : '';
    return `${name} ${stream}${text}${end}`;
  });
}

test('requests wait for the settings of the server and for its limit of concurrent streams', async (t) => {
  const socket = new ScriptedSocket();
  const connection = new ClientConnection(socket);
  t.after(() => connection.close());
  const first = begin(connection, 'a');
  const second = begin(connection, 'b');
  assert.deepEqual(textOf(await socket.exchange()), ['settings 0', 'windowUpdate 0']);
  const limit = settingsFrame([[settingIds.streamsMax, 1]]);
  const started = textOf(await socket.exchange(limit));
  assert.deepEqual(started, ['settings 0', 'headers 1', 'data 1 a end']);
  assert.deepEqual(textOf(await socket.exchange(trailers(1))), ['headers 3', 'data 3 b end']);
  assert.deepEqual([first.result, second.result], [null, undefined]);
});

test('requests use the windows of the server, which may shrink', async (t) => {
  const window = (bytes: number) => settingsFrame([[settingIds.initialWindowSize, bytes]]);
  const { socket, connection } = await connect(t, [[settingIds.initialWindowSize, 4]]);
  begin(connection, '0123456789');
  assert.deepEqual(textOf(await socket.exchange()), ['headers 1', 'data 1 0123']);
  // The window of the stream is now -3.
  assert.deepEqual(textOf(await socket.exchange(window(1))), ['settings 0']);
  assert.deepEqual(textOf(await socket.exchange(widen(1, 3))), []);
  assert.deepEqual(textOf(await socket.exchange(widen(1, 2))), ['data 1 45']);
  const last = textOf(await socket.exchange(window(100)));
  assert.deepEqual(last, ['settings 0', 'data 1 6789 end']);
});

test('requests share the window of the connection', async (t) => {
  const { socket, connection } = await connect(t, [[settingIds.initialWindowSize, 2 ** 20]]);
  begin(connection, 'x'.repeat(65_535));
  begin(connection, 'abcd');
  begin(connection, 'efgh');
  await socket.exchange();
  assert.deepEqual(textOf(await socket.exchange(widen(0, 2))), ['data 3 ab']);
  const rest = textOf(await socket.exchange(widen(0, 100)));
  assert.deepEqual(rest, ['data 5 efgh end', 'data 3 cd end']);
});

test('an unread response stops only its own stream', async (t) => {
  const { socket, connection } = await connect(t);
  const unread = new AnswerQueue(2 ** 20);
  const stream = connection.open(block, unread);
  const read = begin(connection, 'b');
  await socket.exchange();
  const message = withLengthPrefix(Buffer.alloc(16_000));
  const count = Math.floor((4 * 2 ** 20) / message.length);
  const flood = (id: number) => Array.from({ length: count }, () => data(id, message));
  assert.deepEqual(textOf(await socket.exchange(...flood(1))), []);
  assert.deepEqual(textOf(await socket.exchange(...flood(3))), ['windowUpdate 3']);
  assert.equal(read.body.length, count * message.length);
  assert.equal((await unread.take(stream)).length, count);
  const next = unread.take(stream);
  assert.deepEqual(textOf(await socket.exchange()), ['windowUpdate 1']);
  await socket.exchange(data(1, withLengthPrefix(Buffer.from('z'))));
  assert.deepEqual(await next, [new Uint8Array(Buffer.from('z'))]);
});

test('a server that exceeds the window of a stream is disconnected', async (t) => {
  const { socket, connection } = await connect(t);
  const unread = new AnswerQueue(2 ** 30);
  connection.open(block, unread);
  await socket.exchange();
  const frames = Array.from({ length: 257 }, () => data(1, Buffer.alloc(16_384)));
  const answer = await socket.exchange(...frames);
  assert.equal(answer.at(-1)?.type, frameTypes.goaway);
  assert.equal(answer.at(-1)?.payload.readUInt32BE(4), errorCodes.flowControl);
  assert.match(unread.error?.message ?? '', /stream flow-control window was exceeded/);
});

test('GOAWAY ends the requests after its last stream, and the connection after the others', async (t) => {
  const { socket, connection } = await connect(t, [[settingIds.streamsMax, 2]]);
  const [processed, ignored, waiting] = ['a', 'b', 'c'].map((text) => begin(connection, text));
  await socket.exchange();
  assert.deepEqual(textOf(await socket.exchange(goaway(1))), []);
  for (const response of [ignored, waiting]) assert.ok(response?.result instanceof NotSentError);
  assert.ok(processed?.isOpen);
  assert.deepEqual([connection.isOpen, connection.isUsedUp], [false, true]);
  assert.throws(() => begin(connection, 'd'), NotSentError);
  assert.equal(socket.writableEnded, false);
  await socket.exchange(trailers(1));
  assert.equal(processed.result, null);
  assert.equal(socket.writableEnded, true);
});

test('RST_STREAM ends one request', async (t) => {
  const { socket, connection } = await connect(t);
  const [refused, canceled, kept] = ['a', 'b', 'c'].map((text) => begin(connection, text));
  await socket.exchange();
  const resets = [reset(1, errorCodes.refusedStream), reset(3, errorCodes.cancel)];
  assert.deepEqual(textOf(await socket.exchange(...resets, trailers(5))), []);
  assert.equal(refused?.result?.code, grpcCodes.resourceExhausted);
  assert.equal(canceled?.result?.code, grpcCodes.unavailable);
  // The server may have run the request.
  assert.ok(!(canceled?.result instanceof NotSentError));
  assert.equal(kept?.result, null);
});

test('the client resets canceled requests, but no finished ones', async (t) => {
  const { socket, connection } = await connect(t);
  const responses = [new Response(), new Response()];
  const [canceled, finished] = responses.map((response) => connection.open(block, response));
  await socket.exchange();
  const error = new GrpcError(grpcCodes.canceled, 'canceled');
  canceled?.cancel(error);
  canceled?.cancel(error);
  assert.deepEqual(textOf(await socket.exchange()), ['reset 1']);
  assert.equal(responses[0]?.result, error);
  // The client completes its side of the stream.
  assert.deepEqual(textOf(await socket.exchange(trailers(3))), ['data 3  end']);
  finished?.cancel(error);
  finished?.send(Buffer.from('late'));
  // Frames that the server sent before it received the reset.
  const late = [data(1, Buffer.from('late')), trailers(1), reset(3, errorCodes.noError)];
  assert.deepEqual(textOf(await socket.exchange(...late)), []);
  assert.equal(responses[1]?.result, null);
});

test('header blocks may continue in further frames, and frames may have padding', async (t) => {
  const { socket, connection } = await connect(t);
  const long = encodeHeaders({ ':method': 'POST', token: 't'.repeat(40_000) });
  const response = new Response();
  connection.open(long, response).send(Buffer.from('a'), true);
  const sent = await socket.exchange();
  assert.deepEqual(textOf(sent), ['headers 1', 'continuation 1', 'continuation 1', 'data 1 a end']);
  assert.deepEqual(Buffer.concat(sent.slice(0, 3).map(({ payload }) => payload)), long);
  assert.deepEqual(
    sent.slice(0, 3).map(({ flags }) => flags),
    [0, 0, endHeaders],
  );
  const paddedPart = Buffer.concat([
    Buffer.from([3]),
    responseBlock.subarray(0, 5),
    Buffer.alloc(3),
  ]);
  await socket.exchange(
    frame(frameTypes.headers, padded, 1, paddedPart),
    frame(frameTypes.continuation, 0, 1, responseBlock.subarray(5, 6)),
    frame(frameTypes.continuation, endHeaders, 1, responseBlock.subarray(6)),
    frame(frameTypes.data, padded, 1, Buffer.from('\x02body..')),
    trailers(1),
  );
  assert.deepEqual(response.headerLists[0], {
    ':status': '200',
    'content-type': 'application/grpc',
  });
  assert.deepEqual([response.body, response.result], ['body', null]);
});

test('after a change of the table size, the next header block confirms it', async (t) => {
  const { socket, connection } = await connect(t, [[settingIds.headerTableSize, 0]]);
  begin(connection, 'a');
  begin(connection, 'b');
  const blocks = (await socket.exchange()).filter(({ type }) => type === frameTypes.headers);
  assert.deepEqual(
    blocks.map(({ payload }) => payload),
    [Buffer.concat([Buffer.from([0x20]), block]), block],
  );
});

test('if the connection breaks within a frame, only requests that were not sent may be repeated', async (t) => {
  const { socket, connection } = await connect(t, [[settingIds.streamsMax, 1]]);
  const [sent, waiting] = ['a', 'b'].map((text) => begin(connection, text));
  await socket.exchange();
  const answer = data(1, Buffer.from('response'));
  await socket.exchange(answer.subarray(0, 12));
  await socket.exchange(answer.subarray(12, 15));
  assert.ok(sent?.isOpen);
  socket.destroy(new Error('broken cable'));
  await socket.exchange();
  assert.equal(sent?.body, '');
  assert.equal(sent.result?.message, 'broken cable');
  assert.ok(!(sent.result instanceof NotSentError));
  assert.ok(waiting?.result instanceof NotSentError);
});

/** Connects with a question that the server must answer while it is silent. */
async function connectAsking(
  t: TestContext,
  settings: Parameters<typeof settingsFrame>[0] = [],
): Promise<{ socket: ScriptedSocket; connection: ClientConnection }> {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const livenessProbe = encodeHeaders({ ':method': 'POST', ':path': '/question' });
  return connect(t, settings, { livenessProbe });
}

test('a silent server is asked, and disconnected if it does not answer', async (t) => {
  const { socket, connection } = await connectAsking(t);
  t.mock.timers.tick(30_000);
  assert.deepEqual(textOf(await socket.exchange()), []);
  const response = begin(connection, 'a');
  await socket.exchange();
  const livenessProbe = ['headers 3', 'data 3 \0\0\0\0\0 end'];
  t.mock.timers.tick(500);
  assert.deepEqual(textOf(await socket.exchange()), livenessProbe);
  // A refusal is an answer.
  await socket.exchange(reset(3, errorCodes.refusedStream));
  t.mock.timers.tick(500);
  assert.deepEqual(textOf(await socket.exchange()), []);
  t.mock.timers.tick(500);
  assert.equal((await socket.exchange()).length, 2);
  // A proxy sends these while the server behind it hangs.
  await socket.exchange(widen(0, 10), frame(frameTypes.ping, 0, 0, Buffer.alloc(8)));
  t.mock.timers.tick(2_900);
  await socket.exchange();
  assert.ok(response.isOpen);
  t.mock.timers.tick(100);
  await socket.exchange();
  assert.equal(response.result?.message, 'the server is not responding');
});

test('answers that arrive while the process is busy keep the connection', async (t) => {
  const { socket, connection } = await connectAsking(t);
  const response = begin(connection, 'a');
  await socket.exchange();
  t.mock.timers.tick(60_000);
  await socket.exchange(trailers(3));
  t.mock.timers.tick(3_000);
  await socket.exchange(trailers(5));
  assert.ok(response.isOpen);
});

test('a silent server with no free stream for a probe is pinged, but rarely', async (t) => {
  const { socket, connection } = await connectAsking(t, [[settingIds.streamsMax, 1]]);
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  const response = begin(connection, 'a');
  await socket.exchange();
  let pings = 0;
  for (; now < 60_000; now += 500) {
    t.mock.timers.tick(500);
    for (const { type, payload } of await socket.exchange()) {
      assert.equal(type, frameTypes.ping);
      pings++;
      await socket.exchange(frame(frameTypes.ping, 1, 0, payload));
    }
  }
  // etcd disconnects clients that ping more often than every 5 s.
  assert.equal(pings, 6);
  assert.ok(response.isOpen);
});

test('the client answers pings, and reports servers without HTTP/2', async (t) => {
  const { socket } = await connect(t);
  const ping = frame(frameTypes.ping, 0, 0, Buffer.from('12345678'));
  const [answer] = await socket.exchange(ping);
  assert.deepEqual([answer?.flags, answer?.payload.toString()], [1, '12345678']);
  const other = new ScriptedSocket();
  const response = begin(new ClientConnection(other), 'a');
  await other.exchange(Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'));
  assert.ok(response.result instanceof NotSentError);
  assert.equal(response.result.message, 'the server does not support HTTP/2');
});

test('a connection without further stream numbers completes its requests', async (t) => {
  const { socket, connection } = await connect(t, [], { firstId: 2 ** 31 - 1 });
  assert.equal(connection.isOpen, true);
  const last = begin(connection, 'a');
  assert.equal(connection.isOpen, false);
  connection.end();
  await socket.exchange(trailers(2 ** 31 - 1));
  assert.equal(last.result, null);
  assert.equal(socket.writableEnded, true);
});
