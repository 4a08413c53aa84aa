import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import { turn } from '../../../test/support/time/turn.ts';
import { crc32c } from '../../src/core/base/crc32c.ts';
import { TcpPeerNetwork, type TcpPeerNetworkOptions } from '../../src/io/tcp-peer-network.ts';
import type { PeerLink, PeerLinkHandler } from '../../src/io-interfaces.ts';
import { closeOf } from '../support/socket-close.ts';

/** Records the events of a link, and lets a test wait for them. */
class Recorder implements PeerLinkHandler {
  readonly frames: Uint8Array[] = [];
  readonly events: string[] = [];
  partialFrames = 0;
  #waiting: (() => void)[] = [];

  opened(): void {
    this.#note('opened');
  }

  frame(frame: Uint8Array): void {
    this.frames.push(frame);
    this.#note('frame');
  }

  partialFrame(): void {
    this.partialFrames++;
  }

  drained(): void {
    this.#note('drained');
  }

  closed(reason: string): void {
    this.#note(`closed: ${reason}`);
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
  }

  untilEvent(event: RegExp): Promise<void> {
    return this.until(() => this.events.some((each) => event.test(each)));
  }

  #note(event: string): void {
    this.events.push(event);
    for (const wake of this.#waiting.splice(0)) wake();
  }
}

interface Pair {
  readonly server: TcpPeerNetwork;
  readonly client: TcpPeerNetwork;
  readonly port: number;
  readonly accepted: { readonly link: PeerLink; readonly handler: Recorder }[];
}

async function withPair(
  run: (pair: Pair) => Promise<void>,
  options: TcpPeerNetworkOptions = {},
): Promise<void> {
  const server = new TcpPeerNetwork(options);
  const client = new TcpPeerNetwork(options);
  const accepted: { link: PeerLink; handler: Recorder }[] = [];
  server.accept((link) => {
    const handler = new Recorder();
    accepted.push({ link, handler });
    return handler;
  });
  const { port } = await server.listen('127.0.0.1', 0);
  try {
    await run({ server, client, port, accepted });
  } finally {
    await client.close();
    await server.close();
  }
}

async function connected(pair: Pair) {
  const known = pair.accepted.length;
  const handler = new Recorder();
  const link = pair.client.dial(`127.0.0.1:${pair.port}`, handler);
  link.send(Uint8Array.of(1));
  await handler.untilEvent(/opened/);
  while (pair.accepted.length === known) await turn();
  const other = pair.accepted.at(-1);
  assert.ok(other);
  await other.handler.until(() => other.handler.frames.length > 0);
  other.handler.frames.length = 0;
  return { link, handler, other };
}

function raw(port: number): net.Socket {
  const socket = net.connect(port, '127.0.0.1');
  socket.on('error', () => {});
  return socket;
}

function framed(payload: Uint8Array, crc = crc32c(payload)): Buffer {
  const prefix = Buffer.alloc(8);
  prefix.writeUInt32LE(payload.length, 0);
  prefix.writeUInt32LE(crc, 4);
  return Buffer.concat([prefix, payload]);
}

test('frames arrive complete, in order and in both directions', () =>
  withPair(async (pair) => {
    const { link, handler, other } = await connected(pair);
    const sizes = [0, 1, 7, 70_000, 3, 1_000_000, 0, 5];
    const frames = sizes.map((size, at) => new Uint8Array(size).fill(at + 1));
    for (const frame of frames) {
      link.send(frame);
      other.link.send(frame);
    }
    await other.handler.until(() => other.handler.frames.length === sizes.length);
    await handler.until(() => handler.frames.length === sizes.length);
    assert.deepEqual(other.handler.frames, frames);
    assert.deepEqual(handler.frames, frames);
    assert.equal(handler.events[0], 'opened');
    assert.ok(!other.handler.events.includes('opened'));
  }));

test('a link reports a frame that has only partly arrived', () =>
  withPair(async (pair) => {
    const socket = raw(pair.port);
    socket.write(framed(Uint8Array.of(1)));
    while (pair.accepted[0]?.handler.frames.length !== 1) await turn();
    const { handler } = pair.accepted[0];
    assert.equal(handler.partialFrames, 0);
    socket.write(framed(new Uint8Array(100)).subarray(0, 50));
    while (handler.partialFrames === 0) await turn();
    assert.equal(handler.frames.length, 1);
    socket.destroy();
  }));

test('a frame has left when send returns, so that a blocking write to the disk does not delay it', () =>
  withPair(async (pair) => {
    const { link, other } = await connected(pair);
    link.send(Uint8Array.of(7));
    assert.equal(link.queuedBytes(), 0);
    link.close();
    await other.handler.untilEvent(/closed/);
    assert.deepEqual(other.handler.frames, [Uint8Array.of(7)]);
  }));

test('other work runs while many frames arrive', () =>
  withPair(async (pair) => {
    const { link, other } = await connected(pair);
    const { frames } = other.handler;
    for (let sent = 0; sent < 512; sent++) link.send(new Uint8Array(32 * 1024).fill(sent));
    let most = 0;
    for (let before = 0; before < 512; before = frames.length) {
      await new Promise(setImmediate);
      most = Math.max(most, frames.length - before);
    }
    assert.ok(most <= 32, `${most} frames arrived in one turn of the event loop`);
    assert.ok(frames.every((frame, at) => frame[0] === at % 256));
  }));

