import assert from 'node:assert/strict';
import { constants } from 'node:http2';
import { type TestContext, test } from 'node:test';
import { turn } from '../../../test/support/time/turn.ts';
import { encodeHeaders } from '../../src/etcd/http2/header-encoder.ts';
import type { Http2Stream } from '../../src/etcd/http2/http2-stream.ts';
import {
  data,
  FrameClient,
  frame,
  framesIn,
  frameTypes,
  headers,
  opening,
  preface,
  type ReceivedFrame,
  reset,
} from '../support/http2-frames.ts';
import { openHttp2 } from '../support/http2-server.ts';

const noSettings = frame(frameTypes.settings, 0, 0);
const ping = frame(frameTypes.ping, 0, 0, Buffer.from('the last'));
const { pushPromise, priority, windowUpdate, continuation } = frameTypes;

function answerWhole(stream: Http2Stream): void {
  stream.read({
    data: (bytes) => stream.consumed(bytes.length),
    ended: () => stream.end(encodeHeaders({ ':status': 204 })),
    closed: () => {},
  });
}

/**
 * Sends the bytes and a ping. Returns the frames until the response to the ping or the end of the
 * connection.
 */
async function answerTo(t: TestContext, ...parts: readonly Buffer[]): Promise<ReceivedFrame[]> {
  const { port } = await openHttp2(t, answerWhole);
  const frameClient = new FrameClient(t, port, ...parts, ping);
  while (!frameClient.received.includes('the last') && !frameClient.socket.readableEnded)
    await turn();
  return framesIn(frameClient.received);
}

function numbers(...list: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * list.length);
  for (const [at, number] of list.entries()) bytes.writeUInt32BE(number, 4 * at);
  return bytes;
}

function setting(id: number, value: number): Buffer {
  const payload = Buffer.alloc(6);
  payload.writeUInt16BE(id, 0);
  payload.writeUInt32BE(value, 2);
  return frame(frameTypes.settings, 0, 0, payload);
}

const {
  NGHTTP2_PROTOCOL_ERROR: protocol,
  NGHTTP2_FLOW_CONTROL_ERROR: flowControl,
  NGHTTP2_FRAME_SIZE_ERROR: frameSize,
  NGHTTP2_STREAM_CLOSED: streamClosed,
  NGHTTP2_COMPRESSION_ERROR: compression,
  NGHTTP2_ENHANCE_YOUR_CALM: calmDown,
} = constants;

const get = { ':method': 'GET', ':path': '/' };
const open = headers(1, get);
const empty = Buffer.alloc(0);
const half = frame(frameTypes.headers, 0, 1, Buffer.from([0x82]));
const more = frame(continuation, 0, 1, Buffer.alloc(8, 0x82));

