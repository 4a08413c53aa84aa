import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import { WebSocket, WebSocketServer } from 'ws';
import { fuzz } from '../../test/support/fuzz/fuzz.ts';
import { ReceiveBudget } from './receive-budget.ts';
import { FrameScanner, limitIncompleteMessages } from './websocket-message-limits.ts';

/** Returns a client's frame with the mask 0. */
function frame(first: number, payload: number): Buffer {
  const header =
    payload < 126 ? Buffer.from([first, 0x80 | payload]) : Buffer.from([first, 0x80 | 126, 0, 0]);
  if (payload >= 126) header.writeUInt16BE(payload, 2);
  return Buffer.concat([header, Buffer.alloc(4 + payload, 0xff).fill(0, 0, 4)]);
}

const [text, firstPart, lastPart, ping] = [0x81, 0x01, 0x80, 0x89];

for (const size of [1, 3, 64, 1_000_000]) {
  test(`an incomplete message is counted in chunks of ${size} bytes`, () => {
    const fragmented = [frame(firstPart, 200), frame(ping, 9), frame(lastPart, 0)];
    const whole = [frame(text, 5), frame(ping, 0), Buffer.concat(fragmented), frame(text, 300)];
    const all = Buffer.concat([...whole, frame(firstPart, 7)]);
    const scanner = new FrameScanner();
    for (let at = 0; at < all.length; at += size) {
      const end = Math.min(at + size, all.length);
      let start = 0;
      for (const { length } of whole) {
        if (start + length > end) break;
        start += length;
      }
      assert.equal(scanner.receive(all.subarray(at, end)), end - start);
    }
  });
}

/** The parts of `ws` have no published types. */
const { Receiver, Sender } = createRequire(import.meta.url)('ws');

function maskedFrame(payload: Buffer, opcode: number, fin: boolean): Buffer {
  const generateMask = (mask: Buffer) => mask.set([0x81, payload.length & 0xff, 0xc3, 0x7e]);
  const options = { opcode, fin, mask: true, maskBuffer: Buffer.alloc(4), generateMask };
  return Buffer.concat(Sender.frame(payload, { ...options, readOnly: true }));
}

test('a large frame is unmasked in place', () => {
  const payload = Buffer.alloc(1_001, 'abcde');
  const chunk = maskedFrame(payload, 2, true);
  new FrameScanner().receive(chunk);
  assert.deepEqual(chunk.subarray(4), Buffer.concat([Buffer.alloc(4), payload]));
});

test('ws reads the same messages after unmasking, wherever fragments and chunks end', async () => {
  const lengths = fc.oneof(fc.nat(400), fc.constantFrom(127, 128, 65_535, 65_537));
  const messages = fc.array(fc.array(lengths, { minLength: 1, maxLength: 3 }), { maxLength: 5 });
  const sizes = fc.array(fc.integer({ min: 1, max: 600 }), { minLength: 1 });
  await fuzz(200, fc.tuple(messages, sizes), ([fragmentLengths, chunkSizes]) => {
    const sent = fragmentLengths.map((each) => each.map((size) => Buffer.alloc(size, 'abcde')));
    const frames = sent.flatMap((parts) =>
      parts.map((part, at) => maskedFrame(part, at === 0 ? 2 : 0, at === parts.length - 1)),
    );
    const all = Buffer.concat(frames);
    const received: Buffer[] = [];
    const receiver = new Receiver({ isServer: true });
    receiver.on('message', (data: Buffer) => received.push(data));
    const scanner = new FrameScanner();
    for (let at = 0, count = 0; at < all.length; count++) {
      const chunk = all.subarray(at, at + (chunkSizes[count % chunkSizes.length] ?? 1));
      scanner.receive(chunk);
      receiver.write(chunk);
      at += chunk.length;
    }
    assert.deepEqual(
      received,
      sent.map((parts) => Buffer.concat(parts)),
    );
  });
});

async function listening(t: TestContext): Promise<WebSocketServer> {
  const server = new WebSocketServer({ port: 0, host: '127.0.0.1' });
  t.after(() => server.close());
  await once(server, 'listening');
  return server;
}

function clientOf(t: TestContext, server: WebSocketServer): WebSocket {
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  t.after(() => client.terminate());
  return client;
}

/** Starts a server with these limits, and returns a client of it. */
async function connected(
  t: TestContext,
  limits: Parameters<typeof limitIncompleteMessages>[2],
): Promise<WebSocket> {
  const server = await listening(t);
  server.on('connection', (webSocket, { socket }) => {
    limitIncompleteMessages(webSocket, socket, limits);
    webSocket.on('message', () => webSocket.send('received'));
  });
  const client = clientOf(t, server);
  await once(client, 'open');
  return client;
}

test('a client is disconnected if its incomplete message exceeds the budget', async (t) => {
  const unfinished = new ReceiveBudget(1_000);
  const client = await connected(t, { unfinished, requestMs: 60_000 });
  client.send('x'.repeat(900), { fin: false });
  client.send('x'.repeat(50), { fin: true });
  await once(client, 'message');
  assert.equal(unfinished.bytes, 0);
  client.send('x'.repeat(900), { fin: false });
  client.send('x'.repeat(90), { fin: false });
  await once(client, 'close');
  assert.equal(unfinished.bytes, 0);
});

test('a client is disconnected if its message stays incomplete', async (t) => {
  const unfinished = new ReceiveBudget(1_000);
  const client = await connected(t, { unfinished, requestMs: 1 });
  client.send('x', { fin: false });
  await once(client, 'close');
  assert.equal(unfinished.bytes, 0);
});

test('ws gets no half-masked message from the unread bytes of a closed socket', async (t) => {
  const server = await listening(t);
  const client = clientOf(t, server);
  const [[webSocket, { socket }], [{ socket: sender }]] = await Promise.all([
    once(server, 'connection'),
    once(client, 'upgrade'),
  ]);
  const unfinished = new ReceiveBudget(10_000);
  limitIncompleteMessages(webSocket, socket, { unfinished, requestMs: 60_000 });
  const received: Buffer[] = [];
  webSocket.on('message', (data: Buffer) => received.push(data));
  const bytes = maskedFrame(Buffer.alloc(1_001, 'abcde'), 2, true);
  const [start, rest] = [bytes.subarray(0, 500), bytes.subarray(500)];

  sender.write(start);
  await once(socket, 'data');
  webSocket.pause();
  socket.push(rest);
  webSocket.terminate();
  await once(webSocket, 'close');

  assert.deepEqual(received, []);
  assert.equal(unfinished.bytes, 0);
});
