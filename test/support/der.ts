/** DER encoding (ITU-T X.690) of the ASN.1 types in certificates. */
import { Buffer } from 'node:buffer';
import { isIPv4, isIPv6 } from 'node:net';

const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectId: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

export function tagged(tag: number, ...contents: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(contents);
  return Buffer.concat([Buffer.from([tag]), lengthOf(body.length), body]);
}

function lengthOf(length: number): Buffer {
  if (length < 0x80) return Buffer.from([length]);
  const digits = Buffer.from(length.toString(16).padStart(8, '0'), 'hex');
  const significant = digits.subarray(digits.findIndex((byte) => byte !== 0));
  return Buffer.concat([Buffer.from([0x80 | significant.length]), significant]);
}

export const sequence = (...parts: readonly Uint8Array[]): Buffer =>
  tagged(tags.sequence, ...parts);
export const setOf = (part: Uint8Array): Buffer => tagged(tags.set, part);
export const octets = (bytes: Uint8Array): Buffer => tagged(tags.octetString, bytes);
export const utf8 = (text: string): Buffer => tagged(tags.utf8String, Buffer.from(text));
export const booleanTrue = (): Buffer => tagged(tags.boolean, Buffer.from([0xff]));

/** Encodes a BIT STRING. @param unused the number of unused bits in the last byte. */
export function bits(bytes: Uint8Array, unused = 0): Buffer {
  return tagged(tags.bitString, Buffer.from([unused]), bytes);
}

/** Encodes a non-negative integer. @param bytes big-endian. */
export function integer(bytes: Uint8Array): Buffer {
  const first = bytes.findIndex((byte) => byte !== 0);
  const significant = first < 0 ? Buffer.from([0]) : bytes.subarray(first);
  // A leading zero keeps the sign bit clear.
  const sign = (significant[0] ?? 0) >= 0x80 ? [0] : [];
  return tagged(tags.integer, Buffer.from(sign), significant);
}

/** Encodes an object identifier such as `2.5.29.17`. */
export function objectId(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number);
  return tagged(tags.objectId, Buffer.from([40 * first + second, ...rest.flatMap(base128)]));
}

function base128(arc: number): number[] {
  const digits = [arc & 0x7f];
  for (let left = arc >>> 7; left > 0; left >>>= 7) digits.unshift(0x80 | (left & 0x7f));
  return digits;
}

/** RFC 5280, 4.1.2.5 requires UTCTime through 2049, and GeneralizedTime from 2050. */
export function time(moment: Date): Buffer {
  const digits = `${moment.toISOString().replace(/[-:T]|\..*$/g, '')}Z`;
  return moment.getUTCFullYear() < 2050
    ? tagged(tags.utcTime, Buffer.from(digits.slice(2)))
    : tagged(tags.generalizedTime, Buffer.from(digits));
}

export function addressBytes(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number));
  if (!isIPv6(address) || address.includes('.') || address.includes('%')) {
    throw new RangeError(`${address} is not an IP address`);
  }
  const [left = '', right] = address.split('::');
  const groupsOf = (text: string): string[] => (text === '' ? [] : text.split(':'));
  const [head, tail] = [groupsOf(left), groupsOf(right ?? '')];
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => '0');
  const groups = right === undefined ? head : [...head, ...zeros, ...tail];
  return Buffer.from(groups.map((group) => group.padStart(4, '0')).join(''), 'hex');
}
