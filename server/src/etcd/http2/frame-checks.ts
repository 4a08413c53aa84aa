import { errorCodes, frameFlags, Http2Error, settingIds, windowMax } from './frames.ts';

export type Setting = readonly [id: number, value: number];

/**
 * Returns the settings in a SETTINGS frame; undefined if the frame is an acknowledgment.
 * @throws Http2Error if the frame or a setting is invalid.
 */
export function parseSettings(
  flags: number,
  stream: number,
  payload: Buffer,
): Setting[] | undefined {
  if (stream !== 0) throw protocolError('SETTINGS must be sent on stream 0');
  const isAck = (flags & frameFlags.ack) !== 0;
  if (payload.length % 6 !== 0 || (isAck && payload.length > 0)) {
    throw new Http2Error(errorCodes.frameSize, `invalid SETTINGS length: ${payload.length} bytes`);
  }
  if (isAck) return undefined;
  const settings: Setting[] = [];
  for (let at = 0; at < payload.length; at += 6) {
    const [id, value] = [payload.readUInt16BE(at), payload.readUInt32BE(at + 2)];
    checkSetting(id, value);
    settings.push([id, value]);
  }
  return settings;
}

/** Checks the limits of RFC 9113, 6.5.2. */
function checkSetting(id: number, value: number): void {
  if (id === settingIds.enablePush && value > 1)
    throw protocolError('SETTINGS_ENABLE_PUSH must be 0 or 1');
  if (id === settingIds.initialWindowSize && value > windowMax) {
    throw new Http2Error(errorCodes.flowControl, `invalid SETTINGS_INITIAL_WINDOW_SIZE: ${value}`);
  }
  if (id === settingIds.frameSizeMax && (value < 2 ** 14 || value >= 2 ** 24)) {
    throw protocolError(`invalid SETTINGS_MAX_FRAME_SIZE: ${value}`);
  }
}

export function checkSize(payload: Buffer, bytes: number): void {
  if (payload.length === bytes) return;
  throw new Http2Error(
    errorCodes.frameSize,
    `the frame must be ${bytes} bytes long, got ${payload.length}`,
  );
}

export function protocolError(what: string): Http2Error {
  return new Http2Error(errorCodes.protocol, what);
}
