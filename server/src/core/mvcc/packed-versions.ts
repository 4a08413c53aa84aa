/** Versions of one key as a single string, each in the snapshot encoding but without the key. */
import type { ByteString } from '@lockstep/client/protocol';
import { Reader, Writer } from '../base/codec.ts';
import { decodeLatin1, encodeLatin1 } from '../base/latin1.ts';
import { readMessage, writeMessage } from '../messages/log-codec.ts';
import { Message } from '../messages/message-schema.ts';
import { keyValueMessage } from '../messages/requests.ts';
import { emptyBytes, type KeyValue } from '../model.ts';

const { key: _, ...versionFields } = keyValueMessage.shape;
const versionMessage = new Message<Omit<KeyValue, 'key'>>(versionFields);

/** The cluster version whose encoding is used. */
const encodingVersion = 5;

/** These buffers save an allocation per call. No result refers to them. */
const scratchBytes = 2048;
const writer = new Writer(scratchBytes);
const readBuffer = new Uint8Array(scratchBytes);

/** Appends versions to a packed string. Finish one packer before you create the next. */
export class VersionPacker {
  added = 0;
  readonly #earlier: ByteString;

  constructor(earlier: ByteString) {
    this.#earlier = earlier;
    writer.reset();
  }

  get length(): number {
    return this.#earlier.length + writer.length;
  }

  add(version: KeyValue): void {
    writeMessage(writer, versionMessage, version, encodingVersion);
    this.added++;
  }

  finish(): ByteString {
    const bytes = writer.written();
    // `join` returns one flat string, whereas + would keep each part as an object.
    return [this.#earlier, decodeLatin1(bytes, 0, bytes.length)].join('') as ByteString;
  }
}

export function packVersions(versions: readonly KeyValue[]): ByteString {
  const packer = new VersionPacker(emptyBytes);
  for (const version of versions) packer.add(version);
  return packer.finish();
}

export function unpackVersions(key: ByteString, packed: ByteString): KeyValue[] {
  const { length } = packed;
  const bytes = length > scratchBytes ? new Uint8Array(length) : readBuffer.subarray(0, length);
  encodeLatin1(packed, bytes, 0);
  const reader = new Reader(bytes);
  const defaults = { ...keyValueMessage.empty, key };
  const versions: KeyValue[] = [];
  while (!reader.atEnd)
    versions.push(readMessage(reader, versionMessage, encodingVersion, defaults) as KeyValue);
  return versions;
}
