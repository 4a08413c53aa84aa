/** HTTP/2 frames (RFC 9113), for tests that send what no client library sends. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { TestContext } from 'node:test';

export const frameTypes = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goaway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;
const endStream = 1;
const endHeaders = 4;

export function frame(
  type: number,
  flags: number,
  stream: number,
  payload: Buffer = Buffer.alloc(0),
): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

/**
 * Encodes a literal header without indexing (RFC 7541, 6.2.2); name and value must be shorter than
 * 127 bytes.
 */
function header([name, value]: readonly [string, string]): Buffer {
  return Buffer.concat([
    Buffer.from([0, name.length]),
    Buffer.from(name),
    Buffer.from([value.length]),
    Buffer.from(value),
  ]);
}

export function headers(stream: number, fields: Readonly<Record<string, string>>): Buffer {
  const all = { ':method': 'POST', ':scheme': 'http', ':authority': 'localhost', ...fields };
  const block = Buffer.concat(Object.entries(all).map(header));
  return frame(frameTypes.headers, endHeaders, stream, block);
}

export function data(stream: number, payload: Buffer, { isLast = false } = {}): Buffer {
  return frame(frameTypes.data, isLast ? endStream : 0, stream, payload);
}

/** @param code the error code (RFC 9113, 7). */
export function reset(stream: number, code: number): Buffer {
  const why = Buffer.alloc(4);
  why.writeUInt32BE(code);
  return frame(frameTypes.reset, 0, stream, why);
}

export const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');
/** The preface of a client with default settings. */
export const opening = Buffer.concat([preface, frame(frameTypes.settings, 0, 0)]);

/** A connection that sends `parts` and records the answer. */
export class FrameClient {
  readonly socket: Socket;
  received: Buffer = Buffer.alloc(0);

  constructor(t: TestContext, port: number, ...parts: readonly Buffer[]) {
    this.socket = connect(port, '127.0.0.1');
    t.after(() => this.socket.destroy());
    this.socket.on('data', (chunk: Buffer) => {
      this.received = Buffer.concat([this.received, chunk]);
    });
    this.socket.write(Buffer.concat(parts));
  }
}

/** Opens a connection that has sent the {@link opening}, with `more` in the same packet. */
export async function connectFrames(
  t: TestContext,
  port: number,
  ...more: readonly Buffer[]
): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  t.after(() => socket.destroy());
  socket.on('error', () => {});
  socket.setNoDelay(true);
  await once(socket, 'connect');
  socket.write(Buffer.concat([opening, ...more]));
  await once(socket, 'data');
  socket.resume();
  return socket;
}

export interface ReceivedFrame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

/** Parses received frames. @throws Error if the last frame is incomplete. */
export function framesIn(bytes: Buffer): ReceivedFrame[] {
  const frames: ReceivedFrame[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + 9 + bytes.readUIntBE(at, 3);
    if (end > bytes.length) throw new Error('the last frame is incomplete');
    frames.push({
      type: bytes.readUInt8(at + 3),
      flags: bytes.readUInt8(at + 4),
      stream: bytes.readUInt32BE(at + 5),
      payload: bytes.subarray(at + 9, end),
    });
    at = end;
  }
  return frames;
}