/** Violations that close the connection, by section of RFC 9113. */
const fatal: readonly (readonly [string, number, ...Buffer[]])[] = [
  ['3.4 no settings after the preface', protocol, preface, ping],
  ['3.4 an inexact preface', protocol, Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\rX', 'latin1')],
  [
    '4.2 a frame over the size limit',
    frameSize,
    preface,
    noSettings,
    frame(0, 0, 1, Buffer.alloc(16_385)),
  ],
  [
    '4.3 invalid header compression',
    compression,
    frame(frameTypes.headers, 4, 1, Buffer.from([0x80])),
  ],
  ['5.1 data on an idle stream', protocol, data(1, empty)],
  ['5.1 a reset of an idle stream', protocol, reset(3, 0)],
  ['5.1.1 an even stream id', protocol, headers(2, get)],
  ['5.1.1 stream id 0', protocol, headers(0, get)],
  ['6.1 padding longer than the frame', protocol, open, frame(0, 8, 1, Buffer.from([9, 0, 0]))],
  ['6.2 a truncated priority', frameSize, frame(frameTypes.headers, 0x24, 1, Buffer.alloc(3))],
  ['6.3 a priority on stream 0', protocol, frame(priority, 0, 0, Buffer.alloc(5))],
  ['6.3 a truncated priority', frameSize, open, frame(priority, 0, 1, Buffer.alloc(4))],
  ['6.4 a truncated reset', frameSize, open, frame(frameTypes.reset, 0, 1, Buffer.alloc(3))],
  ['6.5 settings on a stream', protocol, frame(frameTypes.settings, 0, 1)],
  ['6.5 a truncated setting', frameSize, frame(frameTypes.settings, 0, 0, Buffer.alloc(5))],
  [
    '6.5 an acknowledgment with settings',
    frameSize,
    frame(frameTypes.settings, 1, 0, Buffer.alloc(6)),
  ],
  ['6.5.2 an invalid push setting', protocol, setting(2, 2)],
  ['6.5.2 a window over the maximum', flowControl, setting(4, 2 ** 31)],
  ['6.5.2 a frame size below the minimum', protocol, setting(5, 16_383)],
  ['6.6 a push promise from a client', protocol, open, frame(pushPromise, 4, 1, numbers(2))],
  ['6.7 a ping on a stream', protocol, frame(frameTypes.ping, 0, 1, Buffer.alloc(8))],
  ['6.7 a truncated ping', frameSize, frame(frameTypes.ping, 0, 0, Buffer.alloc(7))],
  ['6.8 a GOAWAY on a stream', protocol, frame(frameTypes.goaway, 0, 1, Buffer.alloc(8))],
  ['6.9 a truncated window update', frameSize, frame(windowUpdate, 0, 0, Buffer.alloc(3))],
  ['6.9 a window update of 0', protocol, frame(windowUpdate, 0, 0, numbers(0))],
  ['6.9.1 a window over the maximum', flowControl, frame(windowUpdate, 0, 0, numbers(2 ** 31 - 1))],
  ['6.10 a continuation without headers', protocol, frame(continuation, 4, 1)],
  ['6.10 a frame between headers and continuation', protocol, half, ping],
  ['6.10 a continuation of another stream', protocol, half, frame(continuation, 4, 3)],
  ['10.5 endless headers', calmDown, half, ...Array.from({ length: 100 }, () => more)],
];

test('a client that causes a connection error gets GOAWAY with the error code, and is disconnected', async (t) => {
  for (const [name, code, ...parts] of fatal) {
    const isWhole = parts[0]?.toString('latin1').startsWith('PRI') === true;
    const start = isWhole ? [] : [opening];
    const frames = await answerTo(t, ...start, ...parts);
    const last = frames.at(-1);
    assert.equal(last?.type, frameTypes.goaway, name);
    assert.equal(last.payload.readUInt32BE(4), code, name);
    assert.ok(last.payload.length > 20, `${name}: no reason`);
  }
});

/** Violations that reset one stream. */
const ofOneStream: readonly (readonly [string, number, ...Buffer[]])[] = [
  [
    '5.1 data after the end of the stream',
    streamClosed,
    open,
    data(1, empty, { isLast: true }),
    data(1, empty),
  ],
  ['6.9 a window update of 0', protocol, open, frame(windowUpdate, 0, 1, numbers(0))],
  [
    '6.9.1 a window over the maximum',
    flowControl,
    open,
    frame(windowUpdate, 0, 1, numbers(2 ** 31 - 1)),
  ],
  ['8.1 trailers without the end of the stream', protocol, open, headers(1, {})],
  [
    '8.1.1 a body shorter than content-length',
    protocol,
    headers(1, { ...get, 'content-length': '2' }),
    data(1, Buffer.alloc(1), { isLast: true }),
  ],
  [
    '8.1.1 a body longer than content-length',
    protocol,
    headers(1, { ...get, 'content-length': '2' }),
    data(1, Buffer.alloc(3)),
  ],
  ['8.2 a connection header', protocol, headers(1, { ...get, connection: 'close' })],
  ['8.3 no path', protocol, headers(1, { ':method': 'GET' })],
];

test('a client that causes a stream error gets a reset for that stream only', async (t) => {
  for (const [name, code, ...parts] of ofOneStream) {
    // Do not respond, so that the stream is still open when later frames arrive.
    const { port } = await openHttp2(t, (stream) =>
      stream.read({
        ended: () => {},
        closed: () => {},
        data: (bytes) => stream.consumed(bytes.length),
      }),
    );
    const frameClient = new FrameClient(t, port, opening, ...parts, ping);
    while (!frameClient.received.includes('the last')) await turn();
    const ended = framesIn(frameClient.received).filter(({ type }) => type === frameTypes.reset);
    assert.deepEqual(
      ended.map(({ stream, payload }) => [stream, payload.readUInt32BE(0)]),
      [[1, code]],
      name,
    );
  }
});

test('frames that a server must ignore cause no error', async (t) => {
  const frames = await answerTo(
    t,
    preface,
    setting(99, 1),
    setting(1, 0),
    frame(priority, 0, 7, Buffer.alloc(5)),
    frame(77, 0, 5, Buffer.alloc(3)),
    // An acknowledgment without a ping.
    frame(frameTypes.ping, 1, 0, Buffer.alloc(8)),
    headers(1, get),
    reset(1, 8),
    data(1, Buffer.alloc(10)),
    reset(1, 8),
    frame(windowUpdate, 0, 1, numbers(5)),
    headers(1, { a: 'b' }),
    headers(3, get),
    data(3, empty, { isLast: true }),
  );
  assert.deepEqual(
    frames.map(({ type }) => type),
    // SETTINGS, WINDOW_UPDATE, two acknowledgments of SETTINGS, the response on stream 3, and the
    // ping.
    [4, 8, 4, 4, 1, 6],
  );
  // The client has changed the size of the header table, so the response begins with a table size
  // update.
  assert.equal(frames[4]?.payload[0], 0x20);
});
