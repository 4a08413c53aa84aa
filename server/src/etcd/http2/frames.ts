/** Frame types (RFC 9113, 6). */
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

/** Frame flags. A bit's meaning depends on the frame type. */
export const frameFlags = {
  ack: 0x1,
  endStream: 0x1,
  endHeaders: 0x4,
  padded: 0x8,
  priority: 0x20,
} as const;

/** Error codes (RFC 9113, 7). */
export const errorCodes = {
  noError: 0,
  protocol: 1,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

/** Settings (RFC 9113, 6.5.2). */
export const settingIds = {
  headerTableSize: 1,
  enablePush: 2,
  streamsMax: 3,
  initialWindowSize: 4,
  frameSizeMax: 5,
  headerListSizeMax: 6,
} as const;

/** The client's connection preface (RFC 9113, 3.4). */
export const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

/** Size of the frame header: length, type, flags and stream. */
export const frameHeadBytes = 9;
/** Largest payload: the default of SETTINGS_MAX_FRAME_SIZE. */
export const frameBytesMax = 16_384;
/** Initial flow-control window of a stream and of a connection. */
export const initialWindow = 65_535;
export const windowMax = 2 ** 31 - 1;

/** A connection error (RFC 9113, 5.4.1). */
export class Http2Error extends Error {
  override readonly name = 'Http2Error';
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** Returns a frame without its payload, which the caller writes at {@link frameHeadBytes}. */
export function frameOf(type: number, flags: number, stream: number, length: number): Buffer {
  return withHead(Buffer.allocUnsafe(frameHeadBytes + length), type, flags, stream, length);
}

/** Returns only the head of a frame. */
export function headOf(type: number, flags: number, stream: number, length: number): Buffer {
  return withHead(Buffer.allocUnsafe(frameHeadBytes), type, flags, stream, length);
}

function withHead(
  frame: Buffer,
  type: number,
  flags: number,
  stream: number,
  length: number,
): Buffer {
  frame[0] = length >>> 16;
  frame[1] = length >>> 8;
  frame[2] = length;
  frame[3] = type;
  frame[4] = flags;
  frame.writeUInt32BE(stream, 5);
  return frame;
}

/** Returns a frame whose payload consists of 32-bit numbers. */
export function numbersFrame(type: number, stream: number, ...numbers: readonly number[]): Buffer {
  const frame = frameOf(type, 0, stream, 4 * numbers.length);
  for (const [at, number] of numbers.entries()) {
    frame.writeUInt32BE(number, frameHeadBytes + 4 * at);
  }
  return frame;
}

/** @param settings pairs of a setting's id and value. */
export function settingsFrame(settings: readonly (readonly [number, number])[]): Buffer {
  const frame = frameOf(frameTypes.settings, 0, 0, 6 * settings.length);
  for (const [at, [id, value]] of settings.entries()) {
    frame.writeUInt16BE(id, frameHeadBytes + 6 * at);
    frame.writeUInt32BE(value, frameHeadBytes + 6 * at + 2);
  }
  return frame;
}

/** Returns the payload of a HEADERS or DATA frame without its padding (RFC 9113, 6.1). */
export function withoutPadding(flags: number, payload: Buffer): Buffer {
  if ((flags & frameFlags.padded) === 0) return payload;
  const end = payload.length - (payload[0] ?? payload.length);
  if (end < 1) throw new Http2Error(errorCodes.protocol, 'the padding is longer than the frame');
  return payload.subarray(1, end);
}
