/**
 * Reads certificate revocation lists (RFC 5280, 5.1) as etcd does: a certificate is revoked if its serial number is in a
 * list. OpenSSL would also refuse all certificates without a list of each CA, or after the time of the next update.
 */
import type { X509Certificate } from 'node:crypto';

export interface RevocationList {
  /** Serial numbers in the format of {@link serialOf}. */
  readonly serials: readonly string[];
  readonly thisUpdate: Date;
  readonly nextUpdate: Date | undefined;
}

interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

const tags = { integer: 0x02, sequence: 0x30, utcTime: 0x17, generalizedTime: 0x18 } as const;

/** @param bytes a list in DER, or any number of lists in PEM. @throws Error if they are invalid. */
export function readRevocationLists(bytes: Buffer): readonly RevocationList[] {
  if (bytes[0] === tags.sequence) return [readList(bytes)];
  const [, ...blocks] = bytes.toString('latin1').split('-----BEGIN X509 CRL-----');
  if (blocks.length === 0) throw new Error('it is neither in DER nor in PEM format');
  return blocks.map((block) => {
    const [base64 = '', end] = block.split('-----END X509 CRL-----');
    if (end === undefined) throw new Error('it is incomplete');
    return readList(Buffer.from(base64, 'base64'));
  });
}

/** Returns true if a certificate or one of its issuers has one of the serial numbers. */
export function isRevoked(
  leaf: X509Certificate | undefined,
  serials: ReadonlySet<string>,
): boolean {
  const seen = new Set<string>();
  let certificate = leaf;
  // A self-signed certificate is its own issuer.
  while (certificate !== undefined && !seen.has(certificate.fingerprint256)) {
    if (serials.has(serialOf(certificate.serialNumber))) return true;
    seen.add(certificate.fingerprint256);
    certificate = certificate.issuerCertificate;
  }
  return false;
}

/** Returns a serial number without leading zeros, like the `serialNumber` of Node's certificates. */
export function serialOf(hexadecimal: string): string {
  return hexadecimal.toUpperCase().replace(/^0+/, '');
}

function readList(der: Buffer): RevocationList {
  const [list] = elementsOf(der);
  const [body] = elementsOf(contentOf(list, tags.sequence));
  const fields = elementsOf(contentOf(body, tags.sequence));
  const isTime = ({ tag }: Element): boolean =>
    tag === tags.utcTime || tag === tags.generalizedTime;
  const [thisUpdate, nextUpdate] = fields.filter(isTime).map(dateOf);
  if (thisUpdate === undefined) throw new Error('it has no time');
  const revoked = fields.slice(fields.findLastIndex(isTime) + 1);
  const entries = revoked.find(({ tag }) => tag === tags.sequence);
  const serials = (entries === undefined ? [] : elementsOf(entries.content)).map((entry) => {
    const [serial] = elementsOf(contentOf(entry, tags.sequence));
    return serialOf(contentOf(serial, tags.integer).toString('hex'));
  });
  return { serials, thisUpdate, nextUpdate };
}

/** Splits the content of a sequence in DER (X.690, 8.1). @throws Error if an element is incomplete. */
function elementsOf(der: Buffer): Element[] {
  const elements: Element[] = [];
  let at = 0;
  while (at < der.length) {
    const [tag = 0, short = 0] = der.subarray(at, at + 2);
    const lengthBytes = short < 0x80 ? 0 : short - 0x80;
    const start = at + 2 + lengthBytes;
    if (start > der.length || lengthBytes > 4) throw new Error('it is incomplete');
    const length = lengthBytes === 0 ? short : der.readUIntBE(at + 2, lengthBytes);
    at = start + length;
    if (at > der.length) throw new Error('it is incomplete');
    elements.push({ tag, content: der.subarray(start, at) });
  }
  return elements;
}

function contentOf(element: Element | undefined, tag: number): Buffer {
  if (element?.tag !== tag) throw new Error('it is not a revocation list');
  return element.content;
}

/** Times are YYMMDDHHMMSSZ from 1950 to 2049, and YYYYMMDDHHMMSSZ after that. */
function dateOf({ tag, content }: Element): Date {
  const text = content.toString('latin1');
  const century = tag === tags.generalizedTime ? '' : text < '5' ? '20' : '19';
  const iso = `${century}${text}`.replace(
    /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/,
    '$1-$2-$3T$4:$5:$6Z',
  );
  const date = new Date(iso);
  if (Number.isNaN(date.getTime())) throw new Error(`it has an invalid time (${text})`);
  return date;
}