test('a frame that arrives in several parts is reassembled', () =>
  withPair(async ({ port, accepted }) => {
    const socket = raw(port);
    await once(socket, 'connect');
    socket.setNoDelay(true);
    const bytes = Buffer.concat([framed(Uint8Array.of(1, 2, 3)), framed(Uint8Array.of(4))]);
    for (const byte of bytes) {
      await new Promise<void>((resolve) => {
        socket.write(Uint8Array.of(byte), () => resolve());
      });
    }
    const handler = accepted[0]?.handler;
    assert.ok(handler);
    await handler.until(() => handler.frames.length === 2);
    assert.deepEqual(handler.frames, [Uint8Array.of(1, 2, 3), Uint8Array.of(4)]);
    socket.destroy();
    await handler.untilEvent(/closed/);
  }));

for (const [what, bytes, reason] of [
  [
    'a damaged frame',
    framed(Uint8Array.of(1, 2, 3), 5),
    /received a frame with an invalid checksum/,
  ],
  [
    'an oversize frame',
    framed(new Uint8Array(2000)),
    /a frame of 2000 bytes exceeds the limit of 1000/,
  ],
  ['plain text', Buffer.from('GET / HTTP/1.1\r\n\r\n'), /exceeds the limit/],
] as const) {
  test(`${what} closes the link with the reason, and later frames are ignored`, () =>
    withPair(
      async ({ port, accepted }) => {
        const socket = raw(port);
        const gone = closeOf(socket);
        socket.write(Buffer.concat([bytes, framed(Uint8Array.of(1))]));
        await gone;
        const handler = accepted[0]?.handler;
        assert.ok(handler);
        await handler.untilEvent(/closed/);
        assert.match(handler.events.join(), reason);
        assert.deepEqual(handler.frames, []);
      },
      { frameBytesMax: 1000 },
    ));
}

test('sending a frame over the limit throws', () =>
  withPair(
    async ({ client, port }) => {
      const link = client.dial(`127.0.0.1:${port}`, new Recorder());
      assert.throws(() => link.send(new Uint8Array(1001)), /exceeds the limit of 1000/);
    },
    { frameBytesMax: 1000 },
  ));

test('queuedBytes counts frames until they are sent, then drained is called', () =>
  withPair(async (pair) => {
    const { link, handler } = await connected(pair);
    assert.equal(link.queuedBytes(), 0);
    const before = handler.events.filter((event) => event === 'drained').length;
    for (let count = 0; count < 20; count++) link.send(new Uint8Array(2_000_000));
    // The operating system accepts the first few megabytes immediately.
    assert.ok(link.queuedBytes() >= 10 * 2_000_008, `${link.queuedBytes()} bytes are queued`);
    await handler.until(
      () => handler.events.filter((event) => event === 'drained').length > before,
    );
    assert.equal(link.queuedBytes(), 0);
  }));

test('a failed dial calls closed once, with the reason', () =>
  withPair(async ({ client, server, port }) => {
    await server.close();
    for (const address of [`127.0.0.1:${port}`, 'no port', '127.0.0.1:99999']) {
      const handler = new Recorder();
      client.dial(address, handler);
      assert.deepEqual(handler.events, [], 'no event is emitted before dial returns');
      await handler.untilEvent(/closed/);
      assert.match(handler.events.join(), /^closed: .*(ECONNREFUSED|host:port)[^,]*$/);
    }
  }));

test('close() calls closed on the other side only', () =>
  withPair(async (pair) => {
    const { link, handler, other } = await connected(pair);
    link.close();
    await other.handler.untilEvent(/closed: closed by the other member|closed/);
    assert.ok(!handler.events.some((event) => event.startsWith('closed')));
    link.send(Uint8Array.of(1));
    assert.equal(link.queuedBytes(), 0);
  }));

test('an incoming link without a frame is closed after the timeout', () =>
  withPair(
    async (pair) => {
      const { other } = await connected(pair);
      const socket = raw(pair.port);
      await closeOf(socket);
      await pair.accepted.at(-1)?.handler.untilEvent(/closed: no data received within 50 ms/);
      assert.ok(!other.handler.events.some((event) => event.startsWith('closed')));
    },
    { silenceMsMax: 50 },
  ));

test('incoming links over the limit are closed, and closed links do not count', () =>
  withPair(
    async (pair) => {
      const first = raw(pair.port);
      const second = raw(pair.port);
      await Promise.all([once(first, 'connect'), once(second, 'connect')]);
      await once(raw(pair.port), 'close');
      assert.equal(pair.accepted.length, 2);
      first.destroy();
      await pair.accepted[0]?.handler.untilEvent(/closed/);
      await connected(pair);
      second.destroy();
    },
    { incomingMax: 2 },
  ));

test('closing the network closes every link and releases the port', async () => {
  const server = new TcpPeerNetwork();
  server.accept(() => new Recorder());
  const { port } = await server.listen('127.0.0.1', 0);
  const socket = raw(port);
  await once(socket, 'connect');
  const gone = closeOf(socket);
  await server.close();
  await gone;
  const again = new TcpPeerNetwork();
  assert.equal((await again.listen('127.0.0.1', port)).port, port);
  await assert.rejects(new TcpPeerNetwork().listen('127.0.0.1', port), { code: 'EADDRINUSE' });
  await again.close();
});
